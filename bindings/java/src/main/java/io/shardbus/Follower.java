package io.shardbus;

import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * The committed events of one entity, once and in order. It continues through moves and lost
 * connections, and holds one page at most. Thread-safe, but only one read may wait at a time.
 *
 * <p>After DECODE_FAILED it goes on with the next event. Any other error, such as HISTORY_EXPIRED
 * or HISTORY_CHANGED, ends it, and every later read repeats that.
 */
public final class Follower<E> implements AutoCloseable, Iterable<CommittedEvent<E>> {
  private final EventPages<E> pages;
  private final Object lock = new Object(); // guards the rest
  private final Queue<CommittedEvent<byte[]>> events = new ArrayDeque<>();
  private CompletableFuture<CommittedEvent<E>> read; // the latest
  // The first event or its error, as given to that read, whose caller may have just ended it.
  private Object offer;
  private boolean fetching; // which outlasts a cancelled read
  private Throwable failure;
  private volatile boolean closed;

  Follower(EventPages<E> pages) {
    this.pages = pages;
  }

  /**
   * Completes with the next event, on a thread that may block. After {@code cancel} or {@code
   * orTimeout} has ended the future, the follower stays usable and has missed nothing. It fails
   * with CANCELLED once the follower is closed.
   */
  public CompletableFuture<CommittedEvent<E>> next() {
    return start(pages.link()::callBack); // so callbacks that read on do not grow the stack
  }

  /**
   * Returns an iterator that waits for each event, and ends when the follower is closed. It throws
   * a {@link ShardbusException} for an error, which is CANCELLED if its thread is interrupted.
   */
  @Override
  public Iterator<CommittedEvent<E>> iterator() {
    return new Batches<>(this::awaitEvent);
  }

  /** Ends the follower, and a read that is waiting. */
  @Override
  public void close() {
    closed = true;
    end(new ShardbusException(ErrorCode.CANCELLED, "the follower is closed"));
  }

  private List<CommittedEvent<E>> awaitEvent() {
    try {
      return List.of(Threads.result(start(Runnable::run)));
    } catch (ShardbusException e) {
      if (closed) {
        return null;
      }
      throw e;
    }
  }

  private CompletableFuture<CommittedEvent<E>> start(Executor server) {
    CompletableFuture<CommittedEvent<E>> result = new CompletableFuture<>();
    synchronized (lock) {
      if (failure != null) {
        return CompletableFuture.failedFuture(failure);
      }
      if (read != null && !read.isDone()) {
        return CompletableFuture.failedFuture(
            Checks.invalid("a read of this follower is waiting; await or cancel that one first"));
      }
      if (offer != null && read.handle((event, e) -> event == offer || e == offer).join()) {
        events.remove();
      }
      offer = null;
      read = result;
    }
    server.execute(this::serve);
    return result;
  }

  private void serve() {
    Runnable step;
    synchronized (lock) {
      if (failure != null || fetching || offer != null || read.isDone() && !events.isEmpty()) {
        return;
      }
      fetching = events.isEmpty();
      step = fetching ? () -> pages.next().whenComplete(this::fetched) : offerFirst(read);
    }
    step.run();
  }

  private Runnable offerFirst(CompletableFuture<CommittedEvent<E>> result) {
    try {
      CommittedEvent<E> event = pages.decode(events.element());
      offer = event;
      return () -> result.complete(event);
    } catch (ShardbusException misfit) {
      offer = misfit;
      return () -> result.completeExceptionally(misfit);
    } catch (RuntimeException | Error e) {
      return () -> end(e);
    }
  }

  private void fetched(List<CommittedEvent<byte[]>> page, Throwable error) {
    if (error != null) {
      end(Threads.unwrap(error));
      return;
    }
    synchronized (lock) {
      fetching = false;
      events.addAll(page);
    }
    serve();
  }

  private void end(Throwable error) {
    CompletableFuture<CommittedEvent<E>> waiting;
    synchronized (lock) {
      if (failure != null) {
        return;
      }
      failure = error;
      waiting = read;
      events.clear();
    }
    pages.watch().close();
    if (waiting != null) {
      waiting.completeExceptionally(error);
    }
  }
}
