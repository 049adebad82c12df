import com.fasterxml.jackson.databind.JsonNode;
import io.shardbus.Client;
import io.shardbus.EntityRef;
import io.shardbus.RetryPolicy;
import io.shardbus.ViewQuery;
import io.shardbus.Watch;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;

/** The actions of "Reads" in ../README.md. An instance is a group of watches. */
final class Reads {
  private static final Map<String, Reads> GROUPS = new ConcurrentHashMap<>();

  private final List<Watch<Tally.Summary>> watches;
  private List<CompletableFuture<Tally.Summary>> waiting;

  private Reads(JsonNode command, Client client) {
    EntityRef entity = client.entity(command.get("type").asText(), command.get("id").asText())
        .withOperation("unused").withRetry(RetryPolicy.DEFAULT);
    String method = command.get("method").asText();
    watches = Stream.generate(() -> entity.watch(method, 100, Tally.Summary.class))
        .limit(command.get("count").asInt()).toList();
  }

  static List<?> run(JsonNode command, Client client) throws Exception {
    String name = command.path("name").asText();
    List<?> items = List.of();
    switch (command.get("action").asText()) {
      case "watch" -> GROUPS.put(name, new Reads(command, client));
      case "next" -> items = GROUPS.get(name).next();
      case "close" -> GROUPS.get(name).watches.forEach(Watch::close);
      case "abort" -> GROUPS.get(name).abort();
      case "query" -> items = query(command, client);
      case "ids" -> items = client.storedIds(command.get("type").asText())
          .map(entity -> Runner.HEX.formatHex(entity.idBytes())).toList();
      default -> throw new IllegalArgumentException("unknown action " + command.get("action"));
    }
    return items;
  }

  /** A single watch is read by its iterator, and several by their futures. */
  private List<?> next() throws InterruptedException, ExecutionException {
    if (watches.size() == 1) {
      Iterator<Tally.Summary> values = watches.get(0).iterator();
      return Collections.singletonList(values.hasNext() ? values.next().item() : null);
    }
    List<Object> items = new ArrayList<>();
    for (CompletableFuture<Tally.Summary> value : begin()) {
      items.add(value.get().item());
    }
    return items;
  }

  private synchronized List<CompletableFuture<Tally.Summary>> begin() {
    waiting = watches.stream().map(Watch::next).toList();
    return waiting;
  }

  private synchronized void abort() {
    waiting.forEach(value -> value.cancel(false));
  }

  private static Object operand(String field, JsonNode value) {
    if (value.isArray()) {
      List<Object> choices = new ArrayList<>();
      value.forEach(one -> choices.add(operand(field, one)));
      return choices;
    }
    if (value.isTextual()) {
      return value.asText();
    }
    return field.equals("at") ? Instant.ofEpochSecond(value.asLong()) : value.asLong();
  }

  private static List<?> query(JsonNode command, Client client) {
    ViewQuery query = ViewQuery.of(command.get("type").asText());
    for (JsonNode each : command.path("where")) {
      String field = each.get(0).asText();
      query = query.where(field, each.get(1).asText(), operand(field, each.get(2)));
    }
    query = command.has("order_by") ? query.orderBy(command.get("order_by").asText()) : query;
    query = command.path("descending").asBoolean() ? query.descending() : query;
    query = command.has("page_size") ? query.pageSize(command.get("page_size").asInt()) : query;
    query = command.has("limit") ? query.limit(command.get("limit").asInt()) : query;
    return client.query(query, Tally.Summary.class).limit(command.get("count").asInt())
        .map(row -> List.of(row.id(), row.view().item())).toList();
  }
}
