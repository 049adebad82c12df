package io.shardbus;

import static io.shardbus.Cases.equal;
import static io.shardbus.Cases.refused;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonIgnoreType;
import java.math.BigDecimal;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/** A write comes back equal, or is refused with the place of the loss. */
final class WriteCases {
  static class User {
    private String name = "";
    @JsonIgnore String secret;
    transient int cache;
    User friend;

    void setName(String name) {
      this.name = name.strip();
    }
  }

  static final class Admin extends User {}

  record Index(Map<String, Integer> map) {}

  private static EntityType<AtomicReference<User>> strictUsers() {
    return Store.type(User.class, null).strictState();
  }

  @JsonIgnoreType
  static final class Connection {}

  @JsonIgnoreProperties("byName")
  static final class Caches {
    int kept = 1;
    @JsonIgnore Map<String, Integer> byField;
    int byName;
    int byGetter;
    Connection byType;
    @JsonIgnoreProperties("friend") User owner = new User();

    @JsonIgnore
    int getByGetter() {
      return byGetter;
    }
  }

  public static void ignoredFieldsAreDroppedWithOneWarningEach() {
    Caches caches = new Caches();
    caches.byField = Map.of("a", 1);
    caches.kept = caches.byName = caches.byGetter = 2;
    caches.byType = new Connection();
    caches.owner.friend = new User();
    Store<Caches> store = Store.of(Caches.class);
    try (Logged log = new Logged()) {
      store.commit(caches);
      Caches copy = store.recover(store.commit(caches));
      equal(List.of(2, 0), List.of(copy.kept, copy.byName));
      List.of("byField", "byName", "byGetter", "byType", "friend")
          .forEach(field -> log.expect(1, "." + field));
    }
  }

  public static void untypedValueComesBackInItsPlainFormUnlessTheTypeIsStrict() {
    record Point(int x) {}

    record Notes(List<Object> all) {}

    Notes notes = new Notes(List.of(new Point(1), new BigDecimal("1.50"), (short) 2));
    try (Logged log = new Logged()) {
      equal(List.of(Map.of("x", 1), "1.50", 2), Store.roundTrip(notes).all());
      log.expect(1, "Notes.all");
    }
    refused("state.all[0]",
        () -> Store.of(Store.type(Notes.class, null).strictState()).commit(notes));
    Store<Notes> events = Store.of(
        Store.type(Notes.class, null).durable().events(Notes.class, AtomicReference::set));
    Map.of(new int[] {3}, List.of(3), Set.of(4), List.of(4), Thread.State.NEW, "NEW")
        .forEach((value, plain) -> {
          Notes other = new Notes(List.of(value));
          refused("state.all[", () -> Store.roundTrip(other));
          equal(List.of(plain), events.recover(null, events.emit(other)).all());
        });
  }

  public static void subclassThatOnlyInitialisesIsStoredAsItsBase() {
    User user = new User();
    user.friend = new User() {
      {
        setName("ann");
      }
    };
    equal("ann", Store.roundTrip(user).friend.name);
  }

  public static void eventMayCarryContainerWithComparator() {
    Map<String, Integer> ranks = new TreeMap<>(Comparator.reverseOrder());
    ranks.putAll(Map.of("a", 1, "b", 2));
    Store<Index> store = Store.of(
        Store.type(Index.class, null).durable().events(Index.class, AtomicReference::set));
    equal("{b=2, a=1}", store.recover(null, store.emit(new Index(ranks))).map().toString());
  }

  public static void strictTypeRefusesHiddenFieldInEveryKindOfWrite() {
    User user = new User();
    user.secret = "x";
    refused("state.secret", () -> Store.of(strictUsers().durable()).commit(user));
    refused("state.secret", () -> Store.of(strictUsers()).commit(user));
    Store<User> events = Store.of(strictUsers().durable().snapshotEvery(1)
        .events(User.class, (self, event) -> self.set(user)));
    refused("event.secret", () -> events.emit(user));
    refused("state.secret", () -> events.emit(new User()));
  }

  public static void hiddenChangeIsRefusedAlthoughTheBytesAreTheSame() {
    Store<User> store = Store.of(strictUsers().durable());
    AtomicReference<User> entity = new AtomicReference<>();
    Journal<?> journal = store.load(entity, store.commit(new User()), List.of());
    entity.get().secret = "x";
    refused("state.secret", () -> {
      journal.commit(new Changes());
      return null;
    });
  }

  public static void transientFieldIsDroppedUnlessTheTypeIsStrict() {
    User user = new User();
    user.cache = 1;
    equal(0, Store.roundTrip(user).cache);
    refused("state.cache", () -> Store.of(Store.type(User.class, null).strictState()).commit(user));
  }

  public static void settersSubclassesAndCyclesAreRefused() {
    User user = new User();
    user.friend = new Admin();
    refused("state.friend is a", () -> Store.roundTrip(user));
    user.friend = new User();
    user.friend.name = " padded";
    refused("state.friend.name", () -> Store.roundTrip(user));
    user.friend.friend = user;
    refused("friend.friend: the value has a cycle", () -> Store.roundTrip(user));
  }

  public static void behaviourBehindDeclaredMapIsRefused() {
    for (Map<String, Integer> map : List.<Map<String, Integer>>of(new TreeMap<>(),
        Collections.synchronizedMap(new TreeMap<>(String.CASE_INSENSITIVE_ORDER)),
        new LinkedHashMap<>(4, 1, true), new IdentityHashMap<>())) {
      refused("state.map is a", () -> Store.roundTrip(new Index(map)));
    }
  }

  static final class Sorted {
    final Map<String, Integer> map = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    Set<User> users = new TreeSet<>(Comparator.comparing(user -> user.name));
    Queue<Integer> queue = new PriorityQueue<>(Comparator.reverseOrder());
  }

  public static void fieldKeepsTheComparatorOfItsInitialValue() {
    Sorted sorted = new Sorted();
    sorted.map.put("a", 1);
    sorted.users.add(new User());
    sorted.queue.addAll(List.of(1, 3, 2));
    Sorted copy = Store.roundTrip(sorted);
    equal(List.of(1, true, 3),
        List.of(copy.map.getOrDefault("A", 0), copy.users.contains(new User()), copy.queue.peek()));
  }

  public static void loadMayRebuildContainers() {
    AtomicInteger loads = new AtomicInteger();
    Store<Index> store = Store.of(Store.type(Index.class, null).durable()
        .state(Index.class, AtomicReference::get, (self, saved) -> {
          loads.incrementAndGet();
          self.set(new Index(new TreeMap<>(saved.map())));
        }));
    store.commit(new Index(new TreeMap<>()));
    store.commit(new Index(new TreeMap<>(Map.of("a", 1))));
    equal(1, loads.get());
    refused("state.map", () -> store.commit(new Index(new TreeMap<>(Comparator.reverseOrder()))));
  }

  public static void setsOfObjectsWithoutEqualsAreMatched() {
    record Team(Set<User> users, HashMap<User, Integer> ranks) {}

    Team team = new Team(new HashSet<>(), new HashMap<>());
    for (int i = 0; i < 20; i++) {
      User user = new User();
      user.name = "user " + i;
      team.users().add(user);
      team.ranks().put(user, i);
    }
    Store.roundTrip(team).ranks().forEach((user, rank) -> equal("user " + rank, user.name));
  }

  public static void nestedSetsAreSortedOnlyOnce() {
    record Tree(Set<Tree> children) {}

    Tree tree = new Tree(null);
    for (int i = 0; i < 50; i++) {
      tree = new Tree(Set.of(tree, new Tree(Set.of())));
    }
    equal(tree, Store.roundTrip(tree));
  }

  abstract static sealed class Shape {}

  static final class Circle extends Shape {}

  public static void sealedClassIsVariant() {
    Store<Shape> store = Store.of(Shape.class);
    equal(Circle.class, store.recover(store.commit(new Circle())).getClass());
  }
}
