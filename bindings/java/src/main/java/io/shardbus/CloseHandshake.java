package io.shardbus;

/**
 * One session's progress through the acknowledged close (lib/wire/CLOSE.md). It only moves forward,
 * so a repeated DRAIN or an early FIN_ACK changes nothing. It has no timer. I/O thread only.
 */
final class CloseHandshake {
  private enum State { OPEN, FIN_SENT, ACKNOWLEDGED }

  private State state = State.OPEN;

  /** Takes DRAIN, and returns whether to answer with FIN. */
  boolean drain() {
    return advance(State.OPEN, State.FIN_SENT);
  }

  /** Takes FIN_ACK, and returns whether it confirms the session's tells. */
  boolean acknowledge() {
    return advance(State.FIN_SENT, State.ACKNOWLEDGED);
  }

  boolean hasBegun() {
    return state != State.OPEN;
  }

  /** Whether a call through another session could still overtake those of this one. */
  boolean blocksCalls() {
    return state == State.FIN_SENT;
  }

  private boolean advance(State from, State to) {
    boolean expected = state == from;
    state = expected ? to : state;
    return expected;
  }
}
