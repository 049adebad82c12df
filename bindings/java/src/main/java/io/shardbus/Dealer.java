package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.Inet6Address;
import java.nio.channels.SelectableChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicReference;
import org.zeromq.SocketType;
import org.zeromq.ZMQ;

/**
 * One connection on a DEALER socket; it never reconnects. Only the I/O thread may use it, which
 * also keeps the application's interrupts away from JeroMQ, whose channels they would close.
 */
final class Dealer {
  /** Why a connection ended. */
  enum Failure { UNREACHABLE, KEY_REFUSED, DISCONNECTED }

  private static final int FLUSH_BYTES = 64 << 10;
  private static final int EVENTS = ZMQ.EVENT_HANDSHAKE_PROTOCOL | ZMQ.EVENT_CONNECT_RETRIED
      | ZMQ.HANDSHAKE_FAILED_AUTH | ZMQ.EVENT_DISCONNECTED | ZMQ.EVENT_CONNECTED;
  private static final long STALL_MS = 200;
  private static final long UNPOLLED_MS = 20;

  private final ZMQ.Socket socket;
  private final SelectionKey registration;
  private final AtomicReference<Failure> failure = new AtomicReference<>();
  private final Queue<Envelope> received = new ArrayDeque<>();
  private final ByteArrayOutputStream frame = new ByteArrayOutputStream();
  private int framed;
  private int frameBytes = FLUSH_BYTES;
  private int batch = 1;
  private long unpolledSince = Clock.NEVER;
  private volatile SelectableChannel channel; // null until TCP has connected
  private volatile boolean connected;
  private volatile long dialedAt;
  private volatile long stalledAt = Clock.NEVER;

  Dealer(ZMQ.Context context, Selector selector, Dialer.Target target, Keys keys)
      throws IOException {
    socket = context.socket(SocketType.DEALER);
    try {
      socket.setLinger(0);
      socket.setHWM(0); // credit bounds both directions
      socket.setMaxMsgSize(2 << 20);
      socket.setReconnectIVL(3_600_000);
      socket.setIPv6(target.host() instanceof Inet6Address);
      if (keys != null) {
        socket.setCurvePublicKey(keys.publicKey.getBytes(UTF_8));
        socket.setCurveSecretKey(keys.secretKey.getBytes(UTF_8));
        socket.setCurveServerKey(target.serverKey().getBytes(UTF_8));
      }
      socket.base().setEventHook(event -> {
        if (event.event == ZMQ.EVENT_CONNECTED && event.arg instanceof SelectableChannel tcp) {
          channel = tcp;
        }
        observe(event.event);
        selector.wakeup();
      }, EVENTS);
      dialedAt = Clock.now();
      socket.connect("tcp://" + target.host().getHostAddress() + ":" + target.address().port());
      registration = socket.getFD().register(selector, SelectionKey.OP_READ);
    } catch (IOException | RuntimeException e) {
      socket.close();
      throw e;
    }
  }

  private void observe(int event) {
    switch (event) {
      // The ZeroMQ greeting takes two round trips at most, and connecting took one.
      case ZMQ.EVENT_CONNECTED -> stalledAt = Clock.now() + STALL_MS + 2 * (Clock.now() - dialedAt);
      case ZMQ.EVENT_HANDSHAKE_PROTOCOL -> connected = true;
      case ZMQ.EVENT_CONNECT_RETRIED -> failure.compareAndSet(null, Failure.UNREACHABLE);
      case ZMQ.HANDSHAKE_FAILED_AUTH -> failure.compareAndSet(null, Failure.KEY_REFUSED);
      case ZMQ.EVENT_DISCONNECTED -> failure.compareAndSet(null, Failure.DISCONNECTED);
      default -> {}
    }
  }

  /**
   * Send nothing until this is true. JeroMQ 0.6 stops polling a connection if a send wakes its
   * thread in the round in which the connection completes.
   */
  boolean isConnected() {
    return connected;
  }

  /** Whether the greeting is overdue. Even without a send, JeroMQ sometimes stops polling. */
  boolean isStalled(long now) {
    return !connected && now >= stalledAt && failure() == null;
  }

  boolean awaitsGreeting() {
    return channel != null && !connected && failure() == null;
  }

  /**
   * Whether JeroMQ has stopped polling, which this notices long before {@link #isStalled}. Traffic
   * on another socket makes that likely. A healthy channel has no selector for only a moment.
   */
  boolean isUnpolled(long now) {
    boolean unpolled = awaitsGreeting() && !channel.isRegistered();
    unpolledSince = unpolled ? Math.min(unpolledSince, now) : Clock.NEVER;
    return unpolled && now - unpolledSince >= UNPOLLED_MS;
  }

  /** Returns null while the connection may work. Read it before the last {@link #receive}. */
  Failure failure() {
    return failure.get();
  }

  void applyLimits(Welcome welcome) {
    frameBytes = Math.min(FLUSH_BYTES, welcome.frameBytes());
    batch = welcome.batch();
  }

  /** Adds to the current frame, which leaves when it is full or on {@link #flush}. */
  void send(byte[] envelope) {
    if (framed == batch || frame.size() + envelope.length > frameBytes) {
      flush();
    }
    if (envelope.length > frameBytes) {
      socket.send(envelope, ZMQ.DONTWAIT);
    } else {
      frame.writeBytes(envelope);
      framed++;
    }
  }

  void flush() {
    if (framed > 0) {
      socket.send(frame.toByteArray(), ZMQ.DONTWAIT);
      frame.reset();
      framed = 0;
    }
  }

  /** Returns null if nothing has arrived. The selector only wakes after such a result. */
  Envelope receive() {
    while (received.isEmpty()) {
      byte[] bytes = socket.recv(ZMQ.DONTWAIT);
      if (bytes == null) {
        return null;
      }
      received.addAll(Envelope.split(bytes));
    }
    return received.remove();
  }

  void close(int lingerMs) {
    registration.cancel();
    socket.setLinger(lingerMs);
    socket.close();
  }
}
