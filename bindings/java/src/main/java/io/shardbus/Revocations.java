package io.shardbus;

import java.util.Collections;
import java.util.HashSet;
import java.util.Set;

/**
 * The activations that were discarded after they had ended. It never misses one. When it is full,
 * it stands for all older activations too. Any thread may use it.
 */
final class Revocations {
  private static final int MAX = 16384;

  private final Set<Long> numbers = new HashSet<>();
  private long through;

  synchronized void add(long activation) {
    if (numbers.size() == MAX) {
      through = Math.max(through, Collections.max(numbers));
      numbers.clear();
    }
    numbers.add(activation);
  }

  synchronized boolean has(long activation) {
    return activation <= through || numbers.contains(activation);
  }
}
