package io.shardbus;

import java.lang.System.Logger.Level;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/** One entity object. Runs its turns on handler threads, in the order that Activation allows. */
final class Instance<E> {
  final Journal<E> journal;
  private final Definition<E> type;
  private final Link link;
  private final Executor handlers;
  private volatile E entity; // null until it is constructed, loaded and activated
  private byte[] state; // kept until then, so that a failed start loses nothing
  private String startFailure = "the node sent no stored data";
  private volatile Context writer; // of the running turn, unless that only reads
  private volatile boolean rolledBack;

  Instance(Storage<E> storage, Link link, Executor handlers) {
    this.type = storage.type;
    this.link = link;
    this.handlers = handlers;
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

  /** The result never fails. */
  CompletableFuture<Report> run(Turn turn, Context context) {
    boolean writes = !type.onlyReads(turn);
    if (writes) {
      writer = context;
    }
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
      if (writes) {
        rolledBack = rolledBack || type.durable && context.changes.spoilsObject();
        writer = null;
      }
      if (result instanceof Report early) {
        return early;
      }
      return context.changes.report(turn, type, context.origin.session().welcome);
    });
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
            journal.commit(context.changes);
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
    return handleAll(turn, context);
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
        journal.commit(context.changes);
      }
      addView(entity, context.changes);
      return null;
    });
  }

  private void addView(E object, Changes changes) {
    if (type.view != null && changes.needView()) {
      byte[] view = link.codec.encode(type.view.apply(object));
      changes.reserve(view.length);
      changes.view = view;
    }
  }

  /** Completes with whether a handler ran. */
  private CompletableFuture<Boolean> handle(Turn.Request request, Context context) {
    if (type.view != null && request.method().equals("$view")) {
      context.changes.reindex = true;
      context.changes.reply(request, link.codec.encode(null));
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
      payload = method.payloadType() == DeadLetter.class
          ? DeadLetter.read(request.payload(), link.codec)
          : link.codec.decode(request.payload(), method.payloadType());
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
          if (!request.correlation().isNil()) {
            context.changes.reply(request, link.codec.encode(reply, link.payloadLimit()));
          }
        }).handle((nothing, error) -> {
          if (error != null) {
            refuseOrFail(request, context, Threads.unwrap(error));
          }
          return true;
        });
  }

  private void refuseOrFail(Turn.Request request, Context context, Throwable error) {
    Changes changes = context.changes;
    if (error instanceof RejectedException rejection) {
      changes.reject(request, rejection.reason(), rejection.packedDetails(link.codec));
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
          || error instanceof RejectedException && journal.isUnchanged(changes));
    }
  }

  private Object deactivate(Turn turn, Context context) {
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
            journal.commit(context.changes);
            addView(entity, context.changes);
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
