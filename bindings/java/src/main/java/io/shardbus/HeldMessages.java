package io.shardbus;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;

/**
 * Messages from a durable entity's background work that wait until its changes are reported. They
 * keep their order, and each is either sent or refused. Thread-safe.
 */
final class HeldMessages {
  /** Its bytes count against the send queue while it waits. */
  record Held(Call call, Consumer<Call> send) {}

  private final Link link;
  private final Runnable requestSave;
  private final Deque<Held> waiting = new ArrayDeque<>(0);
  private int covered; // by the running turn
  private boolean closed;

  HeldMessages(Link link, Runnable requestSave) {
    this.link = link;
    this.requestSave = requestSave;
  }

  synchronized int size() {
    return waiting.size();
  }

  synchronized void add(Held message) {
    if (closed) {
      throw refusal();
    }
    link.capacity.reserve(message.call().message());
    waiting.add(message);
    if (waiting.size() == 1) {
      requestSave.run();
    }
  }

  /** Notes that the running turn saves what preceded this many of the oldest messages. */
  synchronized void cover(int count) {
    covered = count;
  }

  /** A handler that starts may wait for one of the asks, so these must not wait for it. */
  synchronized void releaseAsks() {
    for (int left = waiting.size(); left > 0; left--) {
      Held each = waiting.remove();
      if (each.call().isTell()) {
        waiting.add(each);
      } else {
        send(each);
      }
    }
  }

  synchronized void afterSave() {
    for (; covered > 0 && !waiting.isEmpty(); covered--) {
      send(waiting.remove());
    }
    if (!waiting.isEmpty()) {
      requestSave.run();
    }
  }

  /** Refuses these and all further ones, because the object's changes are lost. */
  synchronized void close() {
    closed = true;
    for (Held each : waiting) {
      link.capacity.release(each.call().message());
      refuse(each.call(), refusal());
    }
    waiting.clear();
  }

  private void send(Held message) {
    link.capacity.release(message.call().message());
    try {
      message.send().accept(message.call());
    } catch (ShardbusException e) {
      refuse(message.call(), e);
    }
  }

  private static void refuse(Call call, ShardbusException error) {
    if (call.isTell()) {
      Link.LOG.log(System.Logger.Level.WARNING, "dropped a tell to " + call.message().type() + "."
          + call.message().method() + ": " + error.text());
    } else {
      call.done().accept(null, error);
    }
  }

  private static ShardbusException refusal() {
    return new ShardbusException(ErrorCode.STALE_OWNER,
        "its sender has changes that will not be stored; stop the work of that object");
  }
}
