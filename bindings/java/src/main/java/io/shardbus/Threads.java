package io.shardbus;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** The threads that run application code. */
final class Threads {
  interface Wait {
    void run() throws InterruptedException;
  }

  private static final class Pooled extends ForkJoinWorkerThread {
    Pooled(ForkJoinPool pool) {
      super(pool);
    }
  }

  private Threads() {}

  /** Whether this is a thread of a {@link #pool}. */
  static boolean isPooled() {
    return Thread.currentThread() instanceof Pooled;
  }

  /** Adds a shutdown hook, and returns the action that removes it. */
  static Runnable atExit(Runnable task) {
    Thread hook = new Thread(task, "shardbus-shutdown");
    unlessExiting(() -> Runtime.getRuntime().addShutdownHook(hook));
    return () -> unlessExiting(() -> Runtime.getRuntime().removeShutdownHook(hook));
  }

  private static void unlessExiting(Runnable change) {
    try {
      change.run();
    } catch (IllegalStateException exiting) {
      // The hooks are already running.
    }
  }

  /** Lets a {@link #pool} replace the calling thread while it waits. */
  static void block(Wait wait) throws InterruptedException {
    ForkJoinPool.managedBlock(new ForkJoinPool.ManagedBlocker() {
      @Override
      public boolean block() throws InterruptedException {
        wait.run();
        return true;
      }

      @Override
      public boolean isReleasable() {
        return false;
      }
    });
  }

  static Thread daemon(String name, Runnable task) {
    Thread thread = new Thread(task, name);
    thread.setDaemon(true);
    return thread;
  }

  /**
   * Returns a pool that replaces threads while they wait for a CompletableFuture, so that code
   * which blocks on asks cannot occupy the threads that would answer them.
   */
  static ForkJoinPool pool(String name, int size) {
    ClassLoader loader = Thread.currentThread().getContextClassLoader();
    return new ForkJoinPool(size, pool -> {
      ForkJoinWorkerThread thread = new Pooled(pool);
      thread.setName(name);
      thread.setContextClassLoader(loader);
      return thread;
    }, null, true, 0, Short.MAX_VALUE, size, saturated -> true, 10, TimeUnit.SECONDS);
  }

  /** Waits, despite interrupts, until the future is done or progress has stalled for a timeout. */
  static boolean await(CompletableFuture<?> future, long timeoutMs, LongSupplier progress) {
    long before;
    do {
      before = progress.getAsLong();
      future.handle((value, error) -> true)
          .completeOnTimeout(false, timeoutMs, TimeUnit.MILLISECONDS).join();
    } while (!future.isDone() && progress.getAsLong() != before);
    return future.isDone();
  }

  /** Waits where nothing checked may be thrown. An interrupt cancels the future, and stays set. */
  static <T> T result(CompletableFuture<T> future) {
    try {
      return future.get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      if (!future.cancel(false)) {
        return result(future); // it is done, so this does not wait
      }
      throw new ShardbusException(ErrorCode.CANCELLED, "the thread was interrupted", e);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause
          : new CompletionException(e.getCause());
    }
  }

  static Throwable unwrap(Throwable error) {
    boolean wraps = error instanceof CompletionException || error instanceof ExecutionException;
    return wraps && error.getCause() != null ? unwrap(error.getCause()) : error;
  }
}
