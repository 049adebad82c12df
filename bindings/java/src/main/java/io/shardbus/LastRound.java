package io.shardbus;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The addresses that a last host between two nodes has yet to try before its stop may end, because
 * messages may be waiting for it (lib/wire/CLOSE.md). Any thread may use it.
 */
final class LastRound {
  private final List<Address> addresses;
  private final Set<Address> untried = new HashSet<>();
  private boolean stopBegan;
  private boolean stopEnded;

  LastRound(List<Address> addresses) {
    this.addresses = List.copyOf(addresses);
  }

  synchronized void sentAway() {
    untried.addAll(addresses);
  }

  synchronized void welcomed() {
    untried.clear();
  }

  synchronized void failed(Address address) {
    untried.remove(address);
  }

  synchronized void beginStop() {
    stopBegan = true;
    notifyAll();
  }

  /** The handoff is complete or out of time, so a later DRAIN starts no round. */
  synchronized void endStop() {
    stopEnded = true;
  }

  synchronized boolean isRunning() {
    return stopBegan && !stopEnded && !untried.isEmpty();
  }

  /** Sleeps, but not while the round is running: the stop's deadline may come first. */
  synchronized void pause(long ms) throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    long end = Clock.now() + ms;
    for (long left = ms; left > 0 && !isRunning(); left = end - Clock.now()) {
      wait(left);
    }
  }
}
