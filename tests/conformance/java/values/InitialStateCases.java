package io.shardbus;

import static io.shardbus.Cases.contains;
import static io.shardbus.Cases.equal;

import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** What a constructor makes of the state belongs to one entity, and survives a recovery. */
final class InitialStateCases {
  record Basket(List<String> items, UUID id) {}

  record Shelf(List<String> items) {}

  static final class Cart {
    Basket state;
    final List<String> items;
    final Shelf shelf;
    Consumer<String> adder;

    Cart(List<String> initial) {
      state = new Basket(initial, UUID.randomUUID());
      items = state.items();
      shelf = new Shelf(items);
    }
  }

  private static EntityType<Cart> carts(String name, Supplier<Cart> factory) {
    return EntityType.of(name, factory)
        .state(Basket.class, self -> self.state, (self, saved) -> self.state = saved)
        .action("add", String.class, (self, context, item) -> self.items.add(item))
        .action("shelve", String.class, (self, context, item) -> self.shelf.items().add(item))
        .reader("id", Void.class, (self, context, none) -> self.state.id())
        .reader("get", Void.class, (self, context, none) -> self.state.items());
  }

  public static void aliasesFromTheConstructorFollowTheLoadedState() throws Exception {
    try (Hosted host = new Hosted(name -> carts(name, () -> new Cart(new ArrayList<>())))) {
      host.ask("add", "a");
      host.recovered();
      host.ask("add", "b");
      host.ask("shelve", "c");
      equal("[a, b, c]", host.recovered());
    }
  }

  public static void aliasInLambdaIsRefusedByName() throws Exception {
    try (Hosted host = new Hosted(name -> carts(name, () -> {
      Cart cart = new Cart(new ArrayList<>());
      cart.adder = cart.items::add;
      return cart;
    }))) {
      host.ask("add", "a");
      contains("Cart.adder", host.recovered());
    }
  }

  public static void sharedInitialStateIsCopied() throws Exception {
    List<String> shared = new ArrayList<>(List.of("gift"));
    try (Hosted host = new Hosted(name -> carts(name, () -> new Cart(shared)))) {
      for (String id : List.of("a", "b", "c")) {
        host.start(id, "add", id).join();
        equal("[gift, " + id + "]", host.start(id, "get", null).join());
      }
      equal(false, host.ask("id", null).equals(host.start("b", "id", null).join()));
      equal("[gift, a]", host.recovered());
    }
  }

  public static void sharedDefaultsAreNotTakenForAnAlias() throws Exception {
    List<String> defaults = new ArrayList<>(List.of("gift"));
    try (Hosted host = new Hosted(name -> carts(name, () -> new Cart(defaults))
        .action("empty", Void.class,
            (self, context, none) -> self.state = new Basket(List.of(), null))
        .reader("defaults", Void.class, (self, context, none) -> self.shelf.items()))) {
      host.ask("empty", null);
      equal(List.of("[]", "[gift]"), List.of(host.recovered(), host.ask("defaults", null)));
    }
  }

  public static void randomInitialStateOfEventsEntityIsRecovered() throws Exception {
    for (int every : List.of(100, 0)) {
      try (Hosted host = new Hosted(name -> carts(name, () -> new Cart(new ArrayList<>()))
          .events(String.class, (self, item) -> self.items.add(item)).snapshotEvery(every)
          .action("emit", String.class, (self, context, item) -> context.emit(item)))) {
        host.ask("emit", "a");
        host.ask("emit", "b");
        String id = host.ask("id", null);
        equal(List.of("[a, b]", id), List.of(host.recovered(), host.ask("id", null)));
      }
    }
  }

  private static <S> boolean firstEventHasSnapshot(Class<S> type, S initial, int every) {
    Journal<?> journal = Store.of(Store.type(type, initial).durable().snapshotEvery(every)
        .events(Long.class, (self, event) -> {}))
        .load(new AtomicReference<>(initial), null, List.of());
    Changes changes = new Changes();
    journal.emit(1L, changes);
    journal.commit(changes);
    return changes.state != null;
  }

  public static void firstSnapshotIsTakenOnlyWhereItMayBeNeededAndCanBeSaved() {
    equal(false, firstEventHasSnapshot(Shelf.class, new Shelf(List.of()), 100));
    equal(true, firstEventHasSnapshot(Long.class, 5L, 100));
    equal(false, firstEventHasSnapshot(Long.class, 5L, 0));
    equal(true, firstEventHasSnapshot(LocalDate.class, LocalDate.now(), 0));
    equal(false, firstEventHasSnapshot(Comparable.class, 5L, 100));
  }

  record Settings(Map<String, String> values) {}

  static final class Profile {
    final Map<String, String> defaults = new HashMap<>(Map.of("theme", "light"));
    final Settings initial = new Settings(defaults);
    Settings state = initial;

    void choose(Context context, String theme) {
      Map<String, String> values = new HashMap<>(defaults);
      values.put("theme", theme);
      state = new Settings(values);
    }
  }

  public static void defaultsThatTheConstructorKeepsSurviveRecovery() throws Exception {
    try (Hosted host = new Hosted(name -> EntityType.of(name, Profile::new)
        .state(Settings.class, self -> self.state, (self, saved) -> self.state = saved)
        .action("choose", String.class, Profile::choose)
        .action("reset", Void.class, (self, context, none) -> self.state = self.initial)
        .reader("get", Void.class, (self, context, none) ->
            self.defaults.get("theme") + " " + self.state.values().get("theme")))) {
      host.ask("choose", "dark");
      equal("light dark", host.recovered());
      host.ask("reset", null);
      equal("light light", host.recovered());
    }
  }

  private static void renew(Cart self, Context context, Void none) {
    self.state = new Basket(self.state.items(), UUID.randomUUID());
  }

  public static void aliasFollowsAlthoughHandlersReplaceTheRecordAroundIt() throws Exception {
    try (Hosted host = new Hosted(name -> carts(name, () -> new Cart(new ArrayList<>()))
        .action("renew", Void.class, InitialStateCases::renew))) {
      host.ask("add", "a");
      host.recovered();
      host.ask("add", "b");
      equal("[a, b]", host.recovered());
    }
  }

  public static void writeToWhatLookedLikeDefaultsIsNeverLost() throws Exception {
    try (Hosted host = new Hosted(name -> EntityType.of(name, () -> new Cart(new ArrayList<>()))
        .state(Basket.class, self -> self.state, (self, saved) -> self.state = saved)
        .action("renew", Void.class, InitialStateCases::renew)
        .action("add", String.class,
            (self, context, item) -> List.of(self.items).forEach(each -> each.add(item)))
        .reader("get", Void.class, (self, context, none) -> self.state.items()))) {
      host.ask("add", "a");
      host.recovered();
      contains("Cart.items", host.ask("add", "b"));
      host.ask("add", "c");
      equal("[a, c]", host.recovered());
    }
  }
}
