import io.shardbus.Client;
import io.shardbus.Context;
import io.shardbus.EntityRef;
import io.shardbus.EntityType;
import io.shardbus.ErrorCode;
import io.shardbus.Options;
import io.shardbus.RefusalException;
import io.shardbus.RetryPolicy;
import io.shardbus.ShardbusException;
import io.shardbus.StopReason;
import io.shardbus.Worker;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.CompletionException;

/**
 * A program written against the Java package of shardbus 0.2.0. Frozen: see ../README.md.
 * It takes an address, a client key, a server key and the path of errors.txt.
 */
public class Program {
  record Amount(long value) {}

  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static volatile StopReason stopped;
  private long total;

  private Amount add(Context context, Amount amount) {
    context.emit(amount);
    if (total < 0) {
      throw new RefusalException(ErrorCode.INVALID_ARGUMENT, "insufficient funds");
    }
    return new Amount(total);
  }

  private void later(Context context, Amount amount) {
    context.setPeriodicReminder("cancelled", Duration.ofMillis(1), "add", amount);
    context.cancelReminder("cancelled");
    context.setReminder("stored", Duration.ofMillis(1), "add", amount);
    context.setTimer("not stored", Duration.ofMillis(1), "add", amount);
    context.entity(context.type(), "bob").tell("add", new Amount(1));
  }

  private static EntityType<Program> accounts() {
    return EntityType.of("java-account", Program::new).durable().shards(4).snapshotEvery(2)
        .state(Long.class, account -> account.total, (account, saved) -> account.total = saved)
        .events(Amount.class, (account, amount) -> account.total += amount.value())
        .handler("add", Amount.class, Program::add)
        .action("later", Amount.class, Program::later)
        .action("close", Amount.class, (account, context, nothing) -> context.erase())
        .reader("get", Amount.class, (account, context, nothing) -> new Amount(account.total))
        .reader("about", Amount.class, (account, context, nothing) ->
            context.revision() + " " + context.trace().orElseThrow().tracestate())
        .onDeactivate((account, context, reason) -> stopped = reason);
  }

  private static void expect(boolean holds) {
    if (!holds) {
      throw new AssertionError("this held in shardbus 0.2.0 and no longer does");
    }
  }

  /** Returns the reply, or the negated number of the error. */
  private static long ask(EntityRef entity, String method, long amount) {
    try {
      return entity.ask(method, new Amount(amount), Amount.class).join().value();
    } catch (CompletionException error) {
      return -((ShardbusException) error.getCause()).code().number();
    }
  }

  private static void checkErrors(Path table) throws Exception {
    for (String line : Files.readAllLines(table)) {
      ErrorCode code = ErrorCode.valueOf(line.split(" ")[1].toUpperCase(Locale.ROOT));
      expect(line.equalsIgnoreCase(String.join(" ", "" + code.number(), code.wireName(),
          code.retry().name(), "" + code.mayHaveHappened())));
    }
  }

  private static void call(Client client) throws InterruptedException {
    EntityRef ann = client.entity("java-account", "ann").withRetry(RetryPolicy.DEFAULT);
    EntityRef once = ann.withOperation("first");
    expect(ask(once, "add", 5) == 5 && ask(once, "add", 5) == 5 && ask(once, "add", 6) == -38);
    expect(ask(ann, "add", -100) == -26);
    ann.tellWait("later", new Amount(10));
    client.flush(PATIENCE).join();
    long began = System.nanoTime();
    while (ask(ann, "get", 0) != 25 || ask(client.entity("java-account", "bob"), "get", 0) != 1) {
      expect(System.nanoTime() - began < PATIENCE.toNanos());
      Thread.sleep(5);
    }
    expect(ann.passivate().join() && ann.activate().join() && stopped == StopReason.REQUESTED);
    var traced = ann.withTrace("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00", "a=b");
    expect(traced.ask("about", null, String.class).join().equals("3 a=b"));
    expect(ask(ann, "get", 0) == 25);
    ann.ask("close", null, Object.class).join();
    expect(ask(ann, "get", 0) == 0);
  }

  public static void main(String[] args) throws Exception {
    checkErrors(Path.of(args[3]));
    Options options = Options.of(args[0]).keys(Path.of(args[1]), Path.of(args[2]))
        .connectTimeout(PATIENCE).timeout(PATIENCE);
    try (Worker worker = Worker.start(options, accounts());
        Client client = Client.connect(options)) {
      call(client);
      worker.flush(PATIENCE).join();
    }
  }
}
