import { Activation } from "./activation.js";
import { Answers } from "./answers.js";
import type { Calls } from "./calls.js";
import type { Warn } from "./dialer.js";
import type { EntityType } from "./entity-type.js";
import { Numbered } from "./numbered.js";
import { Parts } from "./parts.js";
import { type Notice, Sender } from "./sender.js";
import type { Session } from "./session.js";
import { Slice } from "./slice.js";
import { type Call, Mode, Outcome, type Report, type Request, Turn } from "./turn.js";
import { type Credit, type Envelope, Kind } from "./wire.js";
import { Work } from "./work.js";

/** What the node may send ahead, and what may be received and unfinished. */
export const WINDOW: Credit = [256, 4 << 20];
const BACKLOG: Credit = [32_768, 64 << 20];

type TurnHead = [turn: number, activation: number, type: string, id: Buffer];

/** The entities of one session. Hands them the node's turns, and grants it credit for more. */
export class Host {
  readonly answers: Answers;
  readonly parts: Parts;
  readonly sender: Sender;
  /** Grows while entities are being handed back. */
  progress = 0;
  /** The first entity that was dropped instead of handed back. A stop clears it when it begins. */
  loss?: string;
  /** The worker is stopping, and gives back the calls that it has not started. */
  returning = false;
  /** The clock of a node that was started for testing, in Unix milliseconds. */
  testTime?: number;
  readonly #activations = new Map<number, Activation>();
  readonly #unreported = new Numbered<Turn>();
  readonly #slice = new Slice(() => this.#resume());
  readonly #stalled = new Set<Activation>();
  readonly #received: Credit = [0, 0];
  readonly #unfinished: Credit = [0, 0];
  #granted = WINDOW;
  readonly #unfollow?: () => void;

  constructor(readonly session: Session, calls: Calls,
              private readonly types: ReadonlyMap<string, EntityType>, readonly warn: Warn) {
    this.answers = new Answers(session);
    this.parts = new Parts(session);
    this.sender = new Sender(session, calls);
    if ([...types.values()].some(({ durable }) => durable)) this.#unfollow = Work.follow();
  }

  received([kind, , , ...body]: Envelope, size: number): void {
    const [first, second, , , a, b, c] = body;
    switch (kind) {
      case Kind.invoke:
        this.#account(size, 1, 1);
        return this.#put(body, { kind: "invoke", concurrent: !!a, calls: b as Call[], size });
      case Kind.activate:
        return this.#put(body, { kind: "activate", mode: Number(b ?? Mode.start),
          state: this.parts.complete(first as number, a as Uint8Array | null) });
      case Kind.deactivate:
        return this.#put(body, { kind: "deactivate", reason: a as number, keep: !!c,
          limit: Number(b ?? 0) || this.session.payloadLimit });
      case Kind.cancel:
        this.#activations.get(first as number)?.cancel(!!second);
        return this.sender.wake();
      case Kind.abort:
        return this.#unreported.get(first as number)?.cancel();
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
  closed(): void {
    for (const activation of this.#activations.values()) activation.cancel(true);
    this.sender.wake();
    this.#unfollow?.();
  }

  get unfinished(): string[] {
    return [...this.#activations.values()].flatMap(({ unfinished }) => unfinished);
  }

  returnUnstarted(): void {
    this.returning = true;
    for (const activation of this.#activations.values()) activation.advance();
  }

  mayStart(request: Request): boolean {
    if (request.kind === "deactivate" && request.reason === 0) return true;
    if (request.kind === "invoke" && !this.#slice.hasTime()) return false;
    // Tells go on regardless: the node may be withholding credit until they are handled.
    return this.session.leased && !(this.answers.full && request.kind === "invoke"
      && request.calls.some(([correlation]) => correlation !== null));
  }

  stall(activation: Activation): void {
    this.#stalled.add(activation);
  }

  report({ number, request }: Pick<Turn, "number" | "request">, report: Report): void {
    this.#unreported.delete(number);
    this.session.send(Kind.completed, [[number, ...report]]);
    this.progress++;
    if (request.kind === "invoke") this.#account(request.size, 0, -1);
  }

  forget(activation: Activation): void {
    if (this.#activations.get(activation.number) === activation) {
      this.#activations.delete(activation.number);
    }
  }

  #put(body: unknown[], request: Request): void {
    const [turnNumber, number, name, id] = body as TurnHead;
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
    let left = this.#stalled.size; // one that stalls again goes to the end
    for (const activation of this.#stalled) {
      if (!left-- || !this.#slice.hasTime()) return;
      this.#stalled.delete(activation);
      activation.advance();
    }
  }

  /** Credit follows arrival: a suspended handler may be waiting for a message behind its own. */
  #account(size: number, received: number, unfinished: number): void {
    const allowed = (unit: 0 | 1, amount: number) => {
      this.#received[unit] += received * amount;
      this.#unfinished[unit] += unfinished * amount;
      return this.#received[unit] + Math.min(WINDOW[unit], BACKLOG[unit] - this.#unfinished[unit]);
    };
    const credit: Credit = [allowed(0, 1), allowed(1, size)];
    if (credit[0] - this.#granted[0] >= WINDOW[0] / 4
        || credit[1] - this.#granted[1] >= WINDOW[1] / 4) {
      this.session.send(Kind.credit, ...this.#granted = credit);
    }
  }
}
