import com.fasterxml.jackson.annotation.JsonProperty;
import io.shardbus.Context;
import io.shardbus.EntityRef;
import io.shardbus.EntityType;
import io.shardbus.ErrorCode;
import io.shardbus.RefusalException;
import io.shardbus.RejectedException;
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

  private long total;

  static CountDownLatch gate(String name) {
    return GATES.computeIfAbsent(name, absent -> new CountDownLatch(1));
  }

  static EntityType<?>[] types(String prefix, int limit) {
    return new EntityType<?>[] {
        type(prefix + "_none", limit),
        type(prefix + "_state", limit).durable()
            .reader("read", Step[].class, Scripted::run).coalesce("read"),
        type(prefix + "_events", limit).durable().events(Long.class, (self, n) -> self.total += n)};
  }

  private static EntityType<Scripted> type(String name, int limit) {
    return EntityType.of(name, Scripted::new).shards(4).maxConcurrency(limit)
        .state(Long.class, self -> self.total, (self, total) -> self.total = total)
        .onActivate((self, context) -> announce("activated", context.id()))
        .onDeactivate((self, context, reason) -> {
          if (context.id().equals("stuck")) {
            gate("never").await();
          }
        })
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
      case "add" -> {
        if (context.type().endsWith("_events")) {
          context.emit(step.amount());
        } else {
          total += step.amount();
        }
      }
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
      default -> throw new IllegalArgumentException("unknown step " + step.action());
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

  private static void announce(String event, String name) {
    Runner.print(Runner.object().put("event", event).put("name", name));
  }
}
