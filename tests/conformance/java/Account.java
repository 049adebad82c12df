import io.shardbus.Context;
import io.shardbus.EntityType;

/** The suite's entity with two kinds of event that have the same fields. */
final class Account {
  sealed interface Event {}

  record Deposited(long amount) implements Event {}

  record Withdrawn(long amount) implements Event {}

  private long balance;

  static EntityType<Account> type() {
    return EntityType.of("account", Account::new).shards(16).durable().snapshotEvery(0)
        .events(Event.class, Account::apply)
        .handler("deposit", long.class, (self, context, n) -> self.emit(context, new Deposited(n)))
        .handler("withdraw", long.class, (self, context, n) -> self.emit(context, new Withdrawn(n)))
        .reader("get", Void.class, (self, context, none) -> self.balance);
  }

  private long emit(Context context, Event event) {
    context.emit(event);
    return balance;
  }

  private void apply(Event event) {
    balance += event instanceof Deposited in ? in.amount() : -((Withdrawn) event).amount();
  }
}
