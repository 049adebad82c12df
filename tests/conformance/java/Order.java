import io.shardbus.EntityType;
import java.time.Instant;
import java.util.List;

/** The indexed type of "Reads" in ../README.md. */
final class Order {
  record Details(String owner, long total, List<String> tags) {}

  record Listing(String owner, long total, List<String> tags, Instant at) {}

  private Details details = new Details("", 0, List.of());

  static EntityType<Order> type(String name) {
    return EntityType.define(name, Order::new).shards(4)
        .state(Details.class, self -> self.details, (self, saved) -> self.details = saved)
        .view(Listing.class, Order::listing).index("owner", "at")
        .action("put", Details.class, (self, context, given) -> self.details = given);
  }

  private Listing listing() {
    return new Listing(
        details.owner(), details.total(), details.tags(), Instant.ofEpochSecond(details.total()));
  }
}
