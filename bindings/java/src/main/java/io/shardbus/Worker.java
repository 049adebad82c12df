package io.shardbus;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** Hosts entities for a node, and reconnects by itself. It can also call entities. */
public final class Worker extends Caller {
  private final Host host;

  private Worker(Link link, Host host) {
    super(link);
    this.host = host;
  }

  /** Starts with default options. */
  public static Worker start(String addresses, EntityType<?>... types)
      throws InterruptedException {
    return start(Options.of(addresses), types);
  }

  /**
   * Returns once a node has accepted the types, which then run in the background. If a worker with
   * a defined type is refused later, it stops, and its calls, {@link #run} and {@link #close} throw
   * CONFIG_MISMATCH.
   *
   * @throws ShardbusException UNREACHABLE, CONFIG_MISMATCH, or another reason why none has
   */
  public static Worker start(Options options, EntityType<?>... types)
      throws InterruptedException {
    Host host = new Host(List.of(types).stream().distinct().toList(), options);
    return new Worker(Link.open(options, host), host);
  }

  /**
   * Blocks until SIGTERM or Ctrl-C, closes the worker with this timeout, and returns. It also
   * returns if another thread closes the worker. A second signal has its usual effect.
   *
   * @throws ShardbusException as {@link #close(Duration)} does, or UNKNOWN_OUTCOME if states or
   *     tells were lost. If it leaves {@code main}, the exit code is 1
   */
  public void runUntilSignal(Duration timeout) throws InterruptedException {
    Checks.millis("timeout", timeout, 1);
    CompletableFuture<Void> woken = link.ended.copy();
    Runnable wake = () -> woken.complete(null);
    Signals.add(wake);
    try {
      woken.get();
    } catch (ExecutionException e) {
      throw (ShardbusException) e.getCause();
    } finally {
      Signals.remove(wake);
    }
    if (!link.isStopping()) { // otherwise the errors belong to the thread that closes
      close(timeout);
    }
    requireNoLosses();
  }

  /**
   * Blocks until the worker is closed. Meanwhile, a shutdown hook closes it gracefully, and prints
   * any loss. After a signal the JVM's exit code is never 0; see {@link #runUntilSignal}.
   */
  public void run() throws InterruptedException {
    Runnable removeHook = Threads.atExit(() -> {
      close();
      requireNoLosses(); // logging may have shut down by now
    });
    try {
      link.ended.get();
    } catch (ExecutionException e) {
      throw (ShardbusException) e.getCause();
    } finally {
      removeHook.run();
    }
  }

  /**
   * Finishes running handlers and hands all entities and their states to the node. Messages that
   * have not started after half the timeout go back too. A handler that outlasts the timeout is
   * interrupted, and its entity's unsaved state is lost. States that no other host takes are not
   * an error; see {@link #lostStates}.
   *
   * @throws ShardbusException once it is closed: TIMEOUT in that case, UNKNOWN_OUTCOME if an entity
   *     could not be saved or was dropped, or what {@link #flush} would report
   */
  @Override
  public void close(Duration timeout) {
    long timeoutMs = Checks.millis("timeout", timeout, 0);
    final boolean stuck =
        link.execute(() -> host.leave(timeoutMs)) && !awaitHandoff(timeoutMs) && host.attached;
    ShardbusException undelivered = link.close(timeoutMs);
    host.handlers.pool.shutdownNow();
    String loss = host.loss.getAndSet(null);
    if (link.refusal() != null) {
      throw link.refusal();
    }
    if (stuck) {
      String text = "the worker stopped before the node had all its entities"
          + describe(host.abandoned) + "; raise the timeout of close";
      Link.LOG.log(Level.WARNING, text);
      throw new ShardbusException(ErrorCode.TIMEOUT, text, undelivered);
    }
    if (loss != null) {
      throw new ShardbusException(ErrorCode.UNKNOWN_OUTCOME, loss, undelivered);
    }
    if (undelivered != null) {
      throw undelivered;
    }
  }

  /** Returns false once the handoff has made no progress for the timeout. */
  private boolean awaitHandoff(long timeoutMs) {
    long began = Clock.now();
    if (Threads.await(host.left, timeoutMs / 2, () -> 0) || !link.execute(host::returnUnstarted)) {
      return true;
    }
    long waitMs = timeoutMs - timeoutMs / 2;
    while (!Threads.await(host.left, waitMs, () -> 0)) {
      waitMs = Math.max(began, host.progressedAt) + timeoutMs - Clock.now();
      if (waitMs <= 0) {
        return false;
      }
    }
    return true;
  }

  /** Says, after closing, how many in-memory states were lost with their last host, by type. */
  public Map<String, Long> lostStates() {
    return host.lostStates;
  }

  private void requireNoLosses() {
    String losses = host.describeLosses();
    if (!losses.isEmpty()) {
      throw new ShardbusException(ErrorCode.UNKNOWN_OUTCOME, losses);
    }
  }

  private static String describe(List<String> abandoned) {
    int shown = Math.min(abandoned.size(), 3);
    return shown == 0 ? "" : ", and abandoned " + String.join(", ", abandoned.subList(0, shown))
        + (shown < abandoned.size() ? " and " + (abandoned.size() - shown) + " more" : "");
  }
}
