package io.shardbus;

import java.util.ArrayDeque;
import java.util.Queue;

/** One session: its credit, PINGs and lease. I/O thread only, except {@link #isLeased}. */
final class Session {
  private record Ping(long sentAt, long tells, long bytes) {}

  static final int SILENT_PINGS = 4;
  private static final int PINGS_PER_LEASE = 4;
  private static final long UNREAD_BYTES_MAX = 32 << 20;

  final Dealer dealer;
  final Welcome welcome;
  final Role role; // as its HELLO declared
  final InboundCredit inbound = new InboundCredit(this); // only a worker grants any
  final CloseHandshake handshake = new CloseHandshake();
  final Revocations revoked = new Revocations();
  final Release03Goodbye goodbye = new Release03Goodbye();
  boolean lastHost; // its DRAIN said that messages may be waiting for this worker
  long lastTell; // the ledger's number of the latest tell that it carried
  private final Queue<Ping> pings = new ArrayDeque<>();
  private long grantedCount;
  private long grantedBytes;
  private long spentCount;
  private long spentBytes;
  private long sentBytes;
  private long heardAt = Clock.now();
  private long tickedAt = heardAt;
  private long pingedAt;
  private volatile long leasedUntil;
  private volatile long unreadBytes;

  Session(Dealer dealer, Welcome welcome, Role role, long helloSentAt) {
    this.dealer = dealer;
    this.welcome = welcome;
    this.role = role;
    dealer.applyLimits(welcome);
    grant(welcome.creditCount(), welcome.creditBytes());
    pingedAt = helloSentAt;
    renewLease(helloSentAt);
  }

  void grant(long count, long bytes) {
    grantedCount = Math.max(grantedCount, count);
    grantedBytes = Math.max(grantedBytes, bytes);
  }

  boolean hasCredit(int bytes) {
    return spentCount < grantedCount && spentBytes + bytes <= grantedBytes;
  }

  /** Sends an envelope that counts against credit, whether or not any is left. */
  void spend(byte[] envelope) {
    spentCount++;
    spentBytes += envelope.length;
    send(envelope);
  }

  void send(byte[] envelope) {
    sentBytes += envelope.length;
    unreadBytes += envelope.length;
    dealer.send(envelope);
  }

  /** Whether the node still owns its shards, so that a handler may start. */
  boolean isLeased() {
    return Clock.now() < leasedUntil;
  }

  /** Whether so much is unconfirmed that a worker should produce no more. Any thread may ask. */
  boolean isCongested() {
    return unreadBytes > UNREAD_BYTES_MAX;
  }

  void heard(long now) {
    heardAt = now;
  }

  /** Returns the number of the last tell that was sent before the PING that this answers. */
  long pong() {
    Ping ping = pings.poll();
    if (ping == null) {
      return 0;
    }
    renewLease(ping.sentAt());
    unreadBytes = sentBytes - ping.bytes();
    return ping.tells();
  }

  private void renewLease(long from) {
    leasedUntil = welcome.leaseMs() == 0 ? Clock.NEVER : from + welcome.leaseMs();
  }

  /** Sends a PING if one is due, or is needed to confirm tells. False: the node is silent. */
  boolean keepAlive(long now, TellLedger tells) {
    long interval = welcome.pingMs() == 0 ? Clock.NEVER / 8 : welcome.pingMs();
    if (now - tickedAt > 2 * interval) {
      heardAt = now; // this process was paused
    }
    tickedAt = now;
    long period = welcome.leaseMs() == 0
        ? interval : Math.min(interval, welcome.leaseMs() / PINGS_PER_LEASE);
    if (now - pingedAt >= period
        || pings.isEmpty() && (tells.awaits(lastTell) || unreadBytes > UNREAD_BYTES_MAX / 4)) {
      pingedAt = now;
      pings.add(new Ping(now, lastTell, sentBytes));
      send(Wire.envelope(Wire.PING));
    }
    return now - heardAt < Math.max(SILENT_PINGS * interval, welcome.leaseMs());
  }
}
