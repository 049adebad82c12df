import { Effect, type EffectBody, KEEP, ROLL_BACK } from "./changes.js";
import type { EntityType } from "./entity-type.js";
import type { HeldMessages } from "./held-messages.js";
import type { Host } from "./host.js";
import type { Journal } from "./journal.js";
import type { StateGuard } from "./state-guard.js";
import { Mode, Outcome, type Report, type Turn } from "./turn.js";
import { Kind } from "./wire.js";
import { unowned } from "./work.js";

/** One instance of an entity. Decides when each of its turns starts, or that it does not. */
export class Activation {
  /** Exists once the entity has started. */
  journal?: Journal;
  /** Only a durable entity has these two. */
  guard?: StateGuard;
  held?: HeldMessages;
  /** A moved state that could not be loaded yet. */
  unloaded?: Uint8Array;
  interrupted = false;
  discarded = false;
  /** It was discarded without a handoff, so no other node may get its unsent messages. */
  #revoked = false;
  /** A durable turn has failed, so this instance's state must never be saved. */
  rolledBack = false;
  /** It is waiting for the slot, or using it. */
  inLine = false;
  /** Its asks and stored tells that have no answer yet. */
  openAsks = 0;
  #kept = false;
  #ended = false;
  #dormant = false; // the node has its state too
  #queue: Turn[] = [];
  readonly #running: Turn[] = []; // a Set would allocate a table for each turn
  #onlyReads = true;

  constructor(readonly host: Host, readonly number: number, readonly type: EntityType,
              readonly id: Buffer) {}

  get label(): string {
    return `${this.type.name} ${JSON.stringify(this.id.toString())}`;
  }

  readonly warn = (text: string): void => this.host.warn(`${this.label}: ${text}`);

  /** Names the handlers and hooks that have not returned. */
  get unfinished(): string[] {
    return this.#running.map(({ request }) =>
      `${request.kind === "invoke" ? request.calls[0]?.[1] : "a hook"} of ${this.label}`);
  }

  get ended(): boolean {
    return this.#ended;
  }

  get writing(): boolean {
    return !this.#onlyReads && this.suspended;
  }

  get overlapping(): boolean {
    return this.#running.length > 1;
  }

  /** To code outside a turn: a handler or hook has started, and has not returned. */
  get suspended(): boolean {
    return this.#running.some((turn) => turn.running);
  }

  /** A turn has ended, and the node has yet to be sent its changes. */
  get reporting(): boolean {
    return this.#running.some((turn) => !turn.running);
  }

  /** Fails the running turns, which may have seen a state that will not be stored. */
  spoil(error: Error): void {
    for (const turn of this.#running) if (!turn.abandoned) turn.spoiled ??= { error };
  }

  /** Gives up this instance where no failed write makes the node do so. */
  replace(): void {
    if (!this.writing) this.effect(ROLL_BACK);
    this.rolledBack = true;
  }

  put(turn: Turn): void {
    const { request } = turn;
    if (request.kind === "activate" && request.mode === Mode.resume) this.interrupted = false;
    this.#queue.push(turn);
    this.advance();
  }

  cancel(discard: boolean): void {
    const { durable, definition } = this.type;
    const onlyCopy = !durable && definition.state && (this.journal ?? this.unloaded);
    const handedOff = this.#dormant || this.host.released && !this.#running.length;
    this.#revoked ||= discard && !handedOff;
    if (discard && !handedOff && (this.#running.length || onlyCopy)) {
      this.host.loss ??= `${this.label} was dropped, because the session ended or the node `
        + "gave up on it; see the node's log";
    }
    this.interrupted = true;
    this.discarded ||= discard;
    if (discard) {
      this.#end();
      for (const turn of this.#running) turn.cancel();
      this.held?.release(true);
    }
    this.advance();
  }

  get revoked(): boolean {
    return this.#revoked || this.type.durable && this.host.revoked.has(this.number);
  }

  effect(body: EffectBody): void {
    if (this.#ended) return;
    this.host.session.send(Kind.effect, this.number, ...body);
    this.interrupted ||= body[0] === Effect.passivate;
  }

  /** Asks for a deactivation, which unlike a drop saves the state and waits for unsent tells. */
  keep(): void {
    if (this.#kept || !this.type.durable) return;
    this.#kept = true;
    if (this.host.session.has("drop")) unowned(() => this.effect(KEEP));
  }

  /** The node has ended it without a turn. A `keep` that crossed the drop came too late. */
  drop(): void {
    this.#end();
    this.guard?.undoTasks();
    this.held?.release(true);
  }

  /** Call this whenever a queued turn may have become able to start, or unable. */
  advance(): void {
    this.#giveBack();
    const turn = this.#queue[0];
    if (turn) this.host.slot.request(this, turn.request.kind === "deactivate");
  }

  /** Returns the turn that needs only the slot, after reporting those that will never start. */
  next(now: number): Turn | undefined {
    if (!this.#queue.length) return undefined;
    this.guard?.undoTasks();
    this.#giveBack();
    for (let turn; (turn = this.#queue[0]);) {
      if (this.#running.length && !(this.#onlyReads && overlaps(turn))) break;
      if (turn.hasExpired(now)) {
        this.host.report(this.#queue.shift()!, [Outcome.expired, null]);
      } else if (this.host.mayStart(turn.request, now)) {
        return turn;
      } else {
        this.host.stall(this);
        break;
      }
    }
    return undefined;
  }

  /** Starts the turn that `next` has returned. */
  startNext(): void {
    const turn = this.#queue.shift()!;
    this.#running.push(turn);
    this.#onlyReads = turn.readOnly;
    this.held?.turnStarted();
    const result = turn.run();
    if (!(result instanceof Promise)) return this.#report(turn, result);
    void result.then((report) => this.#report(turn, report),
      (error: unknown) => this.#report(turn, turn.fail(error)));
  }

  /**
   * Tells the node that the queued turns are waiting for something other than the slot. The rest
   * of a run has no slot of its own: each inherits that of the turn before it.
   */
  releaseQueued(): void {
    const queue = this.#queue;
    if (queue[0] && !this.#running.length) this.host.reports.release(queue[0], 0);
    const from = queue.findLastIndex((turn) => turn.released || !overlaps(turn)) + 1;
    for (let at = from; at < queue.length; at++) this.host.reports.release(queue[at]!, 0);
  }

  #giveBack(): void {
    if (this.interrupted) this.#skipUnstarted();
    else if (this.host.returning && !this.#queue.some(chained)) this.#returnCalls();
  }

  #skipUnstarted(): void {
    this.#queue = this.#queue.filter((turn) => {
      const { request } = turn;
      // A handler of this entity may be waiting for a chained call.
      const stays = !this.discarded && (request.kind === "deactivate"
        || overlaps(turn) && chained(turn));
      if (!stays) this.host.report(turn, [Outcome.skipped, null]);
      return stays;
    });
  }

  #returnCalls(): void {
    for (const turn of this.#queue.splice(0)) {
      if (turn.request.kind === "invoke") this.host.report(turn, [Outcome.skipped, null]);
      else this.#queue.push(turn);
    }
  }

  #report(turn: Turn, report: Report): void {
    if (this.#running.length === 1) this.#running.pop();
    else this.#running.splice(this.#running.indexOf(turn), 1);
    if (!this.#kept && turn.request.kind !== "deactivate" && this.#needsDeactivation(turn)) {
      this.keep();
    }
    this.host.report(turn, report, this.host.slot.ended(turn));
    this.#finished(turn, report);
    if (this.held?.size && !this.reporting) {
      this.held.release(this.rolledBack || this.#ended || !this.guard?.hasOutsideChange);
    }
    this.advance();
    this.host.slot.proceed(turn);
  }

  #needsDeactivation(ended: Turn): boolean {
    return ended.hasTasks || !!this.guard?.unsaved || this.type.hasUndeclaredHook
      || this.openAsks > 0 && !this.#running.length;
  }

  #finished({ request, readOnly }: Turn, { 0: outcome, 1: data }: Report): void {
    if (request.kind === "deactivate") {
      if (outcome === Outcome.failed && request.reason === 0) {
        this.host.loss ??= `${this.label} was not saved: ${String(data)}`;
      }
      this.#dormant = request.keep && !!data;
      if (!this.#dormant) this.#end();
    } else if (request.kind === "activate") {
      this.#dormant = request.mode === Mode.load
        || request.mode === Mode.resume && outcome !== Outcome.done;
    } else if (outcome === Outcome.failed || outcome === Outcome.refused) {
      this.rolledBack ||= this.type.durable && !readOnly;
      this.interrupted ||= this.rolledBack || this.type.definition.onFailure === "restart";
    }
  }

  #end(): void {
    this.#ended = true;
    this.host.forget(this);
  }
}

function chained({ request }: Turn): boolean {
  return request.kind === "invoke" && !!request.calls[0]?.[3]?.$chain;
}

function overlaps({ request, readOnly }: Turn): boolean {
  return readOnly && request.kind === "invoke" && request.concurrent;
}
