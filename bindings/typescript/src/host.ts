import { Activation } from "./activation.js";
import { Answers } from "./answers.js";
import type { Calls } from "./calls.js";
import type { Warn } from "./dialer.js";
import type { EntityType } from "./entity-type.js";
import { Numbered } from "./numbered.js";
import { Parts } from "./parts.js";
import { finishLimitMs } from "./release-0-3.js";
import { Reports } from "./reports.js";
import { Revocations } from "./revocations.js";
import { type Notice, Sender } from "./sender.js";
import type { Session } from "./session.js";
import { Slot } from "./slot.js";
import { type Call, Mode, Outcome, type Report, type Request, Turn } from "./turn.js";
import { type Credit, type Envelope, Kind } from "./wire.js";
import { Work } from "./work.js";

/** What the node may send ahead, and what may be received and unfinished. */
export const WINDOW: Credit = [1024, 4 << 20];
const BACKLOG: Credit = [32_768, 64 << 20];

type TurnHead = [kind: number, flags: number, correlation: null,
  turn: number, activation: number, type: string, id: Buffer];

/** The entities of one session. Hands them the node's turns, and grants it credit for more. */
export class Host {
  readonly answers: Answers;
  readonly parts: Parts;
  readonly sender: Sender;
  readonly reports: Reports;
  readonly slot: Slot;
  /** Grows while entities are being handed back. */
  progress = 0;
  /** The first entity that was dropped instead of handed back. A stop clears it when it begins. */
  loss?: string;
  /** The worker is stopping, and gives back the calls that it has not started. */
  returning = false;
  /** The node has taken all entities back. */
  released = false;
  /** The node's DRAIN said that messages may be waiting for this worker. */
  wasLast = false;
  readonly revoked = new Revocations();
  /** The clock of a node that was started for testing, in Unix milliseconds. */
  testTime?: number;
  readonly #activations = new Map<number, Activation>();
  readonly #unreported = new Numbered<Turn>();
  readonly #stalled = new Set<Activation>();
  readonly #received: Credit = [0, 0];
  readonly #unfinished: Credit = [0, 0];
  #granted = WINDOW;
  #returnTimer?: NodeJS.Timeout;
  readonly #unfollow?: () => void;

  constructor(readonly session: Session, calls: Calls,
              private readonly types: ReadonlyMap<string, EntityType>, readonly warn: Warn) {
    this.answers = new Answers(session);
    this.parts = new Parts(session);
    this.sender = new Sender(session, calls);
    this.reports = new Reports(session);
    this.slot = new Slot(this.reports);
    if ([...types.values()].some(({ durable }) => durable)) this.#unfollow = Work.follow();
  }

  received(envelope: Envelope, size: number): void {
    const { 0: kind, 3: first, 4: second, 7: a, 8: b, 9: c } = envelope;
    switch (kind) {
      case Kind.invoke:
        this.#account(size, 1, 1);
        return this.#put(envelope, { kind: "invoke", concurrent: !!a, calls: b as Call[], size });
      case Kind.activate:
        return this.#put(envelope, { kind: "activate", mode: Number(b ?? Mode.start),
          state: this.parts.complete(first as number, a as Uint8Array | null) });
      case Kind.deactivate:
        return this.#put(envelope, { kind: "deactivate", reason: a as number, keep: !!c,
          limit: Number(b ?? 0) || this.session.payloadLimit });
      case Kind.cancel:
        if (second && !this.#activations.has(first as number)) this.revoked.add(first as number);
        this.#activations.get(first as number)?.cancel(!!second);
        return this.sender.wake();
      case Kind.drop:
        this.progress++;
        for (const number of first as number[]) this.#activations.get(number)?.drop();
        return;
      case Kind.abort:
        return this.#abort(first as number, second === true);
      case Kind.clock:
        this.testTime = Number(first);
        if (second) this.sender.confirmTells(second);
        return;
      case Kind.part:
        return this.parts.add(first as number, second as Uint8Array);
      case Kind.partAck:
        this.progress++;
        return this.parts.acknowledged(first as number);
      case Kind.pressure:
        return this.sender.pressure(first as Notice[]);
      case Kind.reply:
      case Kind.error:
        return this.#account(size, 1, 0);
      case Kind.credit:
      case Kind.pong:
        return this.#resume();
    }
  }

  /** Running handlers finish, but nothing that they do has an effect. */
  dropEntities(): void {
    for (const activation of this.#activations.values()) activation.cancel(true);
    this.sender.wake();
  }

  closed(): void {
    this.dropEntities();
    clearTimeout(this.#returnTimer);
    this.#unfollow?.();
  }

  get unfinished(): string[] {
    return [...this.#activations.values()].flatMap(({ unfinished }) => unfinished);
  }

  /** Asks the node to take the entities back. Calls start for half of the stop's timeout. */
  leave(timeoutMs: number, elapsedMs = 0): void {
    this.loss = undefined;
    if (this.released) return;
    const leftMs = Math.max(1, Math.ceil(timeoutMs - elapsedMs));
    this.session.send(Kind.offer, [], ...(this.session.has("close") ? [leftMs] : []));
    this.#returnTimer = setTimeout(() => this.#returnUnstarted(),
      Math.min(Math.max(0, timeoutMs / 2 - elapsedMs), finishLimitMs(this.session)));
  }

  #returnUnstarted(): void {
    this.returning = true;
    for (const activation of this.#activations.values()) activation.advance();
  }

  mayStart(request: Request, now: number): boolean {
    if (request.kind === "deactivate" && request.reason === 0) return true;
    // Tells go on regardless: the node may be withholding credit until they are handled.
    return this.session.isLeased(now) && !(this.answers.full && request.kind === "invoke"
      && request.calls.some(([correlation]) => correlation !== null));
  }

  stall(activation: Activation): void {
    this.#stalled.add(activation);
  }

  report(turn: Pick<Turn, "number" | "request">, report: Report, ms = 0): void {
    const { number, request } = turn;
    this.#unreported.delete(number);
    this.reports.add(turn, report, ms);
    this.progress++;
    if (request.kind === "invoke") this.#account(request.size, 0, -1);
  }

  forget(activation: Activation): void {
    if (this.#activations.get(activation.number) === activation) {
      this.#activations.delete(activation.number);
    }
  }

  #abort(number: number, isRecall: boolean): void {
    const turn = this.#unreported.get(number);
    if (!turn) return;
    if (isRecall) turn.recalled = true;
    else turn.cancel();
    turn.activation.next(performance.now()); // its report need not wait for the slot
  }

  #put(envelope: Envelope, request: Request): void {
    const { 3: turnNumber, 4: number, 5: name, 6: id } = envelope as TurnHead;
    let activation = this.#activations.get(number);
    if (!activation) {
      const type = this.types.get(name);
      if (!type) {
        const text = Buffer.from(`this worker does not host ${name}`);
        return this.report({ number: turnNumber, request }, [Outcome.inactive, text]);
      }
      activation = new Activation(this, number, type, Buffer.from(new Uint8Array(id).buffer));
      this.#activations.set(number, activation);
    }
    const turn = new Turn(activation, turnNumber, request);
    this.#unreported.add(turn);
    activation.put(turn);
  }

  #resume(): void {
    this.answers.drain();
    for (const activation of this.#stalled) activation.advance();
    this.#stalled.clear();
  }

  /** Credit follows arrival: a suspended handler may be waiting for a message behind its own. */
  #account(size: number, received: number, unfinished: number): void {
    const envelopes = this.#allow(0, received, unfinished);
    const bytes = this.#allow(1, received * size, unfinished * size);
    if (envelopes - this.#granted[0] >= WINDOW[0] / 4
        || bytes - this.#granted[1] >= WINDOW[1] / 4) {
      this.session.send(Kind.credit, ...this.#granted = [envelopes, bytes]);
    }
  }

  #allow(unit: 0 | 1, received: number, unfinished: number): number {
    this.#received[unit] += received;
    this.#unfinished[unit] += unfinished;
    return this.#received[unit] + Math.min(WINDOW[unit], BACKLOG[unit] - this.#unfinished[unit]);
  }
}
