package io.shardbus;

import java.time.Duration;

/** A connection for calling entities. It reconnects by itself; share one between threads. */
public final class Client extends Caller {
  private Client(Link link) {
    super(link);
  }

  /** Connects with default options. */
  public static Client connect(String... addresses) throws InterruptedException {
    return connect(Options.of(addresses));
  }

  /**
   * Returns once a node has accepted the client.
   *
   * @throws ShardbusException UNREACHABLE, NOT_AUTHORISED, or another reason why none has
   */
  public static Client connect(Options options) throws InterruptedException {
    return new Client(Link.open(options, new Role() {}));
  }

  /**
   * Sends the pending tells and disconnects. Open asks fail.
   *
   * @throws ShardbusException once it is closed, if tells were lost or refused since the last flush
   */
  @Override
  public void close(Duration timeout) {
    ShardbusException undelivered = link.close(Checks.millis("timeout", timeout, 0));
    if (undelivered != null) {
      throw undelivered;
    }
  }
}
