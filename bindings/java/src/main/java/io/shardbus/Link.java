package io.shardbus;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.Selector;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.zeromq.ZMQ;

/**
 * The I/O thread of a client or worker. It owns the sockets, the sessions and the send queue, and
 * never runs application code. Each round sends all new calls together, which batches them.
 */
final class Link {
  static final System.Logger LOG = new Log();

  private static final long TICK_MS = 50;

  final Codec codec;
  final Codec operationCodec;
  final Codec oldOperationCodec;
  final Codec definedCodec; // for what the entities of defined types send, like the next
  final Codec definedOperationCodec;
  final Capacity capacity;
  final SendQueue queue;
  final Pressure pressure = new Pressure();
  final Pauses pauses = new Pauses();
  final long timeoutMs;
  final RetryPolicy retry;
  final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final CompletableFuture<Void> opened = new CompletableFuture<>();
  private final Role role;
  private final Dispatcher callbacks;
  private final Thread thread = Threads.daemon("shardbus-io", this::run);
  private final Selector selector;
  private final ZMQ.Context context;
  private final Connector connector;
  private final Sessions sessions;
  private List<Runnable> tasks = new ArrayList<>(); // guarded by this, like the next two
  private boolean woken; // for these tasks
  private boolean attentive = true; // the next round begins within a millisecond
  private volatile boolean stopping;
  private volatile ShardbusException refusal; // that has stopped the link
  private volatile int payloadLimit = Wire.PAYLOAD_BYTES;
  private final Supplier<Codec> newEventCodec;
  private volatile EventDecoder eventDecoder;
  private int emptyWakeups;

  private Link(Options options, Role role) throws IOException {
    this.role = role;
    final Keys keys =
        options.clientKey == null ? null : new Keys(options.clientKey, options.serverKey);
    codec = new Codec(Purpose.MESSAGE, options.portableKeys, options.mapper);
    operationCodec = new Codec(Purpose.OPERATION, options.portableKeys, options.mapper);
    oldOperationCodec = new Codec(Purpose.OLD_OPERATION, options.mapper);
    final var customizer = options.mapper;
    newEventCodec = () -> new Codec(Purpose.STATE, customizer);
    boolean differs = role.hasDefinedTypes() && !options.portableKeys;
    definedCodec = differs ? new Codec(Purpose.MESSAGE, true, options.mapper) : codec;
    definedOperationCodec =
        differs ? new Codec(Purpose.OPERATION, true, options.mapper) : operationCodec;
    capacity = new Capacity(options.queueMessages, options.queueBytes);
    queue = new SendQueue(capacity, role.isWorker() ? new AskLimit() : null, this::execute);
    timeoutMs = options.timeoutMs;
    retry = options.retry;
    callbacks = new Dispatcher("shardbus-callback", options.threads, this::wake);
    selector = Selector.open();
    context = ZMQ.context(1);
    // JeroMQ would print these. It may signal a socket that has just finished closing.
    context.setNotificationExceptionHandler((thread, e) -> LOG.log(
        e.getCause() instanceof ClosedChannelException ? Level.DEBUG : Level.WARNING,
        "JeroMQ reported an error", e));
    connector = new Connector(context, selector, options, keys, role);
    sessions = new Sessions(this, connector, role);
  }

  /** Returns once there is a session, or throws the reason why there is none. */
  static Link open(Options options, Role role) throws InterruptedException {
    Link link;
    try {
      link = new Link(options, role);
    } catch (IOException e) {
      throw new ShardbusException(ErrorCode.EXHAUSTED, "cannot open a selector: " + e, e);
    }
    link.thread.start();
    try {
      link.opened.get(options.connectTimeoutMs, TimeUnit.MILLISECONDS);
      return link;
    } catch (InterruptedException e) {
      link.stop();
      throw e;
    } catch (ExecutionException | TimeoutException e) {
      ShardbusException reason = link.connector.error();
      link.stop();
      throw new ShardbusException(reason.number(), reason.text());
    }
  }

  // --- any thread ---

  int payloadLimit() {
    return payloadLimit;
  }

  boolean isStopping() {
    return stopping;
  }

  /** Returns why waiting for a session is of no use, or null. A stopped node may start again. */
  ShardbusException lastingObstacle() {
    if (stopping) {
      return stopped();
    }
    ShardbusException answer = connector.allRefuse() ? connector.error() : null;
    return answer == null || answer.code() == ErrorCode.STOPPED
        || answer.code().retry() != ErrorCode.Retry.NO ? null : answer;
  }

  /** Runs the task on the I/O thread, in order. False: the link has stopped. */
  boolean execute(Runnable task) {
    return enqueue(task, true);
  }

  /**
   * As {@link #execute}, but lets a thread of a {@link Dispatcher} finish its work first, for up to
   * a millisecond. What that work produces then leaves in one frame.
   */
  boolean executeSoon(Runnable task) {
    return enqueue(task, !Threads.isPooled());
  }

  private boolean enqueue(Runnable task, boolean urgent) {
    synchronized (this) {
      if (stopping) {
        return false;
      }
      tasks.add(task);
      if (woken || attentive && !urgent) {
        return true;
      }
    }
    wake();
    return true;
  }

  /** Lets the I/O thread run its tasks now. */
  void wake() {
    synchronized (this) {
      if (woken || tasks.isEmpty()) {
        return;
      }
      woken = true;
    }
    selector.wakeup();
  }

  /** Runs the task on the dispatcher. Those from one round of the I/O thread start together. */
  void runOn(Dispatcher dispatcher, Runnable task) {
    if (Thread.currentThread() == thread && !stopping) {
      dispatcher.add(task);
    } else if (Threads.isPooled() && dispatcher.isQuick()) { // as with reads after a write
      dispatcher.add(task);
      if (!executeSoon(() -> {})) { // the next round tends it
        dispatcher.startAll();
      }
    } else {
      dispatcher.execute(task);
    }
  }

  /** Queues a call for which capacity is reserved, or throws STOPPED. */
  void submit(Call call) {
    // Callbacks that run one after another often make one call each.
    if (!enqueue(() -> queue.add(call), !(Threads.isPooled() && callbacks.hasBacklog()))) {
      capacity.release(call.message());
      throw stopped();
    }
  }

  /** Queues an ask. A refusal reaches its callback too. */
  void ask(Call call) {
    try {
      capacity.reserve(call.message());
      submit(call);
    } catch (ShardbusException e) {
      call.done().accept(null, e);
    }
  }

  /** Runs code of the application where it may block. */
  void callBack(Runnable task) {
    if (Thread.currentThread() == thread) {
      runOn(callbacks, task);
    } else {
      callbacks.execute(task);
    }
  }

  /** Is made on first use, since few programs read events. A race only makes a spare one. */
  EventDecoder eventDecoder() {
    if (eventDecoder == null) {
      eventDecoder = new EventDecoder(newEventCodec.get());
    }
    return eventDecoder;
  }

  /** Completes a future of the application where its callbacks may block. */
  <T> void complete(CompletableFuture<T> future, ShardbusException error, Supplier<T> value) {
    callBack(() -> {
      try {
        if (error == null) {
          future.complete(value.get());
        } else {
          future.completeExceptionally(error);
        }
      } catch (RuntimeException | Error e) {
        future.completeExceptionally(e);
      }
    });
  }

  CompletableFuture<Void> flush(Duration timeout) {
    long deadline = Clock.now() + Checks.millis("timeout", timeout, 0);
    CompletableFuture<Void> result = new CompletableFuture<>();
    if (!execute(() -> queue.tells.flush(deadline, e -> complete(result, e, () -> null)))) {
      result.completeExceptionally(stopped());
    }
    return result;
  }

  /**
   * Sends the pending tells for as long as they make progress, and stops. Returns why some were
   * lost or refused, or null.
   */
  ShardbusException close(long patienceMs) {
    connector.lastRound.endStop();
    CompletableFuture<ShardbusException> flushed = drain(patienceMs);
    stop();
    ShardbusException problem = flushed.getNow(null);
    synchronized (this) { // the I/O thread has ended, but other threads may be closing too
      ShardbusException later = queue.tells.takeUnreported();
      problem = problem == null ? later : problem;
    }
    // A new one has the caller's stack, and may be added to one that a flush has thrown.
    return problem == null ? null : ShardbusException.copyOf(problem);
  }

  private CompletableFuture<ShardbusException> drain(long patienceMs) {
    CompletableFuture<ShardbusException> flushed = new CompletableFuture<>();
    if (execute(() -> queue.tells.flush(Clock.NEVER, flushed::complete))) {
      Threads.await(flushed, patienceMs, queue.tells::settled);
    }
    return flushed;
  }

  private void stop() {
    synchronized (this) {
      stopping = true;
    }
    selector.wakeup();
    ended.exceptionally(logged -> null).join();
  }

  /** Returns the refusal that has stopped this worker, or null. */
  ShardbusException refusal() {
    return refusal == null ? null : ShardbusException.copyOf(refusal);
  }

  private ShardbusException stopped() {
    return refusal != null
        ? refusal() : new ShardbusException(ErrorCode.STOPPED, "this client or worker is closed");
  }

  // --- the I/O thread ---

  /** A worker that kept on trying would look healthy to its deployment, and serve nothing. */
  void stopIfRefused(ShardbusException error) {
    if (error.code() == ErrorCode.CONFIG_MISMATCH && role.hasDefinedTypes()) {
      LOG.log(Level.ERROR, "this worker has stopped, because it is refused: " + error.getMessage());
      synchronized (this) {
        refusal = error;
        stopping = true;
      }
    }
  }

  private void run() {
    // It does not close the link, which the application's own hooks may still need.
    final Runnable removeHook = Threads.atExit(() -> drain(Caller.CLOSE_TIMEOUT.toMillis()));
    Throwable fault = null;
    try (selector; context) {
      try {
        while (!stopping) {
          round();
        }
      } finally {
        shutDown();
      }
      fault = refusal;
    } catch (IOException | RuntimeException | Error e) {
      LOG.log(Level.ERROR, "the I/O thread failed, so this client or worker has stopped", e);
      fault = new ShardbusException(ErrorCode.INTERNAL, "the I/O thread failed: " + e, e);
    }
    removeHook.run();
    pauses.close();
    callbacks.shutDown();
    opened.completeExceptionally(stopped());
    if (fault == null) {
      ended.complete(null);
    } else {
      ended.completeExceptionally(fault);
    }
  }

  private void round() throws IOException {
    runTasks();
    long now = Clock.now();
    connect(now);
    queue.expire(now, sessions::explainWait);
    boolean busy = sessions.exchange(now);
    queue.tells.tick(now);
    long patience = Math.min(role.tend(now), callbacks.tend() ? 1 : TICK_MS);
    patience = Math.min(patience, connector.patienceMs());
    if (busy) {
      emptyWakeups = 0;
    } else {
      await(Math.max(1, Math.min(patience, queue.nextDeadline() - now)));
    }
  }

  // JeroMQ signals a socket before it publishes the cause. If that wakeup has preempted its thread,
  // polling again at once would spin for a whole time slice.
  private void await(long waitMs) throws IOException {
    synchronized (this) {
      attentive = waitMs == 1;
      if (!attentive && !tasks.isEmpty()) {
        return;
      }
    }
    if (emptyWakeups > 1) {
      LockSupport.parkNanos(1000);
    }
    emptyWakeups = selector.select(key -> {}, waitMs) > 0 ? emptyWakeups + 1 : 0;
  }

  private void runTasks() {
    List<Runnable> due;
    synchronized (this) {
      due = tasks;
      tasks = new ArrayList<>();
      woken = false;
      attentive = true;
    }
    due.forEach(Runnable::run);
  }

  private void connect(long now) {
    Session session = sessions.connect(now);
    if (session != null) {
      payloadLimit = session.welcome.payloadBytes();
      opened.complete(null);
    } else if (!opened.isDone() && connector.allRefuse()) {
      opened.completeExceptionally(connector.error());
    } else if (!opened.isCompletedExceptionally() && connector.allRefuse() && !role.isLeaving()) {
      stopIfRefused(connector.error());
    }
  }

  private void shutDown() {
    synchronized (this) {
      stopping = true;
    }
    try {
      runTasks();
    } finally {
      sessions.close();
      queue.stop(refusal == null ? "this client or worker was closed" : refusal.getMessage());
    }
  }
}
