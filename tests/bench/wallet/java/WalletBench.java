import io.shardbus.Client;
import io.shardbus.Context;
import io.shardbus.EntityRef;
import io.shardbus.EntityType;
import io.shardbus.Worker;
import java.io.IOException;
import java.net.URI;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;

/** The wallet with shardbus and with JDBC. ../run.py describes the arguments and the input. */
public final class WalletBench {
  private static final int WALLETS = 1002;
  private static final Map<Integer, String> OTHER_TYPES = Map.of(1000, "viewed", 1001, "distant");
  private static final int CONNECTIONS = 32;
  private static final String UPDATE =
      "UPDATE wallets SET total = total + ? WHERE id = ? RETURNING total";

  /** Completes with the new total. */
  private interface Adder {
    CompletableFuture<Long> add(int writer, int wallet, long amount);
  }

  record Balance(long total) {}

  private record Load(int first, int count, long end) {}

  private static final class Wallet {
    Balance balance = new Balance(0);

    long add(Context context, long amount) {
      balance = new Balance(balance.total() + amount);
      return balance.total();
    }
  }

  private final Adder adder;
  private final AtomicLongArray totals = new AtomicLongArray(WALLETS);
  private final AtomicLong writes = new AtomicLong();

  private WalletBench(Adder adder) {
    this.adder = adder;
  }

  private static EntityType<Wallet> define(String name) {
    return EntityType.of(name, Wallet::new).durable()
        .state(Balance.class, wallet -> wallet.balance, (wallet, saved) -> wallet.balance = saved)
        .handler("add", Long.class, Wallet::add)
        .reader("balance", Void.class, (wallet, context, nothing) -> wallet.balance.total());
  }

  private static void host(String address, String proxy) throws InterruptedException, IOException {
    Worker.start(address, define("wallet"), define("viewed").view(wallet -> wallet.balance));
    Worker.start(proxy, define("distant"));
    System.out.println("ready");
    System.in.readAllBytes();
  }

  private static Adder throughBroker(String address) throws InterruptedException {
    Client client = Client.connect(address);
    EntityRef[] refs = new EntityRef[WALLETS];
    Arrays.setAll(refs, wallet ->
        client.entity(OTHER_TYPES.getOrDefault(wallet, "wallet"), String.valueOf(wallet))
            .withTimeout(Duration.ofMinutes(1)));
    return (writer, wallet, amount) -> refs[wallet].ask("add", amount, Long.class);
  }

  private static Adder throughDriver(URI url) throws SQLException {
    String[] account = url.getUserInfo().split(":");
    String address = "jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath();
    PreparedStatement[] updates = new PreparedStatement[CONNECTIONS];
    for (int writer = 0; writer < CONNECTIONS; writer++) {
      updates[writer] =
          DriverManager.getConnection(address, account[0], account[1]).prepareStatement(UPDATE);
    }
    return (writer, wallet, amount) -> {
      try {
        updates[writer].setLong(1, amount);
        updates[writer].setInt(2, wallet);
        try (ResultSet rows = updates[writer].executeQuery()) {
          rows.next();
          return CompletableFuture.completedFuture(rows.getLong(1));
        }
      } catch (SQLException e) {
        return CompletableFuture.failedFuture(e);
      }
    };
  }

  /** JDBC blocks, and so stays in this loop. An ask continues from its future's callback. */
  private void write(int writer, Load load, CompletableFuture<Void> done) {
    long end = load.end();
    CompletableFuture<Long> total;
    do {
      int wallet = load.first() + (int) (writes.getAndIncrement() % load.count());
      totals.incrementAndGet(wallet); // a write that is not acknowledged fails the run
      total = adder.add(writer, wallet, 1);
    } while (total.isDone() && !total.isCompletedExceptionally() && System.nanoTime() < end);
    total.whenComplete((value, error) -> {
      if (error != null) {
        done.completeExceptionally(error);
      } else if (System.nanoTime() < end) {
        write(writer, load, done);
      } else {
        done.complete(null);
      }
    });
  }

  private void round(int writers, int first, int count, double seconds) {
    long start = System.nanoTime();
    Load load = new Load(first, count, start + (long) (seconds * 1e9));
    CompletableFuture<?>[] all = new CompletableFuture<?>[writers];
    Arrays.setAll(all, writer -> {
      CompletableFuture<Void> done = new CompletableFuture<>();
      new Thread(() -> write(writer, load, done)).start();
      return done;
    });
    CompletableFuture.allOf(all).join();
    System.out.println(writes.getAndSet(0) + " " + (System.nanoTime() - start) / 1e9);
  }

  private void measure() {
    System.out.println("ready");
    Scanner input = new Scanner(System.in);
    while (input.hasNext()) {
      round(input.nextInt(), input.nextInt(), input.nextInt(), Double.parseDouble(input.next()));
    }
    for (int wallet = 0; wallet < WALLETS; wallet++) {
      long total = adder.add(0, wallet, 0).join();
      if (total != totals.get(wallet)) {
        throw new IllegalStateException(
            "wallet " + wallet + " has " + total + " after " + totals.get(wallet) + " writes");
      }
    }
  }

  /** Takes a role and an address. */
  public static void main(String[] args) throws Exception {
    switch (args[0]) {
      case "worker" -> host(args[1], args[2]);
      case "sql" -> new WalletBench(throughDriver(URI.create(args[1]))).measure();
      default -> new WalletBench(throughBroker(args[1])).measure();
    }
    System.exit(0);
  }
}
