package io.shardbus;

/** An ask that has been sent, and the session on which its answer will come. */
record OpenAsk(Call call, Session session) {
  /** Ends the ask. What an error of a reserved type means depends on the session. */
  void answer(byte[] reply, ShardbusException error) {
    if (error != null && call.isWatch() && session.handshake.hasBegun()
        && RepeatedRead.isTransient(error.code())) {
      call.done().accept(Watch.ASK_AGAIN, null); // the next node needs no pause
    } else {
      call.done().accept(reply, error);
    }
  }
}
