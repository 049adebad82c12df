package io.shardbus;

import java.util.concurrent.CompletableFuture;

/**
 * An ask of a watch or query, which is repeated after transient errors. It changes nothing, so a
 * repeat needs no operation id.
 */
final class RepeatedRead {
  private static final long PAUSE_MS = 100;
  private static final long POLL_MS = 30_000;

  private final Link link;
  private final Message message;
  private final long deadline;
  private final CompletableFuture<byte[]> reply = new CompletableFuture<>();
  // Each attempt has its own, because the send queue adds a callback to it.
  private CompletableFuture<Void> attempt;

  private RepeatedRead(Link link, Message message, long deadline) {
    this.link = link;
    this.message = message;
    this.deadline = deadline;
  }

  /** The deadline may be NEVER. Callbacks of the result may block; cancelling it ends the ask. */
  static CompletableFuture<byte[]> start(Link link, Message message, long deadline) {
    RepeatedRead read = new RepeatedRead(link, message, deadline);
    read.send();
    read.reply.whenComplete((bytes, error) -> read.withdraw());
    return read.reply;
  }

  private synchronized void withdraw() {
    if (reply.isCancelled()) {
      attempt.cancel(false);
    }
  }

  private void send() {
    Call call;
    synchronized (this) {
      if (reply.isDone()) {
        return;
      }
      attempt = new CompletableFuture<>();
      call = new Call(message, deadline == Clock.NEVER ? Clock.now() + POLL_MS : deadline, false,
          attempt, this::answered);
    }
    link.ask(call);
  }

  private void answered(byte[] bytes, ShardbusException error) {
    boolean passing = error != null && isTransient(error.code());
    ShardbusException obstacle = passing ? link.lastingObstacle() : null;
    long pause = passing ? Math.max(PAUSE_MS, Pauses.advisedMs(error, deadline)) : 0;
    if (passing && obstacle == null && Clock.now() + pause + PAUSE_MS < deadline) {
      link.pauses.after(pause, this::send);
    } else {
      link.complete(reply, obstacle == null ? error : obstacle, () -> bytes);
    }
  }

  // If a node has stopped, another may be up.
  static boolean isTransient(ErrorCode code) {
    return code == ErrorCode.STOPPED
        || code.retry() != ErrorCode.Retry.NO && code != ErrorCode.NO_SUCH_TYPE;
  }
}
