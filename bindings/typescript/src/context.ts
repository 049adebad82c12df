import { Effect, type EffectBody, NOTHING, PASSIVATE } from "./changes.js";
import * as check from "./checks.js";
import { type AnyMethods, type EntityId, EntityRef, packPayload } from "./entity-ref.js";
import type { EntityType } from "./entity-type.js";
import { type Caller, callerOf, messageIdOf } from "./provenance.js";
import type { Turn } from "./turn.js";
import type { TurnRoute } from "./turn-route.js";

export interface Schedule {
  /** The handler of this entity to tell. */
  method: string;
  payload?: unknown;
  /** The time until the first message; at once if it is negative. Default: `everyMs`. */
  afterMs?: number;
  /** Repeats it. Ticks that a busy entity misses are not made up. */
  everyMs?: number;
}

/**
 * What a handler or hook can see and do. For a durable entity, everything but its asks takes
 * effect when the handler ends and its changes are committed, and not at all if it throws.
 */
export class Context<State = unknown, Event = never> {
  readonly #turn: Turn;
  readonly #route: TurnRoute;
  #messageId?: string;

  /** The worker makes one for each call. */
  constructor(turn: Turn, route: TurnRoute) {
    this.#turn = turn;
    this.#route = route;
  }

  get type(): string {
    return this.#turn.activation.type.name;
  }

  /** The id as text. Use `idBytes` for ids that are not UTF-8. */
  get id(): string {
    return this.#turn.activation.id.toString();
  }

  get idBytes(): Uint8Array {
    return new Uint8Array(this.#turn.activation.id);
  }

  /** Change it in place or assign it. With `persistence: "events"`, only `apply` may change it. */
  get state(): State {
    return this.#turn.takeState().state as State;
  }

  set state(state: State) {
    this.#turn.takeState().state = state;
  }

  /** The wall clock, or on a node that was started for testing the clock that the test moves. */
  get now(): Date {
    return new Date(this.#turn.activation.host.testTime ?? Date.now());
  }

  /** The trace context of the message. This handler's tells and asks carry it on. */
  get traceparent(): string | undefined {
    return this.#route.trace?.traceparent;
  }

  get tracestate(): string | undefined {
    return this.#route.trace?.tracestate;
  }

  /** The entity that sent the message, unless a client did. */
  get caller(): Caller | undefined {
    // An older node passes on whatever a client claims.
    return this.#turn.activation.host.session.hasCalls ? callerOf(this.#route.headers) : undefined;
  }

  /** The same for each retry and redelivery, and so an idempotency key for other services. */
  get messageId(): string {
    const { id } = this.#turn.activation;
    return this.#messageId ??= messageIdOf(this.type, id, this.#route.headers);
  }

  /** In a `cancellable` method, this aborts once nobody waits for the reply. So do open asks. */
  get signal(): AbortSignal {
    return this.#route.cancellation.signal;
  }

  /** How many events or changed states a durable entity has stored. An erase counts as one. */
  get revision(): number {
    return this.#turn.journal.revision;
  }

  /** An ask from here ends by this handler's own deadline, and fails rather than deadlocks. */
  entity<Methods = AnyMethods>(type: string | EntityType<Methods>,
                               id: EntityId): EntityRef<Methods> {
    return new EntityRef(this.#route, type, id);
  }

  /** Passes the event to `apply` as it will be replayed. With `"events"`, also stores it. */
  emit(event: Event): void {
    const turn = this.#turn;
    const { codec, version } = turn.activation.type;
    const data = codec.packEvent(event, turn.activation.warn);
    if (turn.activation.type.durable) {
      const changes = turn.changesFor("emit", true);
      if (changes.erase) {
        const error = new TypeError(`${turn.activation.label} cannot emit after erase, which `
          + "would delete the event; emit it in a later call");
        turn.spoiled ??= { error };
        throw error;
      }
      turn.activation.guard?.undoTasks();
      if (turn.activation.type.definition.persistence === "events") {
        changes.reserve(data.length);
        changes.events.push(data);
        turn.journal.baseline?.add(data);
        turn.journal.revision++;
      }
    }
    try {
      turn.journal.apply(codec.unpackEvent(version, data));
    } catch (error) {
      turn.spoiled ??= { error }; // even if the handler catches it
      throw error;
    }
  }

  /** Deletes the stored state, events and reminders after this handler, and passivates. */
  erase(): void {
    this.#turn.changesFor("erase", true).erase = true;
  }

  /** Deactivates the entity after this handler. The next message starts it again. */
  passivate(): void {
    this.#turn.effect(PASSIVATE);
  }

  /** Replaces the timer of that name. Timers move with the shard, and end with passivation. */
  setTimer(name: string, schedule: Schedule): void {
    this.#turn.effect(this.#set(name, schedule, check.YEAR_MS));
  }

  cancelTimer(name: string): void {
    this.#turn.effect(cancel(name));
  }

  /** Like a timer, but stored: it wakes a passivated durable entity and survives restarts. */
  setReminder(name: string, schedule: Schedule): void {
    const years = this.#turn.activation.host.session.hasCalls ? 100 : 1;
    this.#remind(this.#set(name, schedule, years * check.YEAR_MS));
  }

  cancelReminder(name: string): void {
    this.#remind(cancel(name));
  }

  #remind(body: EffectBody): void {
    const changes = this.#turn.changesFor("change a reminder", false);
    changes.reserve(body[1].length + body[5].length);
    changes.reminders.push(body);
  }

  #set(name: string, { method, payload, everyMs, afterMs = everyMs }: Schedule,
       mostMs: number): EffectBody {
    if (method !== "$passivate" && !this.#turn.activation.type.handlers.has(method)) {
      throw check.invalid("the method", method, `name a handler of ${this.type}`);
    }
    const passed = typeof afterMs === "number" && afterMs <= 0;
    return [Effect.set, check.bytes("the name", name, 128),
      passed ? 0 : check.duration("afterMs", afterMs, 0, mostMs),
      everyMs === undefined ? 0 : check.duration("everyMs", everyMs, 1, mostMs),
      method, packPayload(payload)];
  }
}

function cancel(name: string): EffectBody {
  return [Effect.cancel, check.bytes("the name", name, 128), 0, 0, "", NOTHING];
}
