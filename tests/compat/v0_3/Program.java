import io.shardbus.Client;
import io.shardbus.Context;
import io.shardbus.EntityRef;
import io.shardbus.EntityType;
import io.shardbus.Options;
import io.shardbus.Redelivery;
import io.shardbus.RejectedException;
import io.shardbus.ViewQuery;
import io.shardbus.Watch;
import io.shardbus.Worker;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A program written against the Java package of shardbus 0.3.0. Frozen: see ../README.md.
 * It takes the address of a testing node.
 */
public class Program {
  record Show(Map<Integer, Instant> seats, Optional<String> givenUp) {}

  record Summary(int sold) {}

  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final List<String> ATTEMPTS = new CopyOnWriteArrayList<>();
  private Show show = new Show(new HashMap<>(), Optional.empty());

  private Instant sell(Context context, Integer seat) {
    if (show.seats().putIfAbsent(seat, context.now()) != null) {
      throw new RejectedException("seat_taken", seat);
    }
    context.entity("show", "bank").tell("charge", 5);
    return show.seats().get(seat);
  }

  private void charge(Context context, Integer amount) {
    ATTEMPTS.add(context.caller().orElseThrow().id() + " " + context.messageId());
    throw new IllegalStateException("the bank is closed");
  }

  private static EntityType<Program> shows() {
    return EntityType.of("show", Program::new).durable().shards(2).strictState()
        .state(Show.class, one -> one.show, (one, saved) -> one.show = saved)
        .view(one -> new Summary(one.show.seats().size()))
        .handler("sell", Integer.class, Program::sell)
        .action("charge", Integer.class, Program::charge)
        .reader("get", Object.class, (one, context, nothing) -> one.show)
        .maxConcurrency(8).coalesce("get").cancellable("sell")
        .redelivery("charge", Redelivery.DEFAULT.withMaxAttempts(2))
        .onDeadLetter((one, context, letter) ->
            one.show = new Show(one.show.seats(), Optional.of(letter.method())));
  }

  private static void expect(boolean holds) {
    if (!holds) {
      throw new AssertionError("this held in shardbus 0.3.0 and no longer does");
    }
  }

  private static void call(Client client) {
    EntityRef rock = client.entity("show", "rock");
    Map<Integer, Instant> seats;
    try (Watch<Show> watch = rock.watch("get", null, Show.class)) {
      expect(watch.iterator().next().seats().isEmpty());
      seats = Map.of(7, rock.ask("sell", 7, Instant.class).join());
      expect(watch.next().join().seats().equals(seats));
    }
    Throwable error = rock.ask("sell", 7, Instant.class)
        .thenApply(reply -> new Throwable()).exceptionally(Throwable::getCause).join();
    expect(error instanceof RejectedException rejected && rejected.number() == 44
        && rejected.reason().equals("seat_taken") && rejected.details(Integer.class) == 7);
    client.entity("$node", "").ask("test_advance", Map.of("ms", 60_000), Long.class).join();
    client.entity("$node", "").ask("test_crash", null, Long.class).join();
    expect(rock.ask("get", null, Show.class).join().equals(new Show(seats, Optional.of("charge"))));
    expect(ATTEMPTS.size() == 2 && ATTEMPTS.get(0).equals(ATTEMPTS.get(1)));
    expect(ATTEMPTS.get(0).startsWith("rock "));
    expect(client.query(ViewQuery.of("show").where("sold", ">=", 1).orderBy("sold"), Summary.class)
        .map(row -> row.id() + row.view().sold()).toList().equals(List.of("rock1")));
  }

  public static void main(String[] args) throws Exception {
    Options options = Options.of(args[0]).connectTimeout(PATIENCE).timeout(PATIENCE)
        .portableKeys().maxPause(PATIENCE);
    try (Worker worker = Worker.start(options, shows()); Client client = Client.connect(options)) {
      call(client);
      worker.close(PATIENCE);
      expect(worker.lostStates().isEmpty());
    }
  }
}
