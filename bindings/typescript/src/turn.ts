import { setImmediate } from "node:timers/promises";
import type { Activation } from "./activation.js";
import { Baseline } from "./baseline.js";
import { Cancellation } from "./cancellation.js";
import { Changes, Effect, type EffectBody } from "./changes.js";
import { Context } from "./context.js";
import { REASONS } from "./entity-type.js";
import { describe, Refusal, ShardbusError } from "./errors.js";
import { requireRun } from "./hooks.js";
import { Journal } from "./journal.js";
import { bodyOfError, Rejected } from "./rejected.js";
import { StateGuard } from "./state-guard.js";
import { TurnRoute } from "./turn-route.js";
import { read, write } from "./values.js";
import { type Envelope, type Headers, Kind } from "./wire.js";
import { Work } from "./work.js";

export const Outcome = {
  done: 0, failed: 1, skipped: 2, inactive: 3, expired: 4, refused: 5,
} as const;
export const Mode = { start: 0, load: 1, resume: 2 } as const;

export type Report = [outcome: number, data: Uint8Array | null];
export type Call = [correlation: unknown, method: string, timeLeftMs: number,
  headers: Headers | null, payload: Uint8Array | null];
export type Request =
  | { kind: "invoke"; concurrent: boolean; calls: Call[]; size: number }
  | { kind: "activate"; state: Uint8Array | null; mode: number }
  | { kind: "deactivate"; reason: number; limit: number; keep: boolean };

const DONE: Report = [Outcome.done, null];

/** Runs the application's code for one request of the node (lib/wire/LIFECYCLE.md). */
export class Turn {
  changes?: Changes;
  readonly readOnly: boolean;
  readonly cancellation: Cancellation;
  /** Until its handlers and hooks have returned. */
  running = true;
  /** A failure that must undo a durable turn even if nothing is thrown. */
  spoiled?: { error: unknown };
  journal!: Journal;
  /** Its method or hook. */
  name = "";
  /** It is durable, and has failed or refused its call. */
  abandoned = false;
  /** The guard's count of copies when its code last took the state. */
  copyTaken?: number;
  /** It must not start. This means nothing once it has. */
  recalled = false;
  /** The node no longer counts it as holding the slot. */
  released = false;
  /** When it got the slot. */
  began = NaN;
  /** The same object for all turns of one method, and for all hooks of one type. */
  readonly code: object;
  readonly #work?: Work;
  #detached?: { state: unknown };
  #checked = false;
  #reindexes = false;
  #ran = false;
  #report = DONE;
  #refusal?: ShardbusError;
  readonly #received: number;
  #heldAnswers?: { correlation: unknown; answer: Uint8Array | ShardbusError }[];
  readonly #refusedTells: ShardbusError[] = [];

  constructor(readonly activation: Activation, readonly number: number, readonly request: Request) {
    const { durable, handlers, cancellable } = activation.type;
    this.#received = activation.host.session.connection.receivedAt;
    if (durable) this.changes = new Changes();
    if (durable) this.#work = new Work(this);
    const calls = request.kind === "invoke" ? request.calls : undefined;
    this.code = calls?.[0] && handlers.get(calls[0][1]) || activation.type;
    this.readOnly = !!calls?.every((call) => handlers.get(call[1])?.readOnly);
    this.cancellation = new Cancellation(!!calls?.every((call) => cancellable.has(call[1])));
  }

  hasExpired(now: number): boolean {
    const { request } = this;
    return this.recalled
      || request.kind === "invoke" && request.calls.every((call) => this.#late(call, now));
  }

  get hasTasks(): boolean {
    return !!this.#work?.pending;
  }

  get mayServeOthers(): boolean {
    return !!this.#work?.mayServeOthers;
  }

  resuming(): void {
    if (this.running) this.activation.guard?.undoTasks();
    else this.activation.guard?.taskResumes(this);
  }

  cancel(): void {
    this.#own(() => this.cancellation.request()); // the signal's listeners may start tasks
  }

  /** The tasks of an abandoned turn get a state of their own, which nobody else sees. */
  takeState(): { state: unknown } {
    const { guard, rolledBack } = this.activation;
    if (!guard || rolledBack) return this.journal;
    if (this.abandoned && !this.running) return this.#detached ??= this.#copyState();
    this.copyTaken = guard.copies;
    this.resuming();
    return this.journal;
  }

  /**
   * Returns a promise only if the turn has to wait, because each has a price while tasks are
   * followed. It rejects only if the handling of an error fails too. Pass that error to `fail`.
   */
  run(): Report | Promise<Report> {
    const { request, activation: { journal } } = this;
    if (journal) this.journal = journal;
    if (!journal || request.kind !== "invoke") return this.#startOrStop();
    try {
      return this.#invoke(request.calls, 0, this.began);
    } catch (error) {
      return this.fail(error);
    }
  }

  fail(error: unknown): Report {
    this.running = false;
    return this.#failure(Outcome.failed, "saving", error);
  }

  async #startOrStop(): Promise<Report> {
    const { request } = this;
    try {
      if (request.kind === "deactivate") return await this.#deactivate(request);
      const refused = request.kind === "activate" ? await this.#start(request.mode, request.state)
        : await this.#start(Mode.start, null);
      if (request.kind === "activate" || refused) return refused ?? this.#started();
      return await this.#invoke(request.calls);
    } catch (error) {
      return this.fail(error);
    } finally {
      this.running = false;
    }
  }

  changesFor(action: string, writes: boolean): Changes {
    if (this.changes && this.running && !(writes && this.readOnly)) return this.changes;
    const why = !this.changes ? "without persistence; set that in its definition"
      : this.running ? "in a query; move it to handlers" : "after its handler has returned";
    throw new TypeError(`${this.activation.label} cannot ${action} ${why}`);
  }

  effect(body: EffectBody): void {
    if (this.changes && this.running) {
      this.changes.reserve(body[1].length + body[5].length);
      this.changes.effects.push(body);
    } else if (!this.activation.rolledBack && !this.abandoned) {
      this.activation.effect(body);
    }
  }

  #copyState(): { state: unknown } {
    const { type, label } = this.activation;
    const copy = new Baseline(type.codec, this.journal.state).expected();
    if (copy) return { state: copy.value };
    throw new ShardbusError("stale_owner",
      `${this.name} of ${label} was rolled back; stop its work`);
  }

  #own(body: () => unknown): unknown {
    return this.#work ? this.#work.run(body) : body();
  }

  /** Starts a handler or hook. Pass its awaited result to `#returned`. */
  #call(name: string, body: () => unknown): unknown {
    const { guard, rolledBack } = this.activation;
    this.name = name;
    this.#checked = !rolledBack && !!guard?.begin(this);
    return this.#own(body);
  }

  #returned(result: unknown): void {
    requireRun(this.name, result);
    this.activation.guard?.succeeded(this, this.#checked);
  }

  /** Returns a report if the entity could not start. */
  async #start(mode: number, state: Uint8Array | null): Promise<Report | undefined> {
    const { activation } = this;
    const { durable, definition } = activation.type;
    activation.unloaded = state ?? activation.unloaded;
    let constructed = false;
    try {
      if (mode !== Mode.resume) {
        activation.journal = undefined;
        this.journal = new Journal(activation.type, activation.warn);
        constructed = true;
        if (activation.unloaded) this.journal.restore(activation.unloaded);
        else if (durable) throw new Error("the node sent no stored data");
        if (durable) activation.guard = new StateGuard(activation, this.journal);
      } else if (!activation.journal) {
        throw new Error("the worker no longer has its state");
      }
      if (mode !== Mode.load && definition.onActivate) {
        const context = this.#context();
        this.#returned(await this.#call("onActivate", () => definition.onActivate?.(context)));
      }
      if (durable && this.spoiled) throw this.spoiled.error;
    } catch (error) {
      const skip = mode === Mode.load && !constructed;
      return this.#failure(skip ? Outcome.skipped : Outcome.inactive, "activation", error);
    } finally {
      if (durable) activation.unloaded = undefined;
    }
    activation.journal = this.journal;
    activation.unloaded = undefined;
    return undefined;
  }

  #started(): Report {
    try {
      return this.#commit(this.activation.type.definition.onActivate !== undefined);
    } catch (error) {
      this.activation.journal = undefined;
      return this.#failure(Outcome.inactive, "activation", error);
    }
  }

  #invoke(calls: Call[], from = 0, now?: number): Report | Promise<Report> {
    for (let index = from; index < calls.length; index++) {
      const call = calls[index]!;
      const argument = this.#admit(call, now ?? performance.now());
      if (!argument) continue;
      try {
        const { settlements } = Work;
        const result = this.#handle(call, argument.value);
        // What the handler has woken runs before the next turn. Only a durable one can tell.
        const woke = !this.#work || this.hasTasks || Work.settlements !== settlements;
        if (woke || isThenable(result)) return this.#await(result, argument.value, calls, index);
        this.#handled(call, result);
      } catch (error) {
        this.#threw(call, argument.value, error);
      }
    }
    // What the handler has only just set off may end by itself, and then needs no new object.
    if (this.#refusal && this.hasTasks) return setImmediate().then(() => this.#conclude());
    return this.#conclude();
  }

  #await(result: unknown, argument: unknown, calls: Call[], index: number): Promise<Report> {
    const threw = (error: unknown) => {
      this.#threw(calls[index]!, argument, error);
      return this.#invoke(calls, index + 1);
    };
    return Promise.resolve(result).then((value) => {
      try {
        this.#handled(calls[index]!, value);
      } catch (error) {
        return threw(error);
      }
      return this.#invoke(calls, index + 1);
    }, threw);
  }

  #handle({ 1: method, 2: timeLeftMs, 3: headers }: Call, argument: unknown): unknown {
    const deadline = timeLeftMs ? this.#received + timeLeftMs : undefined;
    const context = this.#context(headers, deadline, this.cancellation);
    const { handlers } = this.activation.type;
    this.#ran = true;
    return this.#call(method, () => handlers.get(method)?.run(context, argument as never));
  }

  #handled({ 0: correlation, 1: method }: Call, result: unknown): void {
    if (result instanceof Rejected) throw result;
    this.#returned(result);
    if (correlation !== null) this.#answer(correlation, this.#packReply(method, result));
  }

  #threw([correlation, method]: Call, argument: unknown, error: unknown): void {
    if (argument !== undefined) this.#suggestShape(method, error);
    const refusal = this.#asRefusal(error);
    this.#answer(correlation, refusal ?? new ShardbusError("handler_failed", describe(error)));
    this.abandoned = this.activation.type.durable;
    if (refusal) this.#refusal ??= refusal;
    else this.#report = this.#failure(Outcome.failed, method, error);
  }

  #conclude(): Report {
    const { activation, readOnly } = this;
    const ran = this.#ran;
    let report = this.#report;
    let refused = this.#refusal;
    if (!readOnly && this.#wouldCreate) refused ??= this.#refusedTells[0];
    try {
      if (this.abandoned && readOnly) activation.guard?.queryFailed(this, this.#checked);
      if (report !== DONE) this.#releaseAnswers(String(report[1]));
      else report = refused && this.changes ? this.#undo(refused) : this.#commit(ran && !readOnly);
      if (report[0] !== Outcome.failed) this.#reportRefusedTells();
      if (ran && !readOnly && !this.abandoned) this.journal.isNew = false;
      return report;
    } catch (error) {
      // Otherwise every later query would meet the same change that cannot be saved.
      if (readOnly && activation.guard?.unsaved && !this.spoiled) activation.replace();
      return this.fail(error);
    } finally {
      this.running = false;
    }
  }

  #suggestShape(method: string, error: unknown): void {
    if (error instanceof TypeError && error.message.startsWith("Cannot mix BigInt")
        && !this.activation.type.payloads.has(method)) {
      error.message += `; a bigint arrives as a number unless payloadShapes declares ${method}`;
    }
  }

  /** Returns the caller's error, if the handler ended this way on purpose. */
  #asRefusal(error: unknown): ShardbusError | undefined {
    if (error instanceof Refusal || error instanceof Rejected) return error;
    return this.cancellation.explains(error) ? new ShardbusError("cancelled", "") : undefined;
  }

  /** The node would take a tell that is done for the first write, and commit what the hooks do. */
  get #wouldCreate(): boolean {
    const { onActivate, onDeactivate } = this.activation.type.definition;
    return this.journal.isNew && this.#refusedTells.length > 0 && !!(onActivate ?? onDeactivate);
  }

  /** Ends a durable turn without its changes. Rejections are common, so they avoid a recovery. */
  #undo(refusal: ShardbusError): Report {
    const { activation } = this;
    const { guard, type } = activation;
    // Programs for 0.2.0 get a new object after a Refusal. None of them has a shardbus.Map.
    const mayStay = !this.#wouldCreate && (refusal instanceof Rejected || type.codec.hasTrackedMap);
    const stays = this.readOnly || mayStay && !this.spoiled && !this.changes?.events.length
      && guard!.survives(this) && !activation.rolledBack;
    this.running = false;
    this.#releaseAnswers(describe(refusal));
    if (stays) {
      this.changes = new Changes(); // the refusal may show a task's change, so that is committed
      return guard!.unsaved ? this.#commit(false) : DONE;
    }
    const outcome = this.activation.host.session.hasCalls ? Outcome.refused : Outcome.failed;
    return [outcome, Buffer.from(describe(refusal))];
  }

  #reportRefusedTells(): void {
    const { host: { session }, discarded } = this.activation;
    for (const error of this.#refusedTells) {
      if (session.hasCalls && !discarded) session.spend(envelopeOf(null, error), true);
    }
  }

  /** Returns the decoded payload, or answers a call that gets no handler. */
  #admit(call: Call, now: number): { value: unknown } | undefined {
    const { 0: correlation, 1: method, 4: payload } = call;
    const { type, warn } = this.activation;
    if (method === "$view" && type.definition.storedView || method === "$save" && type.durable) {
      this.#reindexes ||= method === "$view";
      this.#answer(correlation, write(null));
      return undefined;
    }
    try {
      if (!type.handlers.has(method)) {
        throw new ShardbusError("no_such_method", `${type.name} has no method "${method}"`);
      }
      if (this.#late(call, now)) {
        throw new ShardbusError("expired", "the handler did not start in time");
      }
      const decode = type.subscriber.decoders.get(method);
      if (decode) return { value: decode(read(payload)) };
      const rules = type.payloads.get(method);
      // Nil becomes undefined, so that a parameter's default applies.
      return { value: rules ? read(payload, rules) : read(payload) ?? undefined };
    } catch (error) {
      if (correlation === null) warn(`a tell was dropped: ${describe(error)}`);
      this.#answer(correlation, error as ShardbusError);
      return undefined;
    }
  }

  async #deactivate({ reason, limit }: Request & { kind: "deactivate" }): Promise<Report> {
    const { activation } = this;
    const { host, type: { durable, definition: { onDeactivate } } } = activation;
    const name = REASONS[reason] ?? "requested";
    try {
      if (activation.journal && onDeactivate) {
        this.#returned(await this.#call("onDeactivate", () => onDeactivate(this.#context(), name)));
      }
    } catch (error) {
      const report = this.#failure(Outcome.failed, "onDeactivate", error);
      if (durable) return report; // otherwise its state is still worth moving
    }
    // The next activation's messages must not overtake this one's.
    await host.sender.tellsSent(activation);
    if (name === "moved") await host.answers.sent();
    if (durable) {
      activation.guard?.undoTasks();
      const saves = activation.journal && !activation.rolledBack;
      return saves ? this.#commit(!!onDeactivate) : DONE;
    }
    if (name !== "moved") return DONE;
    const state = activation.journal ? activation.journal.save() : activation.unloaded ?? null;
    if (state && state.length > limit) {
      throw new RangeError(`its state has ${state.length} bytes, more than ${limit}; `
        + "raise max_state_bytes or shrink the state");
    }
    return [Outcome.done, state && await host.parts.sendState(this.number, state)];
  }

  /** Ends a turn that has succeeded so far. Throws if its state cannot be saved. */
  #commit(wrote: boolean): Report {
    const { changes, activation } = this;
    this.running = false;
    if (!changes) return DONE;
    if (this.spoiled) throw this.spoiled.error;
    changes.checkTells();
    const saves = wrote || activation.guard!.unsaved && !activation.rolledBack;
    const state = saves && !changes.erase
      ? this.journal.saveIfNeeded(changes, activation.host.session.welcome.features) : null;
    if (!changes.erase && (state || changes.events.length || this.#reindexes)) {
      changes.view = this.journal.packView();
    }
    const data = changes.encode(activation.type.version, state);
    activation.guard!.unsaved = false;
    activation.held?.stateSaved();
    for (const body of changes.effects) {
      if (body[0] !== Effect.passivate || !changes.erase) activation.effect(body);
    }
    activation.interrupted ||= changes.erase;
    this.#releaseAnswers();
    return [Outcome.done, data && activation.host.parts.sendExcess(this.number, data)];
  }

  #failure(outcome: number, what: string, error: unknown): Report {
    const { host, label } = this.activation;
    this.abandoned = this.activation.type.durable;
    if (!(error instanceof Refusal)) host.warn(`${label}: ${what} failed`, error);
    this.#releaseAnswers(describe(error));
    return [outcome, Buffer.from(describe(error))];
  }

  #late({ 2: timeLeftMs }: Call, now: number): boolean {
    return this.cancellation.requested || timeLeftMs > 0 && now - this.#received >= timeLeftMs;
  }

  #context(headers?: Headers | null, deadline?: number,
           cancellation?: Cancellation): Context<unknown, unknown> {
    return new Context(this, new TurnRoute(this, headers, deadline, cancellation));
  }

  #packReply(method: string, result: unknown): Uint8Array {
    const reply = write(result, this.activation.type.replies.get(method));
    const limit = this.activation.host.session.payloadLimit;
    if (reply.length <= limit) return reply;
    throw new RangeError(`the reply has ${reply.length} bytes, limit ${limit}; return less`);
  }

  #answer(correlation: unknown, answer: Uint8Array | ShardbusError): void {
    if (correlation === null && answer instanceof ShardbusError) this.#refusedTells.push(answer);
    if (correlation === null || this.activation.discarded) return;
    if (!this.changes) this.activation.host.answers.send(envelopeOf(correlation, answer));
    else if (this.#heldAnswers) this.#heldAnswers.push({ correlation, answer });
    else this.#heldAnswers = [{ correlation, answer }]; // a push would reserve room for 17
  }

  /** A durable turn's answers must precede its report, so they do not wait for credit. */
  #releaseAnswers(undoneBy?: string): void {
    const held = this.#heldAnswers;
    if (!held) return;
    this.#heldAnswers = undefined;
    for (const { correlation, answer } of held) {
      const final = answer instanceof ShardbusError || undoneBy === undefined ? answer
        : new ShardbusError("handler_failed", undoneBy);
      if (!this.activation.discarded) {
        this.activation.host.session.spend(envelopeOf(correlation, final), true, true);
      }
    }
  }
}

function isThenable(value: unknown): boolean {
  return typeof (value as { then?: unknown } | null | undefined)?.then === "function";
}

function envelopeOf(correlation: unknown, answer: Uint8Array | ShardbusError): Envelope {
  return answer instanceof ShardbusError
    ? [Kind.error, 0, correlation, ...bodyOfError(answer)]
    : [Kind.reply, 0, correlation, answer];
}
