import com.fasterxml.jackson.databind.node.ObjectNode;
import io.shardbus.Context;
import io.shardbus.EntityType;
import io.shardbus.ErrorCode;
import io.shardbus.RefusalException;
import io.shardbus.ShardbusException;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The entity behind the suite's three test types. */
final class Probe {
  record State(long total, byte[] blob) {}

  record Event(long add, int fill) {}

  record Forward(String type, String id, String method, Object payload) {}

  record Timer(String name, long ms, boolean periodic, long amount) {}

  private long total;
  private byte[] blob = new byte[0];

  static EntityType<?>[] types() {
    return new EntityType<?>[] {
        type("probe"), durable("ledger"),
        durable("journal").events(Event.class, Probe::apply).snapshotEvery(5)};
  }

  private static EntityType<Probe> type(String name) {
    return EntityType.of(name, Probe::new).shards(16)
        .state(State.class, probe -> new State(probe.total, probe.blob), Probe::load)
        .onActivate((probe, context) -> Runner.print(event("activated", context)))
        .onDeactivate((probe, context, reason) -> Runner.print(
            event("deactivated", context).put("reason", reason.name().toLowerCase(Locale.ROOT))))
        .handler("echo", Object.class, (probe, context, payload) -> payload)
        .handler("id", Void.class, (probe, context, none) -> context.idBytes())
        .handler("add", Long.class, (probe, context, n) -> probe.change(context, new Event(n, 0)))
        .reader("get", Void.class, (probe, context, none) -> probe.total)
        .action("fail", Long.class, (probe, context, n) -> {
          probe.change(context, new Event(n, 0));
          throw new IllegalStateException("failed on purpose");
        })
        .action("refuse", Void.class, (probe, context, none) -> {
          throw new RefusalException(ErrorCode.INVALID_ARGUMENT, "refused on purpose");
        })
        .handler("sleep", Long.class, (probe, context, ms) -> {
          Runner.print(event("sleeping", context));
          return new CompletableFuture<>().completeOnTimeout(ms, ms, TimeUnit.MILLISECONDS);
        })
        .action("fill", int.class, (probe, context, n) -> probe.change(context, new Event(0, n)))
        .reader("digest", Void.class, (probe, context, none) ->
            Runner.HEX.formatHex(MessageDigest.getInstance("SHA-256").digest(probe.blob)))
        .handler("inflate", int.class, (probe, context, size) -> new byte[size])
        .handler("trace", Void.class, (probe, context, none) -> context.trace()
            .map(trace -> List.of(trace.traceparent(), Objects.toString(trace.tracestate(), "")))
            .orElse(List.of("", "")))
        .handler("relay", Forward.class, (probe, context, to) -> relay(context, to))
        .action("send", Forward.class, (probe, context, to) ->
            context.entity(to.type(), to.id()).tell(to.method(), to.payload()))
        .action("timer", Timer.class, (probe, context, timer) -> setTimer(context, timer))
        .action("cancel_timer", String.class, (probe, context, key) -> context.cancelTimer(key))
        .action("passivate", Void.class, (probe, context, none) -> context.passivate());
  }

  private static EntityType<Probe> durable(String name) {
    return type(name).durable()
        .action("reminder", Timer.class, (probe, context, timer) -> setReminder(context, timer))
        .action("cancel_reminder", String.class,
            (probe, context, key) -> context.cancelReminder(key))
        .reader("revision", Void.class, (probe, context, none) -> context.revision())
        .action("erase", Void.class, (probe, context, none) -> context.erase());
  }

  private void load(State state) {
    total = state.total();
    blob = state.blob();
  }

  private long change(Context context, Event event) {
    if (context.type().equals("journal")) {
      context.emit(event);
    } else {
      apply(event);
    }
    return total;
  }

  private void apply(Event event) {
    total += event.add();
    if (event.fill() > 0) {
      blob = new byte[event.fill()];
      for (int i = 0; i < blob.length; i++) {
        blob[i] = (byte) (i % 251);
      }
    }
  }

  private static CompletableFuture<Object> relay(Context context, Forward to) {
    return context.entity(to.type(), to.id()).ask(to.method(), to.payload(), Object.class)
        .handle((value, error) -> error == null ? Collections.singletonMap("value", value)
            : Map.of("error", ((ShardbusException) error).code().wireName()));
  }

  private static void setTimer(Context context, Timer timer) {
    if (timer.periodic()) {
      context.setPeriodicTimer(timer.name(), Duration.ofMillis(timer.ms()), "add", timer.amount());
    } else {
      context.setTimer(timer.name(), Duration.ofMillis(timer.ms()), "add", timer.amount());
    }
  }

  private static void setReminder(Context context, Timer timer) {
    Duration time = Duration.ofMillis(timer.ms());
    if (timer.periodic()) {
      context.setPeriodicReminder(timer.name(), time, "add", timer.amount());
    } else {
      context.setReminder(timer.name(), time, "add", timer.amount());
    }
  }

  private static ObjectNode event(String name, Context context) {
    return Runner.object().put("event", name).put("type", context.type())
        .put("id_hex", Runner.HEX.formatHex(context.idBytes()));
  }
}
