package io.shardbus;

import java.lang.System.Logger.Level;
import java.util.Iterator;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.BaseStream;

/** One entity object. Runs its turns on handler threads, in the order that Activation allows. */
final class Instance<E> {
  final Journal<E> journal;
  final HeldMessages held;
  private final Definition<E> type;
  private final Storage<E> storage;
  private final Turns turns;
  private final long activation;
  private final Link link;
  private final Codec codec;
  private final Executor handlers;
  private final AtomicInteger running = new AtomicInteger();
  private volatile Guard<E> guard; // null until a durable object is loaded
  private volatile E entity; // null until it is constructed, loaded and activated
  private byte[] state; // kept until then, so that a failed start loses nothing
  private String startFailure = "the node sent no stored data";
  private volatile Context writer; // of the running turn, unless that only reads
  private volatile boolean rolledBack;
  private volatile boolean kept;

  Instance(Storage<E> storage, Turns turns, long activation) {
    this.type = storage.type;
    this.storage = storage;
    this.turns = turns;
    this.activation = activation;
    link = turns.link;
    codec = type.defined ? link.definedCodec : link.codec;
    handlers = turns.host.handlers;
    held = new HeldMessages(link, () -> turns.requestSave(activation));
    journal = new Journal<>(storage);
  }

  boolean isStarted() {
    return entity != null;
  }

  Context writer() {
    return writer;
  }

  boolean isRolledBack() {
    return rolledBack;
  }

  boolean isBusy() {
    return running.get() > 0;
  }

  /** Asks for a deactivation, which unlike a drop saves for held messages and follows all. */
  void keep() {
    if (type.durable && !kept) {
      turns.requestKeep(activation);
      kept = true; // last, so that no other thread's report overtakes the request
    }
  }

  void emit(Object event, Context context) {
    if (type.durable) {
      guard.emit(event, context.pass, context.changes);
    } else {
      journal.emit(event, context.changes);
    }
  }

  /** Keeps a message from an ended context back if it could show what is not committed. */
  boolean hold(boolean unreported, HeldMessages.Held message) {
    boolean idle = !isBusy();
    // An ask during a turn may be that turn's own, through a reference that the entity has kept.
    boolean waits = unreported || (idle || message.call().isTell())
        && (writer != null || held.size() > 0 || guard.mayHaveChanged(idle));
    if (waits) {
      held.add(message);
    }
    return waits;
  }

  /** Completes with a report if the turn has not run, or else with null. It never fails. */
  CompletableFuture<Report> run(Turn turn, Context context) {
    running.incrementAndGet();
    CompletableFuture<?> work = call(() -> {
      if (turn.isInvoke()) {
        return invoke(turn, context);
      }
      return turn.reason == null ? activate(turn, context) : deactivate(turn, context);
    });
    return work.handle((result, error) -> {
      if (error != null) {
        context.changes.fail(log(context, "its turn", error));
      }
      context.end();
      return result instanceof Report early ? early : null;
    });
  }

  /** Returns false if the turn must run on a new object. */
  private boolean begin(Turn turn, Context context) {
    if (guard == null) {
      return true;
    }
    synchronized (guard) { // the turn before it may still be concluding
      int earlier = held.size();
      if (!rolledBack || !turn.isInvoke()) {
        context.pass = guard.begin(turn, turns.isTesting(), context.changes);
      }
      if (context.pass == null) {
        return false;
      }
      if (turn.onlySaves() || turn.reason != null) {
        held.cover(earlier);
      }
      if (!turn.onlySaves()) {
        writer = type.onlyReads(turn) ? null : context;
        held.releaseAsks();
      }
      return true;
    }
  }

  /** Gives the report of a turn that {@link #run} has ended to {@code post}. */
  <T> T conclude(Turn turn, Context context, Report early, Function<Report, T> post) {
    Changes changes = context.changes;
    synchronized (guard == null ? context : guard) {
      Report report = early != null ? early : report(turn, context);
      if (type.durable && (report == Report.REPLACE || report.outcome() == Report.Outcome.INACTIVE
          || changes.spoilsObject() && !type.onlyReads(turn))) {
        rolledBack = true;
        held.close();
      }
      if (guard != null && guard.isExposed()) {
        keep();
      }
      final T next = post.apply(report);
      writer = null;
      context.noteReported();
      running.decrementAndGet();
      if (context.pass != null && report.outcome() == Report.Outcome.DONE) {
        guard.reported();
      }
      if (turn.onlySaves() || turn.reason != null) {
        held.afterSave();
      }
      if (turn.reason != null || changes.erase) {
        held.close();
      }
      return next;
    }
  }

  private Report report(Turn turn, Context context) {
    try {
      if (context.pass != null) {
        if (journal.isNew() && turn.isInvoke() && !type.onlyReads(turn)) {
          endFirstWrite(turn, context.changes);
        }
        if (!guard.end(context.pass, context.changes)) {
          return Report.REPLACE;
        }
        addView(entity, context.changes);
      }
    } catch (RuntimeException | Error e) {
      context.changes.fail(log(context, "its turn", e));
      rolledBack = true; // also after a reader, since the state cannot be stored
    }
    return context.changes.report(turn, type, context.origin.session().welcome);
  }

  private void endFirstWrite(Turn turn, Changes changes) {
    if (!changes.hasRefusals()) {
      if (!turn.calls.get(0).method().startsWith("$")) {
        journal.noteWrite();
      }
    } else if (turn.calls.get(0).correlation().isNil() && turns.session.welcome.hasCalls()
        && (type.onActivate != null || type.onDeactivate != null)) {
      // The node would take a tell that is done for the first write, and commit the hooks.
      changes.undo("the tell could not run", false);
    }
  }

  private Object activate(Turn turn, Context context) {
    if (turn.mode == Turn.RESUME && state == null) {
      return entity == null ? Report.of(Report.Outcome.INACTIVE, "the worker has no such object")
          : runActivationHook(entity, context);
    }
    if (turn.state != null) {
      entity = null;
      state = turn.state;
    }
    return entity != null ? null : start(turn, context);
  }

  /** Completes with null, or with the report of a failure. */
  private CompletableFuture<Report> start(Turn turn, Context context) {
    if (type.durable && turn.state == null) { // it must never start empty
      return CompletableFuture.completedFuture(Report.of(Report.Outcome.INACTIVE, startFailure));
    }
    E created = null;
    try {
      created = Objects.requireNonNull(type.factory.get(), "the factory returned null");
      journal.load(created, state);
      guard = type.durable ? new Guard<>(storage, journal, created) : null;
      rolledBack = false;
      begin(turn, context);
    } catch (Exception | Error e) {
      // The old object may still hold what the constructor needs.
      boolean later = created == null && turn.mode == Turn.LOAD_ONLY;
      startFailure = log(context, created == null ? "its constructor" : "loading its state", e);
      return CompletableFuture.completedFuture(
          Report.of(later ? Report.Outcome.SKIPPED : Report.Outcome.INACTIVE, startFailure));
    }
    if (turn.mode != Turn.LOAD_ONLY) {
      return runActivationHook(created, context);
    }
    entity = created;
    state = null;
    return CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Report> runActivationHook(E object, Context context) {
    boolean hasHook = type.onActivate != null;
    return call(() -> hasHook ? type.onActivate.handle(object, context, null) : null)
        .thenRun(() -> {
          if (hasHook && type.durable) {
            context.end();
            guard.commit(context.pass, context.changes);
            addView(object, context.changes);
          }
          entity = object;
          state = null;
        }).handle((nothing, error) -> {
          if (error == null) {
            return null;
          }
          startFailure = log(context, "its activation hook", error);
          return Report.of(Report.Outcome.INACTIVE, startFailure);
        });
  }

  private Object invoke(Turn turn, Context context) {
    if (Clock.now() >= turn.deadline() || turn.cancellation.isRequested()) {
      return Report.of(Report.Outcome.EXPIRED, null);
    }
    if (entity == null) {
      return start(turn, context)
          .thenCompose(failure -> failure != null ? call(() -> failure) : handleAll(turn, context));
    }
    if (!begin(turn, context)) {
      return Report.REPLACE;
    }
    return turn.onlySaves() && type.durable ? null : handleAll(turn, context);
  }

  // A node sends several calls only if another worker has declared a batch method.
  private CompletableFuture<Object> handleAll(Turn turn, Context context) {
    CompletableFuture<Boolean> ran = CompletableFuture.completedFuture(false);
    for (Turn.Request request : turn.calls) {
      ran = ran.thenCompose(before -> {
        context.provenance = new Provenance(turn, request.headers());
        return context.changes.isUndone() && type.durable ? CompletableFuture.completedFuture(true)
            : handle(request, context).thenApply(now -> before || now);
      });
    }
    return ran.thenApply(any -> {
      context.end();
      if (any && type.durable && !type.onlyReads(turn)) {
        guard.commit(context.pass, context.changes);
      }
      return null;
    });
  }

  private void addView(E object, Changes changes) {
    if (type.view != null && changes.needView()) {
      byte[] view = codec.encode(type.view.apply(object));
      changes.reserve(view.length);
      changes.view = view;
    }
  }

  /** Completes with whether a handler ran. */
  private CompletableFuture<Boolean> handle(Turn.Request request, Context context) {
    if (type.view != null && request.method().equals("$view")) {
      context.changes.reindex = true;
      context.changes.reply(request, codec.encode(null));
      return CompletableFuture.completedFuture(false);
    }
    Definition.Method<E> method = type.methods.get(request.method());
    Object payload;
    try {
      if (method == null) {
        throw new ShardbusException(ErrorCode.NO_SUCH_METHOD, type.name + " has no method \""
            + request.method() + "\"; it has " + type.methods.keySet());
      }
      if (context.cancellation.isRequested()) { // during the activation hook
        throw new ShardbusException(ErrorCode.EXPIRED, "the handler did not start in time");
      }
      var decoder = type.decoders.get(request.method());
      payload = decoder != null ? decoder.apply(request.payload(), link.eventDecoder())
          : Payloads.read(request.payload(), method.payloadType(), type.defined, codec);
    } catch (ShardbusException e) {
      if (request.correlation().isNil()) {
        Link.LOG.log(Level.WARNING, context + " dropped a tell: " + e.getMessage());
      }
      context.changes.refuse(request, e.number(), e.text());
      return CompletableFuture.completedFuture(false);
    }
    Callable<?> handler = () -> method.handler().handle(entity, context, payload);
    boolean cancellable = type.cancellable.contains(request.method());
    return call(cancellable ? () -> context.cancellation.run(handler) : handler)
        .thenAccept(reply -> {
          if (reply instanceof RejectedException rejection) {
            throw rejection;
          }
          if (reply != null && !method.replyType().isInstance(reply)) {
            throw Checks.invalid(request.method() + " returned a " + reply.getClass().getName()
                + "; return a " + method.replyType().getName() + ", or declare that reply");
          }
          if (!request.correlation().isNil()) {
            context.changes.reply(request, codec.encode(reply, link.payloadLimit()));
          } else if (isLazy(reply)) {
            storage.logOnce(Level.ERROR, request.method() + " returned a " + reply.getClass()
                + " for a tell, which nothing runs; do the work, or return a CompletionStage");
          }
        }).handle((nothing, error) -> {
          if (error != null) {
            refuseOrFail(request, context, Threads.unwrap(error));
          }
          return true;
        });
  }

  private static boolean isLazy(Object reply) {
    return reply instanceof Runnable && !(reply instanceof Future) || reply instanceof Callable
        || reply instanceof BaseStream || reply instanceof Iterator
        || reply instanceof Flow.Publisher || reply != null && reply.getClass().isHidden();
  }

  private void refuseOrFail(Turn.Request request, Context context, Throwable error) {
    Changes changes = context.changes;
    if (error instanceof RejectedException rejection) {
      changes.reject(request, rejection.reason(), rejection.packedDetails(codec));
    } else if (error instanceof RefusalException refusal) {
      changes.refuse(request, refusal.number(), refusal.text());
    } else if (context.cancellation.explains(error)) {
      changes.refuse(request, ErrorCode.CANCELLED.number(), "");
    } else {
      changes.fail(log(context, request.method(), error));
      return;
    }
    if (type.durable) {
      context.end();
      // Rejections are common, so they avoid a recovery if they can.
      changes.undo(describe(error), type.methods.get(request.method()).readOnly()
          || error instanceof RejectedException
              && !context.cancellation.isSignalled() // an interrupt ends a wait, but not the work
              && guard.survivesRejection(context.pass, changes));
    }
  }

  private Object deactivate(Turn turn, Context context) {
    if (entity != null && (type.onDeactivate != null || held.size() > 0)) {
      begin(turn, context);
    }
    boolean hasHook = entity != null && type.onDeactivate != null;
    Callable<?> hook = () -> type.onDeactivate.handle(entity, context, turn.reason);
    return call(() -> hasHook ? turn.cancellation.run(hook) : null)
        .handle((nothing, error) -> {
          context.end();
          // A failed hook must not cost a moving entity its state.
          String failure = error == null ? null : log(context, "its deactivation hook", error);
          if (type.durable && failure != null) {
            context.changes.fail(failure);
          } else if (type.durable && hasHook) {
            guard.commit(context.pass, context.changes);
          } else if (!type.durable && turn.reason == StopReason.MOVED) {
            context.changes.state = checkSize(entity == null ? state : journal.saveForMove(), turn);
          }
          return null;
        });
  }

  private byte[] checkSize(byte[] saved, Turn turn) {
    long limit = turn.stateLimit > 0 ? turn.stateLimit : link.payloadLimit();
    if (saved != null && saved.length > limit) {
      throw new ShardbusException(ErrorCode.TOO_LARGE, "the state has " + saved.length
          + " bytes, limit " + limit + "; shrink it or raise the node's max_state_bytes");
    }
    return saved;
  }

  /** Runs application code, and waits for its result if that is a CompletionStage. */
  private CompletableFuture<Object> call(Callable<?> code) {
    try {
      Object result = code.call();
      if (!(result instanceof CompletionStage<?> stage)) {
        return CompletableFuture.completedFuture(result);
      }
      CompletableFuture<Object> done = new CompletableFuture<>();
      Thread caller = Thread.currentThread();
      // What follows may take long, so it must not run on a thread of the stage's owner.
      stage.whenComplete((value, error) -> {
        Runnable finish = error == null
            ? () -> done.complete(value) : () -> done.completeExceptionally(error);
        (Thread.currentThread() == caller ? (Executor) Runnable::run : handlers).execute(finish);
      });
      return done;
    } catch (Exception | Error e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private static String log(Context context, String what, Throwable error) {
    Throwable cause = Threads.unwrap(error);
    Link.LOG.log(Level.WARNING, context + ": " + what + " failed", cause);
    return describe(cause);
  }

  private static String describe(Throwable cause) {
    return cause instanceof ShardbusException ? cause.getMessage() : cause.toString();
  }
}
