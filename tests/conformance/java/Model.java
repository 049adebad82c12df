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
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import java.util.stream.StreamSupport;

/** The entity that performs the scripts of model_test.py. */
final class Model {
  record Step(@JsonProperty("do") String action, String name, long amount, String type, String id,
      Step[] steps) {}

  record FirstKeywords(Step[] steps) {}

  record SecondKeywords(Step[] steps, Optional<Long> bonus) {}

  sealed interface FirstKinds {}

  sealed interface SecondKinds {}

  record Changed(String key, long amount) implements FirstKinds, SecondKinds {}

  record Marked(long mark) implements SecondKinds {}

  record View(long total, int count) {}

  record Reply(long total, Map<String, Long> items, String token, Long extra, long revision) {}

  static class State {
    long total;
    Map<String, Long> items = new LinkedHashMap<>();
    String token = "";
  }

  static final class SecondState extends State {
    long extra;
    String salt = "";
  }

  private static final Executor TASKS = Executors.newCachedThreadPool();

  private final JsonNode spec;
  private State state;

  private Model(JsonNode spec) {
    this.spec = spec;
    state = spec.get("release").asInt() == 2 ? new SecondState() : new State();
    state.token = spec.get("random").asBoolean() ? UUID.randomUUID().toString() : "";
    if (state instanceof SecondState second) {
      second.salt = state.token;
    }
  }

  static EntityType<?>[] types(JsonNode specs) {
    return StreamSupport.stream(specs.spliterator(), false).map(Model::type)
        .toArray(EntityType<?>[]::new);
  }

  private static EntityType<Model> type(JsonNode spec) {
    String name = spec.get("type").asText();
    Supplier<Model> factory = () -> new Model(spec);
    EntityType<Model> type = spec.get("define").asBoolean()
        ? EntityType.define(name, factory) : EntityType.of(name, factory).durable();
    declareRelease(type, spec.get("release").asInt());
    type.shards(2).maxConcurrency(spec.get("max_concurrency").asInt())
        .handler("run", Step[].class, Model::run)
        .handler("cancellable", Step[].class, Model::run).cancellable("cancellable")
        .reader("read", Step[].class, Model::run);
    if (spec.get("persistence").asText().equals("events")) {
      Class<?> kinds = spec.get("release").asInt() == 2 ? SecondKinds.class : FirstKinds.class;
      Class<?> events = spec.get("new_event").asBoolean() ? kinds : Changed.class;
      type.events(events, Model::apply).snapshotEvery(spec.get("snapshot_every").asInt());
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

  private static void declareRelease(EntityType<Model> type, int release) {
    if (release == 1) {
      type.state(State.class, self -> self.state, (self, saved) -> self.state = saved)
          .handler("perform", FirstKeywords.class,
              (self, context, keywords) -> self.run(context, keywords.steps()));
      return;
    }
    type.state(SecondState.class, self -> (SecondState) self.state,
            (self, saved) -> self.state = saved)
        .handler("perform", SecondKeywords.class, Model::runWithBonus)
        .handler("added", SecondKeywords.class, Model::runWithBonus);
  }

  private void apply(Object event) {
    if (!(event instanceof Changed changed)) {
      mark(((Marked) event).mark());
      return;
    }
    change(changed.key(), changed.amount());
    if (state instanceof SecondState second
        && (second.extra != 0 || changed.key().equals("added"))) {
      mark(changed.amount());
    }
  }

  private void mark(long amount) {
    SecondState second = (SecondState) state;
    second.extra = (second.extra * 7 + amount) % 1_000_003 + 1;
  }

  private Reply runWithBonus(Context context, SecondKeywords keywords) throws InterruptedException {
    keywords.bonus().ifPresent(amount -> {
      if (spec.get("persistence").asText().equals("state")) {
        mark(amount);
      } else {
        context.emit(
            spec.get("new_event").asBoolean() ? new Marked(amount) : new Changed("added", amount));
      }
    });
    return run(context, keywords.steps());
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
    Long extra = state instanceof SecondState second ? second.extra : null;
    return new Reply(
        state.total, new LinkedHashMap<>(state.items), state.token, extra, context.revision());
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
