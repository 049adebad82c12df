import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.shardbus.Client;
import io.shardbus.EntityRef;
import io.shardbus.EntityType;
import io.shardbus.Options;
import io.shardbus.RejectedException;
import io.shardbus.RetryPolicy;
import io.shardbus.ShardbusException;
import io.shardbus.Worker;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.msgpack.jackson.dataformat.MessagePackFactory;
import org.msgpack.jackson.dataformat.TimestampExtensionModule;

/** Turns the JSON commands of the conformance suite (../README.md) into calls of the package. */
final class Runner {
  static final ObjectMapper MSGPACK =
      new ObjectMapper(new MessagePackFactory()).registerModule(TimestampExtensionModule.INSTANCE);
  static final HexFormat HEX = HexFormat.of();

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final PrintStream OUT =
      new PrintStream(new FileOutputStream(FileDescriptor.out), true, UTF_8);

  private final Map<String, Client> clients = new ConcurrentHashMap<>();
  private final Map<String, Worker> workers = new ConcurrentHashMap<>();
  private final Map<String, List<CompletableFuture<Object>>> groups = new ConcurrentHashMap<>();

  public static void main(String[] arguments) throws IOException {
    Runner runner = new Runner();
    ExecutorService threads = Executors.newCachedThreadPool();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      JsonNode command = JSON.readTree(line);
      threads.execute(() -> print(runner.answer(command)));
    }
    System.exit(0);
  }

  static ObjectNode object() {
    return JSON.createObjectNode();
  }

  static void print(JsonNode line) {
    OUT.println(line);
  }

  private ObjectNode answer(JsonNode command) {
    ObjectNode result = object().set("n", command.get("n"));
    try {
      run(command, result);
    } catch (CancellationException e) {
      result.put("error", "cancelled").put("text", e.toString());
    } catch (Exception | Error e) {
      Throwable cause = e instanceof ExecutionException ? e.getCause() : e;
      result.put("error", "runner").put("text", cause.toString());
      if (cause instanceof ShardbusException error) {
        boolean flush = command.get("do").asText().equals("flush");
        result.put("error", flush ? "undelivered" : error.code().wireName())
            .put("code", error.number()).put("may_have_happened", error.code().mayHaveHappened())
            .put("text", error.text());
        error.causeCode().ifPresent(code -> result.put("cause", code));
      }
    }
    return result;
  }

  // The example of lib/docs/entities/testing.md.
  private static void crashAndAdvance(Client client) {
    EntityRef node = client.entity("$node", "");
    node.ask("test_crash", null, Long.class).join();
    node.ask("test_advance", Map.of("ms", 86_400_000), Long.class).join();
  }

  private void run(JsonNode command, ObjectNode result) throws Exception {
    String client = command.path("client").asText();
    String worker = command.path("worker").asText();
    String name = command.path("name").asText();
    switch (command.get("do").asText()) {
      case "connect" ->
          clients.put(client, Client.connect(options(command).timeout(timeout(command))));
      case "close" -> clients.get(client).close();
      case "host" -> workers.put(worker, Worker.start(options(command), types(command)));
      case "stop" -> workers.get(worker).close(deadline(command));
      case "lost" -> result.putPOJO("lost", workers.get(worker).lostStates());
      case "run" -> runUntilSignal(workers.get(worker), command);
      case "crash_and_advance" -> crashAndAdvance(clients.get(client));
      case "flush" -> clients.get(client).flush(timeout(command)).get();
      case "ask", "enqueue" -> result.put("value", packed(ask(command, result)));
      case "begin" -> groups.put(name, begin(command));
      case "cancel" -> result.set("results", JSON.valueToTree(groups.get(name).stream()
          .map(ask -> ask.cancel(true) ? Map.of("error", "cancelled") : Map.of()).toList()));
      case "open" -> Scripted.open(name);
      case "read" -> result.putPOJO("items", Reads.run(command, clients.get(client)));
      case "tell" -> tell(command, result);
      case "load" -> result.put("seconds", load(command));
      case "bare" -> result.put("seconds", Rates.bare(command.get("address").asText(),
          command.get("count").asInt(), command.get("in_flight").asInt(), payload(command)));
      default -> throw new IllegalArgumentException("unknown command " + command.get("do"));
    }
  }

  /** Returns once the signals are caught. The thread ends the process as a main thread would. */
  private static void runUntilSignal(Worker worker, JsonNode command) {
    Thread main = new Thread(() -> {
      try {
        if (command.has("hook")) {
          worker.run();
        } else {
          worker.runUntilSignal(deadline(command));
        }
        System.exit(0);
      } catch (InterruptedException | RuntimeException e) {
        e.printStackTrace();
        System.exit(1);
      }
    });
    main.start();
    while (main.getState() != Thread.State.WAITING) {
      Thread.yield();
    }
  }

  private static Duration deadline(JsonNode command) {
    return Duration.ofMillis(command.path("deadline_ms").asLong(5000));
  }

  private static String packed(Object value) throws IOException {
    return HEX.formatHex(MSGPACK.writeValueAsBytes(value));
  }

  private List<CompletableFuture<Object>> begin(JsonNode command) throws IOException {
    EntityRef entity = entity(command, "");
    String method = command.get("method").asText();
    Object payload = payload(command);
    return IntStream.range(0, command.get("count").asInt())
        .mapToObj(index -> entity.ask(method, payload, Object.class)).toList();
  }

  private Object ask(JsonNode command, ObjectNode result) throws Exception {
    EntityRef entity = entity(command, "");
    String method = command.get("method").asText();
    CompletableFuture<?> reply = command.get("do").asText().equals("enqueue")
        ? entity.enqueue(method, payload(command))
        : entity.ask(method, payload(command), Object.class);
    if (command.has("cancel_after_ms")) {
      CompletableFuture.delayedExecutor(
          command.get("cancel_after_ms").asLong(), TimeUnit.MILLISECONDS)
          .execute(() -> reply.cancel(true));
    }
    if (reply.handle((value, error) -> error).get() instanceof RejectedException rejection) {
      result.put("reason", rejection.reason()).put("details", packed(rejection.details()));
    }
    return reply.get();
  }

  private void tell(JsonNode command, ObjectNode result) throws Exception {
    result.put("accepted", 0);
    EntityRef entity = entity(command, "");
    Object payload = payload(command);
    for (int sent = 1; sent <= command.get("count").asInt(); sent++) {
      entity.tellWait(command.get("method").asText(), payload);
      result.put("accepted", sent);
    }
  }

  private double load(JsonNode command) throws Exception {
    List<EntityRef> entities = IntStream.range(0, command.get("entities").asInt())
        .mapToObj(index -> entity(command, Integer.toString(index))).toList();
    String method = command.get("method").asText();
    Object payload = payload(command);
    return Rates.load(command.get("count").asInt(), command.get("in_flight").asInt(),
        index -> entities.get(index % entities.size()).ask(method, payload, Object.class));
  }

  private EntityRef entity(JsonNode command, String suffix) {
    Client client = clients.get(command.get("client").asText());
    String type = command.get("type").asText();
    EntityRef entity = command.has("id_hex")
        ? client.entity(type, HEX.parseHex(command.get("id_hex").asText()))
        : client.entity(type, command.get("id").asText() + suffix);
    if (command.has("operation")) {
      entity = entity.withOperation(command.get("operation").asText());
    }
    return entity.withTimeout(timeout(command))
        .withRetry(command.path("retry").asBoolean() ? RetryPolicy.DEFAULT : null)
        .withTrace(command.path("traceparent").textValue(), command.path("tracestate").textValue());
  }

  private static EntityType<?>[] types(JsonNode command) {
    if (command.has("model")) {
      return Model.types(command.get("model"));
    }
    if (command.has("orders")) {
      return new EntityType<?>[] {Order.type(command.get("orders").asText())};
    }
    if (command.has("tallies")) {
      return Tally.types(command.get("tallies").asText(), command.path("views").asBoolean());
    }
    if (command.has("scripted")) {
      return Scripted.types(command.get("scripted").asText(), command);
    }
    return command.path("values").asBoolean()
        ? new EntityType<?>[] {Showcase.type(), Account.type()} : Probe.types();
  }

  private static Options options(JsonNode command) {
    Options options = Options.of(JSON.convertValue(command.get("addresses"), String[].class))
        .maxPause(Duration.ofMillis(command.path("max_pause_ms").asLong()))
        .connectTimeout(timeout(command)).name(command.path("name").asText());
    if (command.path("values").asBoolean()) {
      options.portableKeys();
    }
    return command.has("client_key") || command.has("server_key")
        ? options.keys(path(command, "client_key"), path(command, "server_key")) : options;
  }

  private static Path path(JsonNode command, String field) {
    return command.has(field) ? Path.of(command.get(field).asText()) : null;
  }

  private static Duration timeout(JsonNode command) {
    return Duration.ofMillis(command.get("timeout_ms").asLong());
  }

  private static Object payload(JsonNode command) throws IOException {
    return MSGPACK.readValue(HEX.parseHex(command.path("payload").asText("c0")), Object.class);
  }
}
