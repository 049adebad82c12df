package io.shardbus;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;

/** A worker's role: what it offers to nodes, and how it leaves. */
final class Host implements Role {
  private static final int BEHAVIOURS_BYTES = 896 << 10; // HELLO must fit one frame of 1 MiB

  final Map<String, Definition<?>> types = new LinkedHashMap<>();
  final Map<String, Storage<?>> storages = new HashMap<>();
  final Dispatcher handlers;
  final CompletableFuture<Void> left = new CompletableFuture<>();
  final AtomicReference<String> loss = new AtomicReference<>(); // the first one while leaving
  volatile long progressedAt = Clock.now(); // by the latest report or part
  volatile Map<String, Long> lostStates = Map.of();
  private volatile long unhandledTells;
  private long stopsAt; // by Clock, once it is leaving
  volatile List<String> abandoned = List.of(); // by the end of the latest session
  volatile boolean attached; // a node may be giving it turns
  private final Map<String, Map<String, Object>> behaviours = new HashMap<>();
  private final Map<String, Object> process;
  private final long maxPauseMs;
  private volatile Link link; // null until the first session
  private PauseWatch pauses;
  private Turns turns; // of the current session
  private boolean leaving;
  private boolean returning; // what has not started, also in a later session

  Host(List<EntityType<?>> hosted, Options options) {
    Checks.range("the number of entity types", hosted.size(), 1, 256);
    for (EntityType<?> type : hosted) {
      Definition<?> definition = type.seal();
      Checks.require(types.put(definition.name, definition) == null,
          "two types are named " + definition.name + "; rename one");
      storages.put(definition.name, new Storage<>(definition, options.mapper));
      behaviours.put(definition.name, definition.behaviour());
    }
    addDescriptions(options);
    process = ProcessInfo.describe(options);
    maxPauseMs = options.maxPauseMs;
    handlers = new Dispatcher("shardbus-handler", options.threads, () -> link.wake());
  }

  private void addDescriptions(Options options) {
    int room = BEHAVIOURS_BYTES - new Packer().add(behaviours).toBytes().length;
    for (Definition<?> type : types.values().stream()
        .sorted(Comparator.comparing(each -> !each.needsDescription())).toList()) {
      Map<String, Object> description = Description.of(type, options.portableKeys, options.mapper);
      byte[] packed = description == null ? null : Description.pack(description);
      if (packed != null && packed.length <= room) {
        behaviours.get(type.name).put("description", packed);
        room -= packed.length;
      } else if (type.needsDescription()) {
        throw new ShardbusException(ErrorCode.TOO_LARGE, "the description of " + type.name
            + " does not fit; split the type, or host it in a worker with fewer types");
      }
    }
  }

  @Override
  public boolean isWorker() {
    return true;
  }

  @Override
  public boolean hasDefinedTypes() {
    return types.values().stream().anyMatch(type -> type.defined);
  }

  @Override
  public Map<String, Object> hello() {
    List<String> features = new ArrayList<>(List.of("lifecycle", "durable", "transfer", "pressure",
        "calls", "workers", "clock", "slots", "close", "enqueue", "drop"));
    if (hasViews()) {
      features.add("views");
    }
    return Map.of("role", "worker", "behaviours", behaviours, "process", process,
        "types", types.values().stream().map(Definition::hosted).toList(),
        "credit", List.of(InboundCredit.WINDOW_COUNT, InboundCredit.WINDOW_BYTES),
        "features", features);
  }

  private boolean hasViews() {
    return types.values().stream().anyMatch(type -> type.view != null);
  }

  @Override
  public void check(Welcome welcome) {
    for (Definition<?> type : types.values()) {
      if (!type.subscriptions.isEmpty() && !welcome.hasEnqueue()) {
        throw new ShardbusException(ErrorCode.VERSION_MISMATCH, "node " + welcome.node()
            + " would ignore the subscriptions of " + type.name + "; upgrade it to 0.4.0");
      }
    }
    boolean stores = types.values().stream().anyMatch(Definition::needsStore);
    boolean limits = types.values().stream().anyMatch(type -> type.maxConcurrency > 0);
    boolean deploys = maxPauseMs > 0 || types.values().stream()
        .anyMatch(type -> type.hasDeadLetterHook() || !type.redelivery.isEmpty());
    String feature = hasViews() ? "views"
        : deploys ? "workers" : limits ? "calls" : stores ? "durable" : "lifecycle";
    if (!welcome.features().contains(feature)) {
      throw new ShardbusException(ErrorCode.CONFIG_MISMATCH,
          "node " + welcome.node() + " lacks the " + feature + " feature; upgrade it");
    }
  }

  @Override
  public void opened(Link link, Session session) {
    this.link = link;
    attached = true;
    turns = new Turns(this, link, session);
    pauses = new PauseWatch(session.welcome.pingMs(), maxPauseMs);
    if (leaving) { // its HELLO had already offered the types
      offerNothing();
    }
    if (returning) {
      turns.returnUnstarted();
    }
  }

  @Override
  public void tick(long now) {
    pauses.tick(now);
    turns.tick(now);
  }

  @Override
  public long tend(long now) {
    return handlers.tend() ? 1 : turns == null ? Clock.NEVER : turns.patienceMs(now);
  }

  @Override
  public String explainEnd() {
    return pauses.explain();
  }

  @Override
  public void received(Session session, Envelope envelope) {
    boolean current = turns != null && turns.session == session;
    if (envelope.kind() == Wire.REPLY || envelope.kind() == Wire.ERROR) {
      session.inbound.received(envelope.size());
      session.inbound.finished(envelope.size());
    } else if (envelope.kind() == Wire.GOODBYE && leaving && !session.lastHost) {
      noteLosses(envelope.body(0), envelope.body(1).number(0));
      if (current) {
        left.complete(null);
      }
    } else if (current) {
      turns.received(envelope);
    }
  }

  @Override
  public void closed() {
    abandoned = turns.unfinished();
    turns.discardAll();
    final boolean lastHost = turns.session.lastHost;
    turns = null;
    attached = false;
    if (leaving && !lastHost) {
      left.complete(null);
    }
  }

  @Override
  public void detached() {
    left.complete(null);
  }

  @Override
  public boolean isLeaving() {
    return leaving;
  }

  /** Asks the node to deactivate everything; it answers with GOODBYE. */
  void leave(long timeoutMs) {
    stopsAt = Clock.now() + timeoutMs;
    if (turns != null && !leaving) {
      offerNothing();
    }
    leaving = true;
  }

  private void offerNothing() {
    turns.sendAfterReports(turns.session.welcome.hasClose()
        ? Wire.envelope(Wire.OFFER, List.of(), Math.max(0, stopsAt - Clock.now()))
        : Wire.envelope(Wire.OFFER, List.of()));
  }

  /** Notes that an entity's state or work did not reach the node. */
  void lose(String what) {
    if (leaving) {
      loss.compareAndSet(null, what);
    }
  }

  private void noteLosses(Field counts, long tells) {
    Map<String, Long> lost = types.keySet().stream().filter(name -> !counts.get(name).isNil())
        .collect(Collectors.toUnmodifiableMap(name -> name, name -> counts.get(name).number()));
    if (!lost.isEmpty() || tells > 0) {
      lostStates = lost;
      unhandledTells = tells;
      Link.LOG.log(Level.WARNING, describeLosses());
    }
  }

  /** Returns "" if the node has reported none. */
  String describeLosses() {
    StringJoiner text = new StringJoiner("; ");
    if (!lostStates.isEmpty()) {
      text.add(describeLostStates());
    }
    if (unhandledTells > 0) {
      text.add("the worker left " + unhandledTells
          + " tells unhandled as their last host; stop their senders first,"
          + " or raise the timeout of close");
    }
    return text.toString();
  }

  private String describeLostStates() {
    return "in-memory states were lost with their last host: " + lostStates.keySet().stream()
        .sorted().map(name -> lostStates.get(name) + " of " + name)
        .collect(Collectors.joining(", ")) + "; start another worker first, or make them durable";
  }

  void returnUnstarted() {
    returning = true;
    if (turns != null) {
      turns.returnUnstarted();
    }
  }
}
