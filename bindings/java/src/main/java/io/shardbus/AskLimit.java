package io.shardbus;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Limits a worker's open asks. They retain credit, so the first level of a call chain could use
 * all of it and starve the asks that it waits for. Each group of similar asks therefore gets at
 * most half of what the others leave. I/O thread only.
 */
final class AskLimit {
  private record Key(String type, String method, int depth) {
    static Key of(Message ask) {
      if (ask.type().equals(Wire.ENQUEUE_TYPE)) {
        return new Key(ask.type(), "", 0); // one group keeps stored tells in order
      }
      Object chain = ask.headers().get("$chain");
      return new Key(ask.type(), ask.method(), chain instanceof List<?> links ? links.size() : 0);
    }
  }

  private final Map<Key, Integer> open = new HashMap<>();
  private final Map<Key, Queue<Call>> waiting = new LinkedHashMap<>();
  private long capacity;
  private long total;

  /**
   * A node renews credit only while open asks hold at most half of its window. With the calls
   * feature it excuses up to 16 windows of long asks.
   */
  void adaptTo(Welcome welcome) {
    capacity = welcome.hasCalls() ? 15 * welcome.creditCount() : welcome.creditCount() / 2;
  }

  /** Returns false if the ask has to wait; {@link #admitWaiting} then delivers it. */
  boolean admit(Call ask) {
    Key key = Key.of(ask.message());
    if (!waiting.containsKey(key) && take(key)) {
      return true;
    }
    waiting.computeIfAbsent(key, absent -> new ArrayDeque<>()).add(ask);
    return false;
  }

  void release(Call ask) {
    total--;
    open.computeIfPresent(Key.of(ask.message()), (key, count) -> count == 1 ? null : count - 1);
  }

  void admitWaiting(Consumer<Call> admitted) {
    waiting.entrySet().removeIf(group -> {
      while (!group.getValue().isEmpty() && take(group.getKey())) {
        admitted.accept(group.getValue().remove());
      }
      return group.getValue().isEmpty();
    });
  }

  void removeWaiting(Predicate<Call> which) {
    waiting.values().forEach(asks -> asks.removeIf(which));
  }

  /** Says why an ask is waiting. */
  String explain(Call ask) {
    return "this worker is at its limit of " + open.getOrDefault(Key.of(ask.message()), 1)
        + " open asks of this kind; raise the timeout or the node's client_credit";
  }

  private boolean take(Key key) {
    if (open.getOrDefault(key, 0) >= Math.max(1, capacity - total)) {
      return false;
    }
    open.merge(key, 1, Integer::sum);
    total++;
    return true;
  }
}
