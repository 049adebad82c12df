package io.shardbus;

import java.lang.reflect.Type;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * The result of a read-only method, now and whenever it changes. It skips the values that nobody
 * asked for in time, and continues through moves and lost connections. Thread-safe, but only one
 * read may wait at a time.
 *
 * <p>An error ends the watch, and every later read repeats it: that of the method,
 * INVALID_ARGUMENT if the method is not read-only, or STOPPED once the client is closed.
 */
public final class Watch<R> implements AutoCloseable, Iterable<R> {
  /** A value that was given to a read, which its caller may have ended at the same moment. */
  private record Offer(byte[] cursor, Object value) {}

  /** An answer with neither a cursor nor a value. */
  static final byte[] ASK_AGAIN = Wire.array(null, null);

  private final Link link;
  private final Message watched;
  private final Type valueType;
  private final Object lock = new Object(); // guards the rest
  private byte[] cursor;
  private CompletableFuture<R> read; // the latest
  private CompletableFuture<byte[]> poll; // of that read
  private Offer offer; // likewise
  private Throwable failure;
  private volatile boolean closed;

  Watch(Link link, Message watched, Type valueType) {
    this.link = link;
    this.watched = watched;
    this.valueType = valueType;
  }

  /**
   * Completes with the current value the first time, and then with one that differs from the last,
   * on a thread that may block. After {@code cancel} or {@code orTimeout} has ended the future, the
   * watch stays usable and has missed nothing. It fails with CANCELLED once the watch is closed.
   */
  public CompletableFuture<R> next() {
    CompletableFuture<R> result = new CompletableFuture<>();
    synchronized (lock) {
      if (failure != null) {
        return CompletableFuture.failedFuture(failure);
      }
      if (read != null && !read.isDone()) {
        return CompletableFuture.failedFuture(
            Checks.invalid("a read of this watch is waiting; await or cancel that one first"));
      }
      if (offer != null && !read.isCompletedExceptionally() && read.join() == offer.value()) {
        cursor = offer.cursor();
      }
      withdraw(read);
      offer = null;
      read = result;
    }
    result.whenComplete((value, error) -> withdraw(result));
    poll(result);
    return result;
  }

  /**
   * Returns an iterator that waits for each value, and ends when the watch is closed. It throws a
   * {@link ShardbusException} for an error, which is CANCELLED if its thread is interrupted.
   */
  @Override
  public Iterator<R> iterator() {
    return new Batches<>(this::awaitValue);
  }

  /** Ends the watch, and a read that is waiting. */
  @Override
  public void close() {
    closed = true;
    end(new ShardbusException(ErrorCode.CANCELLED, "the watch is closed"));
  }

  private List<R> awaitValue() {
    try {
      return Collections.singletonList(Threads.result(next()));
    } catch (ShardbusException e) {
      if (closed) {
        return null;
      }
      throw e;
    }
  }

  private void poll(CompletableFuture<R> result) {
    CompletableFuture<byte[]> started;
    synchronized (lock) {
      if (result.isDone()) {
        return;
      }
      byte[] payload = Wire.array(watched.type(), watched.method(), watched.payload(), cursor);
      started = RepeatedRead.start(
          link, new Message(Wire.WATCH_TYPE, watched.id(), "next", Map.of(), payload), Clock.NEVER);
      poll = started;
    }
    started.thenAccept(reply -> answered(result, Field.parse(reply))).whenComplete((none, e) -> {
      if (e != null && !result.isDone()) {
        end(Threads.unwrap(e));
      }
    });
  }

  private void answered(CompletableFuture<R> result, Field answer) {
    boolean changed = !answer.at(1).isNil();
    R value = changed ? link.codec.decode(answer.at(1).bytes(), valueType) : null;
    synchronized (lock) {
      if (result.isDone()) {
        return;
      }
      if (changed) {
        offer = new Offer(answer.at(0).bytes(), value);
      } else if (!answer.at(0).isNil()) {
        cursor = answer.at(0).bytes();
      }
    }
    if (changed) {
      result.complete(value);
    } else {
      poll(result);
    }
  }

  private void withdraw(CompletableFuture<R> result) {
    synchronized (lock) {
      if (read == result && poll != null) {
        poll.cancel(false);
        poll = null;
      }
    }
  }

  private void end(Throwable error) {
    CompletableFuture<R> waiting;
    synchronized (lock) {
      if (failure != null) {
        return;
      }
      failure = error;
      waiting = read;
    }
    if (waiting != null) {
      waiting.completeExceptionally(error);
    }
  }
}
