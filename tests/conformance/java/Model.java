import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JsonNode;
import io.shardbus.Context;
import io.shardbus.EntityType;
import io.shardbus.ErrorCode;
import io.shardbus.RefusalException;
import io.shardbus.RejectedException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.stream.StreamSupport;

/** The entity that performs the scripts of model_test.py. */
final class Model {
  record Step(@JsonProperty("do") String action, String name, long amount, String type, String id,
      Step[] steps) {}

  record Changed(String key, long amount) {}

  record View(long total, int count) {}

  record Reply(long total, Map<String, Long> items, String token, long revision) {}

  static final class State {
    long total;
    Map<String, Long> items = new LinkedHashMap<>();
    String token = "";
  }

  private static final Executor TASKS = Executors.newCachedThreadPool();

  private State state = new State();

  private Model(boolean random) {
    state.token = random ? UUID.randomUUID().toString() : "";
  }

  static EntityType<?>[] types(JsonNode specs) {
    return StreamSupport.stream(specs.spliterator(), false).map(Model::type)
        .toArray(EntityType<?>[]::new);
  }

  private static EntityType<Model> type(JsonNode spec) {
    EntityType<Model> type = EntityType
        .of(spec.get("type").asText(), () -> new Model(spec.get("random").asBoolean()))
        .durable().shards(2).maxConcurrency(spec.get("max_concurrency").asInt())
        .state(State.class, self -> self.state, (self, saved) -> self.state = saved)
        .handler("run", Step[].class, Model::run)
        .handler("cancellable", Step[].class, Model::run).cancellable("cancellable")
        .reader("read", Step[].class, Model::run);
    if (spec.get("persistence").asText().equals("events")) {
      type.events(Changed.class, (self, event) -> self.change(event.key(), event.amount()))
          .snapshotEvery(spec.get("snapshot_every").asInt());
    }
    if (spec.get("view").asBoolean()) {
      type.view(self -> new View(self.state.total, self.state.items.size()));
    }
    if (spec.hasNonNull("on_activate")) {
      Step[] steps = Runner.MSGPACK.convertValue(spec.get("on_activate"), Step[].class);
      type.onActivate((self, context) -> self.performAll(context, steps));
    }
    if (spec.hasNonNull("on_deactivate")) {
      Step[] steps = Runner.MSGPACK.convertValue(spec.get("on_deactivate"), Step[].class);
      type.onDeactivate((self, context, reason) -> self.performAll(context, steps));
    }
    return spec.get("coalesce").asBoolean() ? type.coalesce("read") : type;
  }

  private void change(String key, long amount) {
    state.total = Math.floorMod(state.total * 31 + amount, 1_000_003);
    if (amount == 0) {
      state.items.remove(key);
    } else {
      state.items.put(key, amount);
    }
  }

  private Reply run(Context context, Step[] steps) throws InterruptedException {
    performAll(context, steps);
    return new Reply(
        state.total, new LinkedHashMap<>(state.items), state.token, context.revision());
  }

  private void performAll(Context context, Step[] steps) throws InterruptedException {
    for (Step step : steps) {
      perform(context, step);
    }
  }

  private void perform(Context context, Step step) throws InterruptedException {
    Duration delay = Duration.ofMillis(step.amount());
    switch (step.action()) {
      case "change" -> change(step.name(), step.amount());
      case "emit" -> context.emit(new Changed(step.name(), step.amount()));
      case "tell" -> context.entity(step.type(), step.id()).tell("run", step.steps());
      case "reminder" -> context.setReminder(step.name(), delay, "run", step.steps());
      case "timer" -> context.setTimer(step.name(), delay, "run", step.steps());
      case "cancel_reminder" -> context.cancelReminder(step.name());
      case "unless" -> {
        if (!state.items.containsKey(step.name())) {
          performAll(context, step.steps());
        }
      }
      case "erase" -> context.erase();
      case "passivate" -> context.passivate();
      case "wait" -> {
        context.onCancel(() -> Scripted.announce("signalled", step.name()));
        Scripted.announce("waiting", step.name());
        Scripted.gate(step.name()).await();
      }
      case "reject" -> throw new RejectedException(step.name(), null);
      case "refuse" -> throw new RefusalException(ErrorCode.INVALID_ARGUMENT, "refused on purpose");
      case "throw" -> throw new IllegalStateException("failed on purpose");
      case "task" -> CompletableFuture.runAsync(() -> work(context, step), TASKS);
      default -> throw new IllegalArgumentException("unknown step " + step.action());
    }
  }

  private void work(Context context, Step task) {
    try {
      Scripted.gate(task.name()).await();
      for (Step step : task.steps()) {
        try {
          perform(context, step);
        } catch (RuntimeException refused) {
          // The model predicts which steps of a task have an effect.
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      Scripted.announce("task_ended", task.name());
    }
  }
}
