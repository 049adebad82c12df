package io.shardbus;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.msgpack.value.Value;

/** Fetches the pages of one listing of a node, on the thread that consumes it. */
final class Pager {
  private final Link link;
  private final String method;
  private final Map<String, Object> request;
  private boolean ended;

  Pager(Link link, String method, Map<String, Object> request) {
    this.link = link;
    this.method = method;
    this.request = new HashMap<>(request);
  }

  /** Returns the items that each page has under this key. */
  Stream<Field> items(String key) {
    return StreamSupport.stream(Spliterators.spliteratorUnknownSize(
        new Batches<Field>(() -> ended ? null : fetch(key)), Spliterator.ORDERED), false);
  }

  private List<Field> fetch(String key) {
    Field page = new Field(link.codec.decode(ask(), Value.class));
    ended = page.get("next").isNil();
    request.put("after", page.get("next").bytes());
    return page.get(key).items();
  }

  private byte[] ask() {
    Message message = new Message(
        "$node", new byte[0], method, Map.of(), link.codec.encode(request, link.payloadLimit()));
    try {
      return Threads.result(RepeatedRead.start(link, message, Clock.now() + link.timeoutMs));
    } catch (ShardbusException e) {
      throw e.code() != ErrorCode.NO_SUCH_METHOD ? e : new ShardbusException(
          ErrorCode.VERSION_MISMATCH, "the node has no queries; upgrade it to 0.3.0");
    }
  }
}
