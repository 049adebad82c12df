package io.shardbus;

import com.fasterxml.jackson.core.type.TypeReference;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.Objects;
import java.util.stream.Stream;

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
    return new Client(Link.open(options, Role.CLIENT));
  }

  /**
   * Returns the views of a type that has a {@link EntityType#view}. The stream fetches a page when
   * it needs one, which blocks for up to the client's timeout, and throws a {@link
   * ShardbusException} if that fails. It need not be closed.
   */
  public <V> Stream<ViewRow<V>> query(ViewQuery query, Class<V> viewType) {
    return rows(query, Objects.requireNonNull(viewType));
  }

  /** As {@link #query(ViewQuery, Class)}, for a generic type. */
  public <V> Stream<ViewRow<V>> query(ViewQuery query, TypeReference<V> viewType) {
    return rows(query, viewType.getType());
  }

  /** Returns the stored entities of a durable type, active or not. It pages like a query. */
  public Stream<EntityAddress> storedIds(String type) {
    return new Pager(link, "stored_ids", ViewQuery.of(type).request).items("ids")
        .map(id -> new EntityAddress(type, id.bytes()));
  }

  private <V> Stream<ViewRow<V>> rows(ViewQuery query, Type viewType) {
    return new Pager(link, "query", query.firstRequest()).items("rows").limit(query.limit)
        .map(row -> new ViewRow<V>(new EntityAddress(query.type, row.at(0).bytes()),
            link.codec.decode(link.codec.encode(row.at(1).value()), viewType)));
  }

  /**
   * Sends the pending tells and disconnects. Open asks and watches fail.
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
