import io.shardbus.Client;
import io.shardbus.Context;
import io.shardbus.EntityType;
import io.shardbus.RetryPolicy;
import io.shardbus.Worker;

/** Hosts a durable entity and calls it. */
public class Wallet {
  record Deposit(long amount) {}

  record Balance(long total) {}

  private Balance balance = new Balance(0);

  private Balance deposit(Context context, Deposit deposit) {
    balance = new Balance(balance.total() + deposit.amount());
    return balance; // sent once the new state is committed
  }

  /** Takes the address of a node. */
  public static void main(String[] args) throws InterruptedException {
    var wallets = EntityType.define("wallet", Wallet::new)
        .state(Balance.class, wallet -> wallet.balance, (wallet, saved) -> wallet.balance = saved)
        .handler("deposit", Deposit.class, Balance.class, Wallet::deposit);
    Worker worker = Worker.start(args[0], wallets);
    try (worker; Client client = Client.connect(args[0])) {
      var ann = client.entity("wallet", "ann").withRetry(RetryPolicy.DEFAULT);
      System.out.println(ann.ask("deposit", new Deposit(5), Balance.class).join());
    }
  }
}
