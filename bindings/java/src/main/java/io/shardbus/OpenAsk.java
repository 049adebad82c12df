package io.shardbus;

/** An ask that has been sent, and the session on which its answer will come. */
record OpenAsk(Call call, Session session) {
  /** Ends the ask. What an error of a reserved type means depends on the session. */
  void answer(byte[] reply, ShardbusException error) {
    boolean unknownType = error != null && error.code() == ErrorCode.NO_SUCH_TYPE;
    if (unknownType && call.isWatch() && !session.welcome.hasCalls()) {
      call.fail(ErrorCode.VERSION_MISMATCH, "the node has no watches; upgrade it to 0.3.0");
    } else if (unknownType && call.message().type().equals(Wire.ENQUEUE_TYPE)
        && !session.welcome.hasEnqueue()) {
      call.fail(ErrorCode.VERSION_MISMATCH,
          "node " + session.welcome.node() + " has no stored tells; upgrade it to 0.4.0");
    } else if (error != null && error.code() == ErrorCode.INVALID_ARGUMENT
        && !session.welcome.hasEnqueue() && EventPages.isReadBy(call)) {
      call.fail(ErrorCode.VERSION_MISMATCH,
          "node " + session.welcome.node() + " cannot read events; upgrade it to 0.4.0");
    } else if (error != null && call.isWatch() && session.handshake.hasBegun()
        && RepeatedRead.isTransient(error.code())) {
      call.done().accept(Watch.ASK_AGAIN, null); // the next node needs no pause
    } else {
      call.done().accept(reply, error);
    }
  }
}
