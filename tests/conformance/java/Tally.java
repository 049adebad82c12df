import io.shardbus.EntityType;
import java.time.Instant;
import java.util.List;

/** The types of "Reads" in ../README.md. */
final class Tally {
  record Summary(long total, Instant at) {
    static Summary of(long total) {
      return new Summary(total, Instant.ofEpochSecond(total));
    }

    List<Long> item() {
      return List.of(total, at.getEpochSecond());
    }
  }

  private long total;

  static EntityType<?>[] types(String prefix, boolean views) {
    return new EntityType<?>[] {
        type(prefix + "_state", views)
            .state(Long.class, self -> self.total, (self, saved) -> self.total = saved)
            .action("add", long.class, (self, context, amount) -> self.total += amount),
        type(prefix + "_events", views)
            .events(Long.class, (self, amount) -> self.total += amount)
            .action("add", long.class, (self, context, amount) -> context.emit(amount))};
  }

  private static EntityType<Tally> type(String name, boolean views) {
    EntityType<Tally> type = EntityType.of(name, Tally::new).shards(4).durable()
        .action("erase", Void.class, (self, context, none) -> context.erase())
        .reader("view", long.class, (self, context, more) -> Summary.of(self.total + more));
    return views ? type.view(Tally::view) : type;
  }

  /** Has no effect until the type names it. */
  public Summary view() {
    if (total == 13) {
      throw new IllegalStateException("unlucky");
    }
    return total == 0 ? null : Summary.of(total);
  }
}
