package shop;

import io.shardbus.Client;
import io.shardbus.Context;
import io.shardbus.EntityType;
import io.shardbus.ShardbusException;
import io.shardbus.Worker;
import java.time.Instant;
import java.util.concurrent.CompletionException;

/** Stores a state, and prints the reply or the package's error. Any other error ends it. */
public class Shop {
  static final class Sales {
    private int count;
    private Instant last;
  }

  private Sales sales = new Sales();

  private String sell(Context context, Instant time) {
    sales.last = time;
    return "sold " + ++sales.count;
  }

  /** Takes the address of a node. */
  public static void main(String[] args) throws InterruptedException {
    try {
      Worker worker = Worker.start(args[0], EntityType.of("shop", Shop::new).durable()
          .state(Sales.class, shop -> shop.sales, (shop, saved) -> shop.sales = saved)
          .handler("sell", Instant.class, Shop::sell));
      try (worker; Client client = Client.connect(args[0])) {
        System.out.println(
            client.entity("shop", "a").ask("sell", Instant.EPOCH, String.class).join());
      }
    } catch (CompletionException e) {
      System.out.println(((ShardbusException) e.getCause()).text());
    } catch (ShardbusException e) {
      System.out.println(e.code().name() + " " + e.text());
    }
  }
}
