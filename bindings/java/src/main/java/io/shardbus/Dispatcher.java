package io.shardbus;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs tasks in a pool. Waking a thread costs more than a quick task, so while tasks are quick,
 * one thread takes all that arrive together. The I/O thread adds threads when it finds tasks left
 * waiting, so a task that blocks never keeps others from a free thread. Thread-safe.
 */
final class Dispatcher implements Executor {
  private static final long QUICK_NANOS = 50_000;
  private static final long CHECK_NANOS = 900_000;
  private static final int SLOW_WEIGHT = 8; // one slow task outweighs this many quick ones
  private static final int SLOW_FROM = 3 * SLOW_WEIGHT;

  final ForkJoinPool pool;
  private final Runnable afterTasks;
  // Credit and the limits on open asks bound it.
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final AtomicInteger unserved = new AtomicInteger(); // tasks that no thread has claimed
  private final AtomicInteger starting = new AtomicInteger(); // threads that were asked for
  private int slowness = 2 * SLOW_FROM; // not locked, since a lost update only shifts an estimate
  private volatile boolean added;
  private boolean watching; // this and the next belong to the I/O thread
  private long checkedAt;

  /** A thread runs {@code afterTasks} when it finds no further task. */
  Dispatcher(String name, int threads, Runnable afterTasks) {
    pool = Threads.pool(name, threads);
    this.afterTasks = afterTasks;
  }

  /** Asks for a thread for the task at once. If the pool is shut down, the task runs here. */
  @Override
  public void execute(Runnable task) {
    tasks.add(task);
    startThread();
  }

  /** Queues a task for a running thread. The caller sees to it that {@link #tend} follows. */
  void add(Runnable task) {
    tasks.add(task);
    unserved.incrementAndGet();
    added = true;
  }

  boolean isQuick() {
    return slowness < SLOW_FROM;
  }

  boolean hasBacklog() {
    return unserved.get() > 0;
  }

  /** Finds threads for waiting tasks. True: call it again in a millisecond. I/O thread only. */
  boolean tend() {
    long now = System.nanoTime();
    boolean noneComing = starting.get() == 0;
    boolean late = watching && noneComing && now - checkedAt >= CHECK_NANOS && hasBacklog();
    if (late || !watching || !noneComing) {
      checkedAt = now;
    }
    if (late && !added) {
      weigh(SLOW_WEIGHT);
    }
    if (!isQuick() || pool.getActiveThreadCount() >= pool.getParallelism()) {
      startAll();
    } else if ((late || added && noneComing) && claim()) {
      startThread();
    }
    added = false;
    watching = hasBacklog();
    return watching;
  }

  /** Lets the queued tasks run, and then the threads end. */
  void shutDown() {
    startAll();
    pool.shutdown();
  }

  private boolean claim() {
    return unserved.getAndUpdate(count -> Math.max(0, count - 1)) > 0;
  }

  void startAll() {
    while (claim()) {
      startThread();
    }
  }

  /** The caller has claimed a task for it. */
  private void startThread() {
    starting.incrementAndGet();
    try {
      pool.execute(this::drain);
    } catch (RejectedExecutionException closed) {
      drain();
    }
  }

  private void drain() {
    starting.decrementAndGet();
    long began = System.nanoTime();
    try {
      do {
        if (Threads.isPooled()) {
          Thread.interrupted(); // no interrupt outlasts a task
        }
        tasks.remove().run();
        long now = System.nanoTime();
        weigh(now - began > QUICK_NANOS ? SLOW_WEIGHT : -1);
        began = now;
      } while (claim());
    } finally {
      afterTasks.run();
    }
  }

  private void weigh(int change) {
    slowness = Math.max(0, Math.min(2 * SLOW_FROM, slowness + change));
  }
}
