package io.shardbus;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** What clients and workers have in common: they call entities. Thread-safe. */
public abstract sealed class Caller implements AutoCloseable permits Client, Worker {
  static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

  final Link link;

  Caller(Link link) {
    this.link = link;
  }

  /** Returns a reference to an entity. A type has 1 to 64 bytes of UTF-8, and an id 0 to 256. */
  public EntityRef entity(String type, String id) {
    return entity(type, Checks.text("the entity id", id, 0, Wire.ID_BYTES));
  }

  /** As {@link #entity(String, String)}, with a binary id. */
  public EntityRef entity(String type, byte[] id) {
    return new EntityRef(link, null, type, id);
  }

  /**
   * Completes when a node has accepted every earlier tell. It fails with TIMEOUT if some are still
   * on their way, with UNKNOWN_OUTCOME if a session ended before some were confirmed, or with the
   * error of one that the node refused.
   */
  public CompletableFuture<Void> flush(Duration timeout) {
    return link.flush(timeout);
  }

  /** Closes gracefully, and gives up after the timeout without progress. Ignores interrupts. */
  public abstract void close(Duration timeout);

  /** Calls {@link #close(Duration)} with 5 s. */
  @Override
  public void close() {
    close(CLOSE_TIMEOUT);
  }
}
