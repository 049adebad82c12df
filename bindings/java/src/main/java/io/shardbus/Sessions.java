package io.shardbus;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;

/**
 * The sessions of a link: at most one that takes calls, and those that are closing. No call leaves
 * while it could overtake one of a closing session, and the end of a session fails only the calls
 * that it carried. I/O thread only.
 */
final class Sessions {
  // Limits how long JeroMQ tries to write GOODBYE. Without it, the node sees the connection end.
  private static final int LINGER_MS = 1000;

  private final Link link;
  private final SendQueue queue;
  private final Connector connector;
  private final Role role;
  private final List<Session> closing = new ArrayList<>();
  private Session current;

  Sessions(Link link, Connector connector, Role role) {
    this.link = link;
    this.queue = link.queue;
    this.connector = connector;
    this.role = role;
  }

  /** Advances the search for a node if one is needed. Returns a new session, or null. */
  Session connect(long now) {
    if (current != null) {
      return null;
    }
    if (role.isLeaving()) {
      connector.lastRound.beginStop();
    }
    if (role.isLeaving() && !connector.awaitsWelcome() && !connector.lastRound.isRunning()) {
      role.detached();
      if (!connector.isDialing() && !queue.tells.hasUnsent()) {
        return null;
      }
    }
    current = connector.poll(now);
    if (current != null) {
      Link.LOG.log(Level.DEBUG, "connected to node " + current.welcome.node());
      current.role.opened(link, current);
      if (current.role != role) { // the dialer may have ended the last round since the check above
        role.detached();
      }
    }
    return current;
  }

  /** Says why queued calls are not being sent. */
  String explainWait() {
    Session blocker = blocker();
    if (blocker != null) {
      return "node " + blocker.welcome.node()
          + " is stopping and has not yet delivered the earlier calls; raise the timeout";
    }
    return current == null
        ? connector.error().getMessage() : "the node grants no credit; slow down";
  }

  /** Sends and receives. Returns whether anything happened that needs another round. */
  boolean exchange(long now) {
    boolean busy = false;
    for (int index = closing.size() - 1; index >= 0; index--) { // one may remove itself
      busy |= poll(closing.get(index), now);
    }
    return current != null && serveCurrent(now) || busy;
  }

  /** Ends every session with GOODBYE. */
  void close() {
    role.detached(); // another thread may still be waiting for the handoff
    connector.close();
    closing.forEach(Sessions::sayGoodbye);
    if (current != null) {
      current.role.tick(Clock.now()); // sends the last reports
      sayGoodbye(current);
      retireCurrent();
    }
  }

  private Session blocker() {
    for (Session session : closing) {
      if (session.handshake.blocksCalls()) {
        return session;
      }
    }
    return null;
  }

  private boolean serveCurrent(long now) {
    current.role.tick(now);
    if (current.goodbye.hasArrived() && !current.role.isLeaving()) {
      if (current.goodbye.isOver(now, queue.awaitsAnswers(current))) {
        return abort(current, "the node shut down");
      }
    } else if (blocker() == null) {
      queue.send(current, now);
    } else {
      queue.runIndependentActions(current);
    }
    return poll(current, now);
  }

  private boolean poll(Session session, long now) {
    if (!session.keepAlive(now, queue.tells)) {
      return abort(session, "the node is silent");
    }
    session.dealer.flush();
    boolean broken = session.dealer.failure() != null;
    try {
      for (int count = 0; count < Wire.BATCH; count++) {
        Envelope envelope = session.dealer.receive();
        if (envelope == null) {
          return broken ? abort(session, "the connection broke") : count > 0;
        }
        if (envelope.kind() == Wire.DONE) {
          sayGoodbye(session);
          return remove(session, "the node closed it");
        }
        session.heard(now);
        dispatch(session, envelope, now);
      }
      return true;
    } catch (ShardbusException e) {
      return abort(session, e.getMessage());
    }
  }

  /** Throws to end the session. */
  private void dispatch(Session session, Envelope envelope, long now) {
    switch ((int) Math.min(envelope.kind(), Integer.MAX_VALUE)) {
      case Wire.REPLY, Wire.ERROR -> queue.answer(envelope, link.codec);
      case Wire.PING -> session.send(Wire.envelope(Wire.PONG));
      case Wire.PONG -> queue.tells.confirm(session.pong());
      case Wire.CREDIT -> session.grant(envelope.body(0).number(), envelope.body(1).number());
      case Wire.PRESSURE -> {
        if (session == current) {
          link.pressure.replace(envelope.body(0).items());
        }
      }
      case Wire.DRAIN -> drain(session, envelope.body(0).flag(), now);
      case Wire.FIN_ACK -> {
        if (session.handshake.acknowledge()) {
          queue.tells.confirm(session.lastTell);
        }
      }
      case Wire.GOODBYE -> {
        if (!session.welcome.hasClose()) {
          session.goodbye.arrived(now);
        } else if (!session.role.isLeaving()) { // otherwise it answers the empty OFFER
          throw new ShardbusException(ErrorCode.NO_SESSION, "the node shut down");
        } else if (session == current) {
          connector.lastRound.endStop();
        }
      }
      case Wire.NO_SESSION -> {
        link.stopIfRefused(envelope.error());
        throw envelope.error();
      }
      case Wire.WELCOME -> {
        if (Welcome.of(envelope.body(0)).session() != session.welcome.session()) {
          throw new ShardbusException(ErrorCode.NO_SESSION, "the node began another session");
        }
      }
      default -> {}
    }
    session.role.received(session, envelope);
  }

  private void drain(Session session, boolean lastHost, long now) {
    if (session.welcome.hasClose() && session.handshake.drain()) {
      session.role.tick(now); // sends the last reports
      session.send(Wire.envelope(Wire.FIN));
      session.dealer.flush();
      session.lastHost = lastHost;
      if (lastHost) {
        connector.lastRound.sentAway();
      }
      closing.add(session);
      retireCurrent();
      connector.skipPause();
    }
  }

  private void retireCurrent() {
    link.pressure.replace(List.of());
    queue.dropActions();
    current.role.closed();
    current = null;
  }

  private static void sayGoodbye(Session session) {
    session.send(Wire.envelope(Wire.GOODBYE));
    session.dealer.flush();
    session.dealer.close(session.dealer.failure() == null ? LINGER_MS : 0);
  }

  private boolean abort(Session session, String why) {
    session.dealer.close(0);
    return remove(session, why);
  }

  /** Returns true, because another round is due. */
  private boolean remove(Session session, String why) {
    String cause = session == current ? session.role.explainEnd() : null;
    String text = "the session with node " + session.welcome.node() + " ended: " + why
        + (cause == null ? "" : ": " + cause);
    Link.LOG.log(cause == null ? Level.INFO : Level.WARNING, text);
    if (!closing.remove(session)) {
      retireCurrent();
    }
    queue.sessionEnded(session, text);
    return true;
  }
}
