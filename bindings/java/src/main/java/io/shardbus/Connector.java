package io.shardbus;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.channels.Selector;
import java.security.SecureRandom;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.zeromq.ZMQ;
import org.zeromq.ZMQException;
import zmq.ZError;

/** Opens sessions: connects to the dialer's targets until one sends WELCOME. I/O thread only. */
final class Connector {
  private static final long HELLO_INTERVAL_MS = 1000;
  private static final long PATIENCE_MS = 3000;
  private static final int REDIALS = 3; // within that time, of stalled connections
  private static final long GREETING_CHECK_MS = 5;

  final LastRound lastRound;
  private final ZMQ.Context context;
  private final Selector selector;
  private final Role role;
  private final Keys keys;
  private final Dialer dialer;
  private final Map<String, Object> commonHello;
  private final ExecutorService dialing = new ThreadPoolExecutor(0, 1, 1, TimeUnit.SECONDS,
      new LinkedBlockingQueue<>(), task -> Threads.daemon("shardbus-dialer", task));
  private CompletableFuture<Dialer.Target> nextTarget;
  private Dialer.Target target;
  private Dealer dealer;
  private Role declared; // by this attempt's HELLO; null before that
  private boolean declaredStopping;
  private boolean drained; // the latest session
  private int redials;
  private long giveUpAt;
  private long firstHelloAt;
  private long nextHelloAt;
  private volatile ShardbusException error;
  private volatile boolean allRefuse;

  Connector(ZMQ.Context context, Selector selector, Options options, Keys keys, Role role) {
    this.context = context;
    this.selector = selector;
    this.role = role;
    this.keys = keys;
    long sender = new SecureRandom().nextLong(1, 1L << 53);
    commonHello = Map.of("version", List.of(1, 0), "sender", sender, "cluster", options.cluster,
        "name", options.name, "max_batch", Wire.BATCH,
        "addresses", options.addresses.stream().distinct().count());
    lastRound = new LastRound(options.addresses);
    // Workers with the same list would otherwise all go to its first node.
    dialer = new Dialer(options.addresses, keys, lastRound,
        role.isWorker() ? (int) (sender % 65_536) : 0);
  }

  /** Says why there is no session. Any thread may ask. */
  ShardbusException error() {
    ShardbusException known = error;
    return known != null ? known
        : new ShardbusException(ErrorCode.UNREACHABLE, "no node has answered; check the addresses");
  }

  boolean allRefuse() {
    return allRefuse;
  }

  boolean isDialing() {
    return dealer != null || nextTarget != null;
  }

  /** Whether a node may already have begun a session that {@link #poll} has yet to return. */
  boolean awaitsWelcome() {
    return dealer != null && declared != null;
  }

  /** Lets the next attempt start at once, because the node has asked for the move. */
  void skipPause() {
    drained = true;
  }

  /** Returns the most milliseconds until the next {@link #poll}. */
  long patienceMs() {
    return dealer != null && dealer.awaitsGreeting() ? GREETING_CHECK_MS : Clock.NEVER;
  }

  /** Advances the current attempt, and returns its session once there is one. */
  Session poll(long now) {
    if (!isDialing()) {
      Dialer.Target last = target;
      boolean asked = drained;
      drained = false;
      dial(() -> {
        if (last != null) {
          dialer.succeeded(last, asked);
        }
      });
    }
    try {
      if (dealer == null && nextTarget.isDone()) {
        target = nextTarget.join();
        nextTarget = null;
        declared = null;
        dealer = new Dealer(context, selector, target, keys);
        giveUpAt = now + PATIENCE_MS;
        firstHelloAt = now;
        nextHelloAt = now;
        redials = 0;
      } else if (dealer != null && needsRedial(now)) {
        closeDealer();
        dealer = new Dealer(context, selector, target, keys);
      }
      return dealer == null ? null : handshake(now);
    } catch (ShardbusException e) {
      reject(e, 0);
    } catch (IOException | ZMQException | ZError.IOException e) {
      reject(new ShardbusException(ErrorCode.UNREACHABLE, "cannot use a socket: " + e, e), 0);
    }
    return null;
  }

  private boolean needsRedial(long now) {
    return dealer.isUnpolled(now) || dealer.isStalled(now) && redials++ < REDIALS;
  }

  private Session handshake(long now) {
    final Dealer.Failure failure = dealer.failure();
    if (dealer.isConnected() && now >= nextHelloAt) {
      nextHelloAt = now + HELLO_INTERVAL_MS;
      dealer.send(hello());
      dealer.flush();
    }
    for (Envelope answer = dealer.receive(); answer != null; answer = dealer.receive()) {
      if (answer.kind() == Wire.WELCOME) {
        Welcome welcome = Welcome.of(answer.body(0));
        declaredRole().check(welcome);
        final Session session = new Session(dealer, welcome, declaredRole(), firstHelloAt);
        dealer = null;
        error = null;
        allRefuse = false;
        lastRound.welcomed();
        return session;
      }
      if (answer.kind() == Wire.REJECT) {
        reject(answer.error(), answer.body(0).get("retry_after_ms").number(0));
        return null;
      }
    }
    if (failure != null || now >= giveUpAt) {
      Dialer.Target failed = target;
      dial(() -> dialer.failed(failed, failure == null ? Dealer.Failure.UNREACHABLE : failure));
    }
    return null;
  }

  // Unless it is a last host, a stopping worker connects only to send its last tells, and must not
  // be given entities.
  private Role declaredRole() {
    if (declared == null) {
      declaredStopping = lastRound.isRunning();
      declared = role.isLeaving() && !declaredStopping ? Role.CLIENT : role;
    }
    return declared;
  }

  private byte[] hello() {
    Map<String, Object> fields = new HashMap<>(declaredRole().hello());
    fields.putAll(commonHello);
    if (declaredStopping) {
      fields.put("stopping", true);
    }
    return Wire.envelope(Wire.HELLO, fields);
  }

  private void reject(ShardbusException reason, long retryAfterMs) {
    Dialer.Target failed = target;
    dial(() -> dialer.rejected(failed, reason, retryAfterMs));
  }

  /** Ends the current attempt, tells the dialer its outcome and waits for the next target. */
  private void dial(Runnable outcome) {
    closeDealer();
    nextTarget = CompletableFuture.supplyAsync(() -> {
      outcome.run();
      Dialer.Target next = null;
      while (next == null) {
        publishError();
        try {
          lastRound.pause(dialer.pauseMs());
        } catch (InterruptedException closed) {
          return null;
        }
        next = dialer.next();
      }
      return next;
    }, dialing);
    nextTarget.thenRun(selector::wakeup);
  }

  private void publishError() {
    ShardbusException latest = dialer.error();
    if (latest != null && latest.code().retry() == ErrorCode.Retry.NO
        && (error == null || error.code() != latest.code())) {
      Link.LOG.log(Level.WARNING, "cannot connect: " + latest.getMessage());
    }
    error = latest;
    allRefuse = dialer.allRefuse();
    selector.wakeup();
  }

  private void closeDealer() {
    if (dealer != null) {
      dealer.close(0);
      dealer = null;
    }
  }

  void close() {
    dialing.shutdownNow();
    closeDealer();
  }
}
