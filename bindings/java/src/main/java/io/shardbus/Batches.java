package io.shardbus;

import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.Supplier;

/** Iterates over lists that are fetched on demand. A list may be empty, and null is the end. */
final class Batches<T> implements Iterator<T> {
  private final Supplier<List<T>> fetch;
  private Iterator<T> items = Collections.emptyIterator(); // null at the end

  Batches(Supplier<List<T>> fetch) {
    this.fetch = fetch;
  }

  @Override
  public boolean hasNext() {
    while (items != null && !items.hasNext()) {
      List<T> batch = fetch.get();
      items = batch == null ? null : batch.iterator();
    }
    return items != null;
  }

  @Override
  public T next() {
    if (!hasNext()) {
      throw new NoSuchElementException();
    }
    return items.next();
  }
}
