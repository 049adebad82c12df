import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JsonNode;
import io.shardbus.Context;
import io.shardbus.DeadLetter;
import io.shardbus.EntityRef;
import io.shardbus.EntityType;
import io.shardbus.ErrorCode;
import io.shardbus.Redelivery;
import io.shardbus.RefusalException;
import io.shardbus.RejectedException;
import io.shardbus.ShardbusException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;

/** The entity behind the suite's scripted types. */
final class Scripted {
  record Step(@JsonProperty("do") String action, String name,
      Long amount, Double ms, Object details, String type, String id, String method, Object steps,
      Integer count) {
    Duration delay() {
      return Duration.ofNanos((long) (ms * 1e6));
    }
  }

  private static final Map<String, CountDownLatch> GATES = new ConcurrentHashMap<>();
  // The worker does not take a reference in here for background work.
  private static final Map<String, EntityRef> TOLD_ON_OPEN = new ConcurrentHashMap<>();

  private long total;

  static CountDownLatch gate(String name) {
    return GATES.computeIfAbsent(name, absent -> new CountDownLatch(1));
  }

  static void open(String name) {
    gate(name).countDown();
    EntityRef to = TOLD_ON_OPEN.remove(name);
    if (to == null) {
      return;
    }
    try {
      to.tell("$activate", null);
    } catch (ShardbusException refused) {
      System.err.println(refused);
    }
    announce("told", name);
  }

  static EntityType<?>[] types(String prefix, JsonNode given) {
    return new EntityType<?>[] {
        type(prefix + "_none", given),
        type(prefix + "_state", given).durable()
            .reader("read", Step[].class, Scripted::run).coalesce("read"),
        type(prefix + "_events", given).durable().events(Long.class, (self, n) -> self.total += n)};
  }

  private static EntityType<Scripted> deployed(String name, JsonNode given) {
    EntityType<Scripted> type = EntityType.of(name, Scripted::new)
        .version(given.path("version").asInt(1))
        .upgradeState((version, stored) -> stored).upgradeEvent((version, stored) -> stored);
    for (JsonNode each : given.path("methods")) {
      if (each.asText().equals("spawn")) {
        type.handler("spawn", Step[].class, Scripted::spawn);
      } else {
        type.handler(each.asText(), Step[].class, Scripted::run);
      }
    }
    given.path("redelivery").fieldNames().forEachRemaining(method -> {
      Redelivery policy = policy(given.get("redelivery").get(method));
      if (method.isEmpty()) {
        type.redelivery(policy);
      } else {
        type.redelivery(method, policy);
      }
    });
    for (JsonNode kind : given.path("hooked")) {
      if (name.endsWith(kind.asText())) {
        type.onDeadLetter(Scripted::onDeadLetter);
      }
    }
    if (!given.has("on_deactivate")) {
      type.onDeactivate((self, context, reason) -> {
        if (context.id().equals("stuck")) {
          gate("never").await();
        }
      });
    }
    if (given.has("roles")) {
      type.roles(Runner.MSGPACK.convertValue(given.get("roles"), String[].class));
    }
    return given.path("spread_zones").asBoolean() ? type.spreadZones() : type;
  }

  private static Redelivery policy(JsonNode given) {
    return given.isEmpty() ? Redelivery.DEFAULT
        : Redelivery.DEFAULT.withMaxAttempts(given.get(0).asInt()).withBackoff(
            Duration.ofMillis(given.get(1).asLong()), Duration.ofMillis(given.get(2).asLong()));
  }

  private void onDeadLetter(Context context, DeadLetter letter) {
    add(context, 100);
    Runner.print(Runner.object().put("event", "dead_letter").put("name", context.id())
        .put("type", letter.target().type()).put("method", letter.method())
        .put("id_hex", Runner.HEX.formatHex(letter.target().idBytes()))
        .put("error", letter.error().wireName()).put("text", letter.text())
        .putPOJO("payload", letter.hasPayload() ? letter.payload(Object.class) : "omitted"));
  }

  private void add(Context context, long amount) {
    if (context.type().endsWith("_events")) {
      context.emit(amount);
    } else {
      total += amount;
    }
  }

  private static EntityType<Scripted> type(String name, JsonNode given) {
    return deployed(name, given).shards(4).maxConcurrency(given.path("max_concurrency").asInt())
        .state(Long.class, self -> self.total, (self, total) -> self.total = total)
        .onActivate((self, context) -> announce("activated", context.id()))
        .handler("run", Step[].class, Scripted::run)
        .handler("cancellable", Step[].class, Scripted::run).cancellable("cancellable");
  }

  private Object run(Context context, Step[] steps) throws InterruptedException {
    Object result = null;
    for (Step step : steps) {
      result = switch (step.action()) {
        case "get" -> total;
        case "return_rejection" -> new RejectedException(step.name(), step.details());
        case "caller" -> context.caller().map(from -> List.of(from.type(), from.id())).orElse(null);
        case "now" -> context.now().toEpochMilli();
        case "message_id" -> List.of(context.messageId(), context.messageId());
        case "ask" -> ask(context, step);
        default -> {
          act(context, step);
          yield null;
        }
      };
    }
    return result;
  }

  private void act(Context context, Step step) throws InterruptedException {
    switch (step.action()) {
      case "add" -> add(context, step.amount());
      case "say_id" -> Runner.print(Runner.object().put("event", "said").put("name", step.name())
          .put("message_id", context.messageId()));
      case "exit" -> Runtime.getRuntime().halt(3);
      case "say" -> announce("said", step.name());
      case "wait" -> {
        context.onCancel(() -> announce("signalled", step.name()));
        announce("waiting", step.name());
        gate(step.name()).await();
      }
      case "reject" -> throw new RejectedException(step.name(), step.details());
      case "refuse" -> throw new RefusalException(ErrorCode.INVALID_ARGUMENT, "refused on purpose");
      case "timer" -> context.setTimer(step.name(), step.delay(), "run", step.steps());
      case "reminder" -> context.setReminder(step.name(), step.delay(), "run", step.steps());
      case "tell" -> context.entity(step.type(), step.id()).tell(step.method(), step.steps());
      case "tell_on_open" -> TOLD_ON_OPEN.put(step.name(), context.entity(step.type(), step.id()));
      case "leave_ask" -> context.entity(step.type(), step.id()).withTimeout(Duration.ofMinutes(10))
          .ask(step.method(), step.steps(), Object.class);
      default -> throw new IllegalArgumentException("unknown step " + step.action());
    }
  }

  // Not in run, because each rejection by a handler that can start threads rebuilds its entity.
  private Object spawn(Context context, Step[] steps) {
    new Thread(() -> tellLater(context, steps[0])).start();
    return null;
  }

  private static void tellLater(Context context, Step step) {
    try {
      gate(step.name()).await();
      context.entity(step.type(), step.id()).tell(step.method(), null);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      announce("told", step.name());
    }
  }

  private static Object ask(Context context, Step step) {
    EntityRef to = context.entity(step.type(), step.id()).withTimeout(Duration.ofMinutes(10));
    List<CompletableFuture<Object>> asks = Stream
        .generate(() -> to.ask(step.method(), step.steps(), Object.class))
        .limit(step.count()).toList();
    asks.forEach(CompletableFuture::join);
    return asks.get(0).join();
  }

  static void announce(String event, String name) {
    Runner.print(Runner.object().put("event", event).put("name", name));
  }
}
