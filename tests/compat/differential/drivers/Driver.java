import com.fasterxml.jackson.databind.ObjectMapper;
import io.shardbus.Client;
import io.shardbus.Context;
import io.shardbus.EntityRef;
import io.shardbus.EntityType;
import io.shardbus.ErrorCode;
import io.shardbus.Options;
import io.shardbus.ShardbusException;
import io.shardbus.Worker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.logging.LogManager;

/**
 * Runs a generated program on any version of the Java package; see ../experiment.py.
 * S is a record with one component, and a static method that makes its values.
 */
final class Driver<S> {
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final ObjectMapper JSON = new ObjectMapper();
  private final String style;
  private final Class<S> type;
  private RuntimeException refusal;

  private static final class Holder<S> {
    S state;
  }

  Driver(String style, Class<S> type) {
    this.style = style;
    this.type = type;
  }

  private Object[] values() throws ReflectiveOperationException {
    return (Object[]) type.getDeclaredMethod("values").invoke(null);
  }

  private Holder<S> newEntity() {
    try {
      Holder<S> entity = new Holder<>();
      entity.state = type.cast(type.getDeclaredConstructors()[0].newInstance((Object) null));
      return entity;
    } catch (ReflectiveOperationException error) {
      throw new AssertionError(error);
    }
  }

  private Object show(Object record) throws ReflectiveOperationException {
    return Vocabulary.show(record == null ? null : type.getMethod("value").invoke(record));
  }

  private Object keep(Holder<S> entity, Context context, Object value) throws Exception {
    if (emits()) {
      context.emit(value);
    } else {
      entity.state = type.cast(value);
    }
    return show(entity.state);
  }

  private boolean emits() {
    return List.of("event", "snapshot", "strictEvent").contains(style);
  }

  private EntityType<?> declare(String name) {
    EntityType<Holder<S>> declared = EntityType.of(name, this::newEntity).shards(1);
    if (style.equals("message")) {
      return declared.handler("take", type, (entity, context, value) -> show(value))
          .handler("give", Integer.class, (entity, context, index) -> values()[index]);
    }
    declared.durable().state(type, entity -> entity.state, (entity, saved) -> entity.state = saved)
        .handler("write", Integer.class, (entity, context, i) -> keep(entity, context, values()[i]))
        .handler("rewrite", Object.class, (one, context, none) -> keep(one, context, one.state))
        .reader("read", Object.class, (entity, context, none) -> show(entity.state));
    if (emits()) {
      declared.events(type, (entity, event) -> entity.state = event)
          .snapshotEvery(style.equals("snapshot") ? 1 : 100);
    }
    return style.startsWith("strict") ? declared.strictState() : declared;
  }

  /** The entity to which one version writes one value of one program. */
  private record Case(int program, int index, String writer) {
    boolean step(String name, Callable<Object> action) throws Exception {
      List<?> tree;
      try {
        tree = (List<?>) action.call();
      } catch (RuntimeException error) {
        if (error.getCause() instanceof ShardbusException e && e.code() == ErrorCode.TIMEOUT) {
          throw error;
        }
        tree = List.of("refused", String.valueOf(error.getMessage()));
      }
      System.out.println(JSON.writeValueAsString(List.of(program, index, writer, name, tree)));
      return !tree.get(0).equals("refused");
    }
  }

  private void runCase(Client client, Case at, boolean isOwn) throws Exception {
    EntityRef entity = client.entity("p" + at.program, at.toString());
    Object value = values()[at.index];
    at.step("given", () -> show(value));
    if (refusal != null) {
      at.step("written", () -> List.of("refused", refusal.toString()));
    } else if (style.equals("message")) {
      EntityRef kv = client.entity("kv", at.toString());
      if (isOwn) {
        at.step("payload", () -> entity.ask("take", value, Object.class).join());
        at.step("reply", () -> show(entity.ask("give", at.index, type).join()));
      }
      at.step("forwarded", () -> {
        if (isOwn) {
          kv.ask("set", value, Object.class).join();
        }
        return show(kv.ask("get", null, type).join());
      });
    } else if (!isOwn
        || at.step("written", () -> entity.ask("write", at.index, Object.class).join())) {
      if (isOwn && !entity.passivate().join()) {
        throw new AssertionError(at + " was not active");
      }
      if (at.step("recovered", () -> entity.ask("read", null, Object.class).join())) {
        at.step("rewritten", () -> entity.ask("rewrite", null, Object.class).join());
      }
    }
  }

  static void run(String[] args, Driver<?>... programs) throws Exception {
    LogManager.getLogManager().reset();
    int count = Integer.parseInt(args[1]);
    List<EntityType<?>> types = new ArrayList<>();
    for (int number = 0; number < count; number++) {
      try {
        types.add(programs[number].declare("p" + number));
      } catch (RuntimeException refusal) {
        programs[number].refusal = refusal;
      }
    }
    Options options = Options.of(args[0]).connectTimeout(PATIENCE).timeout(PATIENCE);
    try (Worker worker = Worker.start(options, types.toArray(EntityType<?>[]::new));
        Client client = Client.connect(options)) {
      for (int number = 0; number < count; number++) {
        for (int index = 0; index < programs[number].values().length; index++) {
          for (int writer = 2; writer < args.length; writer++) {
            programs[number].runCase(client, new Case(number, index, args[writer]), writer == 2);
          }
        }
      }
      worker.close(PATIENCE);
    }
  }
}
