package io.shardbus;

import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/**
 * Whether anybody still waits for a turn. Only code that runs through {@link #run} is told, and
 * its interrupt never outlasts it. Thread-safe.
 */
final class Cancellation {
  private static final int CAUSES_MAX = 16; // they may form a cycle

  private Set<Runnable> actions; // null unless the turn's code has opted in
  private Thread thread;
  private volatile boolean requested;

  boolean isRequested() {
    return requested;
  }

  synchronized boolean isSignalled() {
    return requested && actions != null;
  }

  /** The actions are application code, so they go to the executor. */
  synchronized void request(Executor callbacks) {
    if (requested) {
      return;
    }
    requested = true;
    if (actions != null) {
      List<Runnable> due = new ArrayList<>(actions);
      callbacks.execute(() -> runAll(due));
    }
    if (thread != null) {
      thread.interrupt();
    }
  }

  // Newest first, because the end of an ask would start the one that is queued behind it.
  private static void runAll(List<Runnable> due) {
    for (int index = due.size() - 1; index >= 0; index--) {
      try {
        due.get(index).run();
      } catch (RuntimeException e) {
        Link.LOG.log(System.Logger.Level.WARNING, "an action given to onCancel failed", e);
      }
    }
  }

  Object run(Callable<?> code) throws Exception {
    synchronized (this) {
      actions = new LinkedHashSet<>();
      if (requested) {
        throw new CancellationException();
      }
      thread = Thread.currentThread();
    }
    try {
      return code.call();
    } finally {
      synchronized (this) {
        thread = null;
        Thread.interrupted();
      }
    }
  }

  void onSignal(Runnable action) {
    if (!add(action) && isSignalled()) {
      action.run();
    }
  }

  /** Cancels the ask with the turn. A handler that has taken its interrupt may ask, to clean up. */
  void include(CompletableFuture<?> ask) {
    Runnable cancel = () -> ask.cancel(false);
    if (add(cancel)) {
      ask.whenComplete((reply, error) -> remove(cancel));
    } else if (isSignalled() && Thread.currentThread().isInterrupted()) {
      cancel.run();
    }
  }

  private synchronized boolean add(Runnable action) {
    return actions != null && !requested && actions.add(action);
  }

  private synchronized void remove(Runnable action) {
    actions.remove(action);
  }

  /** Whether a handler threw this because of the signal. */
  boolean explains(Throwable error) {
    return isSignalled() && Stream.iterate(error, Objects::nonNull, Throwable::getCause)
        .limit(CAUSES_MAX).anyMatch(cause -> cause instanceof CancellationException
            || cause instanceof InterruptedException || cause instanceof InterruptedIOException
            || cause instanceof ClosedByInterruptException);
  }
}
