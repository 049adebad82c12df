package io.shardbus;

import com.fasterxml.jackson.databind.JsonNode;
import io.shardbus.CodeScan.Callback;
import java.lang.invoke.MethodType;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Describes a type of entity for a {@link Worker}. Not thread-safe, and fixed once a worker has
 * started with it. A bad value throws INVALID_ARGUMENT.
 *
 * <p>Each entity is one object of class {@code E}. It handles one message at a time, in order, also
 * while a handler blocks or its CompletionStage is pending, so it needs no locks.
 */
public final class EntityType<E> {
  /** Returns a reply, or a CompletionStage of one. It may block. */
  @FunctionalInterface
  public interface Handler<E, P> {
    /** Handles a payload. Unless the type is defined, that is null if the caller sent none. */
    Object handle(E entity, Context context, P payload) throws Exception;
  }

  /** A handler without a result; an ask gets null. It may block. */
  @FunctionalInterface
  public interface Action<E, P> {
    /** Handles a payload. Unless the type is defined, that is null if the caller sent none. */
    void run(E entity, Context context, P payload) throws Exception;
  }

  /** Runs when an entity starts. It may block. */
  @FunctionalInterface
  public interface Hook<E> {
    /** Prepares the entity. If this throws, the entity does not start. */
    void run(E entity, Context context) throws Exception;
  }

  /** Converts stored data of an older version. */
  @FunctionalInterface
  public interface Upgrade {
    /** Returns the current form, as a tree or an object. */
    Object apply(int version, JsonNode stored);
  }

  private final Definition<E> definition;
  private boolean sealed;

  private EntityType(Definition<E> definition) {
    this.definition = definition;
  }

  /**
   * Declares a type whose name has 1 to 64 bytes. The factory makes an entity's object on first
   * use. The type is durable, has a {@link #strictState}, sends portable keys and leaves memory
   * after five idle minutes. It refuses a payload that does not fit its class exactly, and a node
   * refuses a release of it that could not load the stored data.
   */
  public static <E> EntityType<E> define(String name, Supplier<E> factory) {
    EntityType<E> type = create(name, factory, Callback.of(factory));
    type.definition.defined = true;
    return type.durable().strictState();
  }

  /** Declares a type without any of the defaults of {@link #define}. */
  public static <E> EntityType<E> of(String name, Supplier<E> factory) {
    return create(name, factory, Callback.of(factory));
  }

  private static <E> EntityType<E> create(String name, Supplier<E> factory, Callback code) {
    Libraries.require();
    Checks.text("the entity type", name, 1, Wire.TYPE_BYTES);
    Checks.require(!name.startsWith("$"), "the type name " + name + " is reserved; drop the $");
    Definition<E> definition = new Definition<>(name, Objects.requireNonNull(factory));
    definition.constructionCode.add(code);
    return new EntityType<>(definition);
  }

  /** Describes types as a worker with the default options does; see the other overload. */
  public static String describe(EntityType<?>... types) {
    return Description.toJson(List.of(types), false, Codec.UNCHANGED);
  }

  /**
   * Returns the JSON for {@code shardbusctl releases check}: what a worker with these options would
   * tell its node about each type. It needs no node, and fixes the types as a worker does.
   */
  public static String describe(Options options, EntityType<?>... types) {
    return Description.toJson(List.of(types), options.portableKeys, options.mapper);
  }

  /** Adds a method. {@code Void.class} means that it has no parameters. */
  public <P> EntityType<E> handler(String method, Class<P> payloadType, Handler<E, P> handler) {
    return add(method, payloadType, Object.class, handler, false, Callback.of(handler));
  }

  /** Also declares the reply's class for the type's description. Another reply fails the call. */
  public <P> EntityType<E> handler(
      String method, Class<P> payloadType, Class<?> replyType, Handler<E, P> handler) {
    return add(method, payloadType, replyType, handler, false, Callback.of(handler));
  }

  /** Adds a method that has no result. */
  public <P> EntityType<E> action(String method, Class<P> payloadType, Action<E, P> action) {
    return add(method, payloadType, Void.class, withoutResult(action), false, Callback.of(action));
  }

  /** Adds a method that changes nothing. It is not saved, and may run beside other readers. */
  public <P> EntityType<E> reader(String method, Class<P> payloadType, Handler<E, P> handler) {
    return add(method, payloadType, Object.class, handler, true, Callback.of(handler));
  }

  /** Also declares the reply's class for the type's description. Another reply fails the call. */
  public <P> EntityType<E> reader(
      String method, Class<P> payloadType, Class<?> replyType, Handler<E, P> handler) {
    return add(method, payloadType, replyType, handler, true, Callback.of(handler));
  }

  /** Declares the state that moves with an entity, and that a durable type stores. */
  @SuppressWarnings("unchecked")
  public <S> EntityType<E> state(Class<S> stateType, Function<E, S> save, BiConsumer<E, S> load) {
    edit().stateType = Objects.requireNonNull(stateType);
    definition.save = Objects.requireNonNull(save);
    definition.load = (BiConsumer<E, Object>) Objects.requireNonNull(load);
    definition.constructionCode.add(Callback.of(load));
    return this;
  }

  /**
   * Declares the events of {@link Context#emit}, usually a sealed interface of records. A durable
   * type then stores events, and its state only as snapshots, so change it only in {@code apply}.
   */
  @SuppressWarnings("unchecked")
  public <V> EntityType<E> events(Class<V> eventType, BiConsumer<E, V> apply) {
    Checks.require(!eventType.isPrimitive(), "events cannot be " + eventType + "; box them");
    Checks.require(definition.eventType == null || eventType.isAssignableFrom(definition.eventType),
        definition.name + " already has events; declare all kinds as one sealed interface");
    edit().eventType = eventType;
    definition.apply = (BiConsumer<E, Object>) Objects.requireNonNull(apply);
    definition.applyCode = List.of(Callback.of(apply));
    return this;
  }

  /** Commits each handler's changes before its reply, and rolls them back if it throws. */
  public EntityType<E> durable() {
    edit().durable = true;
    return this;
  }

  /** Makes a defined type keep its state only in memory. It then has no default idle timeout. */
  public EntityType<E> inMemory() {
    edit().durable = false;
    return this;
  }

  /**
   * Declares the small record or map that {@link Client#query} finds for a durable entity; null
   * means none. It is committed with each change. The function must change nothing.
   */
  public EntityType<E> view(Function<E, ?> view) {
    return view(Object.class, view);
  }

  /** Also declares the view's class for the type's description. */
  public <V> EntityType<E> view(Class<V> viewType, Function<E, ? extends V> view) {
    edit().view = Objects.requireNonNull(view);
    definition.viewType = Objects.requireNonNull(viewType);
    return option("view", true);
  }

  /** Adds one index on these fields of the view, in this order. The field {@code a.b} is nested. */
  public EntityType<E> index(String... fields) {
    edit().indexes.add(List.of(fields));
    return this;
  }

  /**
   * Also refuses what is dropped by default: an unknown key in a moved state, a stored key that an
   * annotation ignores, the content of a transient or ignored field, the class of a value that is
   * declared as Object, and the class of an event's container.
   */
  public EntityType<E> strictState() {
    edit().strictState = true;
    return this;
  }

  /** Sets the events between snapshots; default 100, and 0 for none. */
  public EntityType<E> snapshotEvery(int events) {
    edit().snapshotEvery = (int) Checks.range("snapshotEvery", events, 0, Integer.MAX_VALUE);
    return this;
  }

  /** Sets how many of the events that a snapshot covers stay in the store; default all. */
  public EntityType<E> keepEvents(int events) {
    return option("keep_events", Checks.range("keepEvents", events, 0, Integer.MAX_VALUE));
  }

  /** Sets the version that is stored with states and events; default 1. */
  public EntityType<E> version(int version) {
    edit().version = (int) Checks.range("version", version, 1, Integer.MAX_VALUE);
    return this;
  }

  /** Converts stored states of older versions, which otherwise give RECOVERY_FAILED. */
  public EntityType<E> upgradeState(Upgrade upgrade) {
    edit().upgradeState = upgrade;
    return this;
  }

  /** Converts stored events of older versions, which otherwise give RECOVERY_FAILED. */
  public EntityType<E> upgradeEvent(Upgrade upgrade) {
    edit().upgradeEvent = upgrade;
    return this;
  }

  /** Sets the hook that runs after the state is loaded and before the first message. */
  public EntityType<E> onActivate(Hook<E> hook) {
    Objects.requireNonNull(hook);
    edit().onActivate = withoutResult((entity, context, nothing) -> hook.run(entity, context));
    definition.activationCode = List.of(Callback.of(hook));
    return this;
  }

  /** Sets the hook that runs before the state is saved. It does not run if the session is lost. */
  public EntityType<E> onDeactivate(Action<E, StopReason> hook) {
    edit().onDeactivate = withoutResult(hook);
    definition.deactivationCode = List.of(Callback.of(hook));
    return this;
  }

  /** Adds the handler that runs when a tell or reminder of a durable entity is given up. */
  public EntityType<E> onDeadLetter(Action<E, DeadLetter> hook) {
    return add(DeadLetter.METHOD, DeadLetter.class, Void.class, withoutResult(hook), false,
        Callback.of(hook)).option("on_dead_letter", DeadLetter.METHOD);
  }

  /**
   * Has this durable type get every event of another, once and in order for each source. If the
   * action throws, or an event does not fit its class, that source waits until a retry succeeds.
   */
  public <V> EntityType<E> subscribe(
      Subscription subscription, Class<V> eventType, Action<E, SubscribedEvent<V>> action) {
    Objects.requireNonNull(eventType);
    String source = subscription.source;
    Checks.require(!definition.subscriptions.containsKey(source), definition.name
        + " already subscribes to " + source + "; handle all its kinds as one sealed interface");
    String method = "on_" + source + "_event";
    add(method, SubscribedEvent.class, Void.class, withoutResult(action), false,
        Callback.of(action));
    definition.decoders.put(method,
        (payload, events) -> SubscribedEvent.read(payload, source, eventType, events));
    Map<String, Object> described = subscription.options();
    described.put("method", method);
    definition.subscriptions.put(source, described);
    return this;
  }

  /** Adds the handler for the notices of the subscription to that type. */
  public EntityType<E> onNotice(String sourceType, Action<E, SubscriptionNotice> action) {
    Map<String, Object> described = definition.subscriptions.get(sourceType);
    Checks.require(described != null,
        definition.name + " has onNotice for " + sourceType + "; subscribe to that type first");
    String method = "on_" + sourceType + "_notice";
    add(method, SubscriptionNotice.class, Void.class, withoutResult(action), false,
        Callback.of(action));
    definition.decoders.put(method,
        (payload, events) -> SubscriptionNotice.read(payload, sourceType));
    described.put("on_notice", method);
    return this;
  }

  /** Sets the policy for the stored messages that this type receives; by default it has none. */
  public EntityType<E> redelivery(Redelivery policy) {
    edit().redelivery.put("", Objects.requireNonNull(policy));
    return this;
  }

  /** Gives one method a policy of its own. */
  public EntityType<E> redelivery(String method, Redelivery policy) {
    Checks.text("the method of a redelivery policy", method, 1, Wire.METHOD_BYTES);
    edit().redelivery.put(method, Objects.requireNonNull(policy));
    return this;
  }

  /** Runs the type only on nodes that have all these roles. All its hosts must agree. */
  public EntityType<E> roles(String... roles) {
    for (String role : roles) {
      Checks.require(role.matches("[\\w.:-]+"),
          "one of the roles is \"" + role + "\"; use names made of A-Z a-z 0-9 . _ : -");
    }
    String joined = String.join(",", new TreeSet<>(List.of(roles)));
    Checks.text("the list of roles", joined, 0, 64);
    edit().roles = joined;
    return this;
  }

  /** Spreads the shards evenly over the nodes' zones. All its hosts must agree. */
  public EntityType<E> spreadZones() {
    edit().spreadZones = true;
    return this;
  }

  /** Sets the shard count, which is fixed for the life of the cluster; default 256. */
  public EntityType<E> shards(int count) {
    edit().shards = (int) Checks.range("shards", count, 1, 65_536);
    return this;
  }

  /** Names the allocation strategy, on which all hosts must agree; default "least-shards". */
  public EntityType<E> placement(String strategy) {
    Checks.require(strategy.matches("least-shards|rendezvous|weighted|ring|load-aware|custom:.+"),
        "no strategy " + strategy
            + "; use least-shards, rendezvous, weighted, ring, load-aware or custom:ID");
    edit().placement = strategy;
    return this;
  }

  /** Passivates an entity that gets no message for this long. Only durable state survives. */
  public EntityType<E> idleTimeout(Duration timeout) {
    return option("idle_timeout_ms", Checks.millis("idleTimeout", timeout, 1));
  }

  /** Removes the idle timeout, so that an entity and its timers outlast any pause. */
  public EntityType<E> neverIdle() {
    edit().staysInMemory = true;
    definition.options.remove("idle_timeout_ms");
    return this;
  }

  /** Passivates the least recently used entities beyond this number on a node. */
  public EntityType<E> maxActive(int count) {
    return option("max_active", Checks.range("maxActive", count, 1, Integer.MAX_VALUE));
  }

  /** Sets the queue length at which an entity's senders are slowed; default 1,000. */
  public EntityType<E> mailboxMessages(int count) {
    return option("mailbox_messages", Checks.range("mailboxMessages", count, 1, 1_000_000));
  }

  /** Sets the most handlers of this type that run at once on a node; default 0, for no limit. */
  public EntityType<E> maxConcurrency(int count) {
    edit().maxConcurrency = (int) Checks.range("maxConcurrency", count, 0, 1_000_000);
    return this;
  }

  /**
   * Names methods that are signalled when their caller cancels: the handler's thread is
   * interrupted, its open asks are cancelled, and the actions of {@link Context#onCancel} run.
   */
  public EntityType<E> cancellable(String... methods) {
    edit().cancellable.addAll(List.of(methods));
    return this;
  }

  /** Names readers that run once for identical asks that are queued together. */
  public EntityType<E> coalesce(String... readers) {
    edit().coalesced.addAll(List.of(readers));
    return this;
  }

  /** Replaces an entity's object after a handler throws. By default it is kept. */
  public EntityType<E> restartOnFailure() {
    edit().restarts = true;
    return this;
  }

  /** Restarts active entities without a message after a move or crash. The node needs a store. */
  public EntityType<E> remember() {
    return option("remember", true);
  }

  /** Names up to 256 entities that start without a message and are kept alive. */
  public EntityType<E> singletons(String... ids) {
    Checks.range("the number of singletons", ids.length, 0, 256);
    return option("singletons", Arrays.stream(ids).distinct()
        .map(id -> Checks.text("the entity id", id, 0, Wire.ID_BYTES)).toList());
  }

  Definition<E> seal() {
    Checks.require(!definition.durable || definition.stateType != null
        || definition.eventType != null, definition.name + " is durable; declare state or events"
            + (definition.defined ? ", or call inMemory()" : ""));
    for (String name : definition.cancellable) {
      Checks.require(definition.methods.containsKey(name),
          definition.name + " has no method " + name + " to make cancellable; add it");
    }
    for (String name : definition.coalesced) {
      Definition.Method<E> method = definition.methods.get(name);
      Checks.require(method != null && method.readOnly(),
          definition.name + " cannot coalesce " + name + "; add it with reader(...)");
    }
    for (String name : definition.redelivery.keySet()) {
      Checks.require(name.isEmpty() || definition.methods.containsKey(name),
          definition.name + " has no method " + name + " for a redelivery policy; add it");
    }
    Checks.range("the number of redelivery policies", definition.redelivery.size(), 0,
        Definition.LISTED_METHODS);
    Checks.require(definition.durable || !definition.hasDeadLetterHook(),
        definition.name + " has onDeadLetter; make it durable");
    Checks.require(definition.durable || definition.view == null,
        definition.name + " has a view; make it durable");
    Checks.require(definition.durable || definition.subscriptions.isEmpty(),
        definition.name + " has a subscription; make it durable");
    sealed = true;
    return definition;
  }

  @SuppressWarnings("unchecked")
  private EntityType<E> add(String name, Class<?> payloadType, Class<?> replyType,
      Handler<E, ?> handler, boolean reads, Callback code) {
    Checks.text("the method", name, 0, Wire.METHOD_BYTES);
    Checks.require(!name.startsWith("$") && !definition.methods.containsKey(name),
        "the method name " + name + " is reserved or in use; choose another");
    edit().methods.put(name, new Definition.Method<>(Objects.requireNonNull(payloadType),
        MethodType.methodType(replyType).wrap().returnType(),
        (Handler<E, Object>) Objects.requireNonNull(handler), reads, code));
    return this;
  }

  private EntityType<E> option(String key, Object value) {
    edit().options.put(key, value);
    return this;
  }

  private Definition<E> edit() {
    if (sealed) {
      throw new IllegalStateException(definition.name + " is in use; describe it before starting");
    }
    return definition;
  }

  private static <E, P> Handler<E, P> withoutResult(Action<E, P> action) {
    Objects.requireNonNull(action);
    return (entity, context, payload) -> {
      action.run(entity, context, payload);
      return null;
    };
  }
}
