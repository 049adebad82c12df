package io.shardbus;

import java.time.Duration;
import java.util.List;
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
   * Returns once a node has accepted the types, which then run in the background.
   *
   * @throws ShardbusException UNREACHABLE, CONFIG_MISMATCH, or another reason why none has
   */
  public static Worker start(Options options, EntityType<?>... types)
      throws InterruptedException {
    Host host = new Host(List.of(types), options);
    return new Worker(Link.open(options, host), host);
  }

  /** Blocks until the worker is closed. Meanwhile, SIGTERM and Ctrl-C close it gracefully. */
  public void run() throws InterruptedException {
    Runnable removeHook = Threads.atExit(this::close);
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
   * have not started after 2 s, or half the timeout, go back too. A handler that outlasts the
   * timeout is interrupted, and its entity's unsaved state is lost.
   *
   * @throws ShardbusException once it is closed: TIMEOUT in that case, UNKNOWN_OUTCOME if an entity
   *     could not be saved or was dropped, or what {@link #flush} would report
   */
  @Override
  public void close(Duration timeout) {
    long timeoutMs = Checks.millis("timeout", timeout, 0);
    final boolean stuck = link.execute(host::leave)
        && !Threads.await(host.left, Math.min(2000, timeoutMs / 2), () -> 0)
        && link.execute(host::returnUnstarted)
        && !Threads.await(host.left, timeoutMs, host.progress::get);
    ShardbusException undelivered = link.close(timeoutMs);
    host.handlers.shutdownNow();
    String loss = host.loss.getAndSet(null);
    if (stuck) {
      throw new ShardbusException(ErrorCode.TIMEOUT, "the worker stopped before the node had all "
          + "its entities; shorten their handlers, or raise the timeout of close and the node's "
          + "handoff_timeout", undelivered);
    }
    if (loss != null) {
      throw new ShardbusException(ErrorCode.UNKNOWN_OUTCOME, loss, undelivered);
    }
    if (undelivered != null) {
      throw undelivered;
    }
  }
}
