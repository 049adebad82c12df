package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Chooses the next address, DNS record and server key, and explains failed attempts. Its methods
 * block, so they run off the I/O thread, one at a time.
 */
final class Dialer {
  /** The server key is null without CURVE. */
  record Target(Address address, InetAddress host, String serverKey) {}

  private static final int PROBE_MS = 1000;
  private static final long PAUSE_MS = 25;

  private final List<Address> addresses; // the next one first
  private final Keys keys;
  private final LastRound lastRound;
  private final Deque<Target> targets = new ArrayDeque<>();
  private final Set<Address> refusing = new HashSet<>();
  private boolean moving; // the latest session was drained, so calls are waiting for the next
  private Address counted; // the current address, if its turn began within the last round
  private InetAddress chosenHost;
  private int keyCount;
  private int tried; // addresses since the last session
  private long retryAfterMs;
  private String lastGoodKey;
  private ShardbusException error;

  Dialer(List<Address> addresses, Keys keys, LastRound lastRound, int first) {
    this.addresses = new ArrayList<>(addresses.stream().distinct().toList());
    this.keys = keys;
    this.lastRound = lastRound;
    Collections.rotate(this.addresses, -first);
  }

  /** Returns null if the next address cannot be resolved; {@link #error} says why. */
  Target next() {
    if (targets.isEmpty()) {
      int untried = addresses.size() - 1 - tried % addresses.size(); // but for the drained one
      Address address = addresses.remove(
          moving && untried > 1 ? Race.winner(addresses.subList(0, untried), Dialer::answers) : 0);
      addresses.add(address);
      counted = lastRound.isRunning() ? address : null;
      chosenHost = null;
      tried++;
      try {
        List<String> serverKeys = serverKeys();
        for (InetAddress host : InetAddress.getAllByName(address.host())) {
          serverKeys.forEach(key -> targets.add(new Target(address, host, key)));
        }
      } catch (UnknownHostException | ShardbusException e) {
        note(new ShardbusException(ErrorCode.UNREACHABLE, address + ": " + e.getMessage(), e));
        countFailure();
      }
    }
    return moving && hasSeveralRecords() ? takeAnswering() : targets.poll();
  }

  private boolean hasSeveralRecords() {
    return !targets.isEmpty() && !targets.getFirst().host().equals(targets.getLast().host());
  }

  // A record keeps its turn until each key has been tried.
  private Target takeAnswering() {
    List<InetAddress> hosts = targets.stream().map(Target::host).distinct().toList();
    if (chosenHost == null || !hosts.contains(chosenHost)) {
      chosenHost = firstToAnswer(targets.element().address(), hosts);
    }
    Target next = targets.stream().filter(each -> each.host().equals(chosenHost)).findFirst().get();
    targets.remove(next);
    return next;
  }

  private static InetAddress firstToAnswer(Address address, List<InetAddress> hosts) {
    return hosts.get(hosts.size() == 1 ? 0 : Race.winner(hosts, host -> answers(address, host)));
  }

  private static boolean answers(Address address) {
    try {
      List<InetAddress> hosts = List.of(InetAddress.getAllByName(address.host()));
      return answers(address, firstToAnswer(address, hosts));
    } catch (UnknownHostException e) {
      return false;
    }
  }

  // This opens no session, so a worker still attaches to only one node.
  private static boolean answers(Address address, InetAddress host) {
    return !mechanism(new Target(address, host, null)).isEmpty();
  }

  // Twice each: a wrong key looks the same as a lost connection.
  private List<String> serverKeys() {
    if (keys == null) {
      return Collections.singletonList(null);
    }
    List<String> known = new ArrayList<>(keys.serverKeys());
    known.sort(Comparator.comparing(key -> !key.equals(lastGoodKey)));
    keyCount = known.size();
    known.addAll(List.copyOf(known));
    return known;
  }

  void succeeded(Target target, boolean drained) {
    lastGoodKey = target.serverKey();
    targets.clear();
    refusing.clear();
    tried = 0;
    moving = drained;
    // Without a pause, a node that breaks each session at once would cause a busy loop.
    retryAfterMs = drained ? 0 : PAUSE_MS;
    error = null;
  }

  void failed(Target target, Dealer.Failure failure) {
    String problem = null;
    if (failure == Dealer.Failure.KEY_REFUSED) {
      problem = "the node does not admit the client key " + keys.publicKey
          + "; add it to the access file and reload";
    } else if (failure == Dealer.Failure.DISCONNECTED) {
      long left = targets.stream().filter(other -> other.host().equals(target.host())).count();
      // A paused node fails handshakes too, so it must answer before and after the second pass.
      if (left > 0 && (left != keyCount || !mechanism(target).isEmpty())) {
        return;
      }
      problem = left > 0 ? null : diagnose(mechanism(target));
    }
    rejected(target, problem == null
        ? new ShardbusException(ErrorCode.UNREACHABLE, "no node answers; check that it is running")
        : new ShardbusException(ErrorCode.NOT_AUTHORISED, "authentication failed: " + problem), 0);
  }

  void rejected(Target target, ShardbusException reason, long retryAfter) {
    targets.removeIf(other -> other.host().equals(target.host()));
    // The advice of a leaving node says nothing about its successor, or about the other nodes.
    if (!moving || reason.code() != ErrorCode.NOT_READY) {
      retryAfterMs = Math.max(retryAfterMs, retryAfter);
    }
    if (reason.code().retry() == ErrorCode.Retry.NO) {
      refusing.add(target.address());
    }
    note(new ShardbusException(reason.number(), target.address() + ": " + reason.text()));
    countFailure();
  }

  // A leaving node may reject a HELLO from before the stop, and accept the next.
  private void countFailure() {
    if (counted != null && targets.isEmpty()) {
      lastRound.failed(counted);
    }
  }

  // A node's own answer says more than another node's silence.
  private void note(ShardbusException latest) {
    if (error == null || error.code() == ErrorCode.UNREACHABLE
        || latest.code() != ErrorCode.UNREACHABLE) {
      error = latest;
    }
  }

  /** Returns the best explanation for having no session, or null. */
  ShardbusException error() {
    return error;
  }

  /** Returns whether every address has given an answer that only new configuration changes. */
  boolean allRefuse() {
    return targets.isEmpty() && refusing.size() == addresses.size();
  }

  /** Returns the delay before the next attempt: none until every address has had its turn. */
  long pauseMs() {
    if (!targets.isEmpty() || tried % addresses.size() != 0) {
      return 0;
    }
    long backoff = tried == 0 ? 0 : PAUSE_MS << Math.min(tried / addresses.size(), 7);
    long pause = Math.max(retryAfterMs, Math.min(backoff, allRefuse() ? 3000 : 500));
    retryAfterMs = 0;
    return pause;
  }

  private String diagnose(String mechanism) {
    if (mechanism.equals("CURVE")) {
      return keys == null ? "the node requires a key; set Options.keys"
          : "wrong server key; use the node's public certificate";
    }
    return mechanism.equals("NULL") && keys != null
        ? "the node has no key; remove Options.keys or give the node one" : null;
  }

  /** Reads the mechanism from the node's ZMTP greeting (lib/wire/SECURITY.md). */
  private static String mechanism(Target target) {
    try (Socket socket = new Socket(Proxy.NO_PROXY)) {
      socket.connect(new InetSocketAddress(target.host(), target.address().port()), PROBE_MS);
      socket.setSoTimeout(PROBE_MS);
      socket.getOutputStream().write(new byte[] {-1, 0, 0, 0, 0, 0, 0, 0, 0, 0x7f, 3});
      byte[] greeting = socket.getInputStream().readNBytes(32);
      return greeting.length < 32 ? "" : new String(greeting, 12, 20, UTF_8).trim();
    } catch (IOException e) {
      return "";
    }
  }
}
