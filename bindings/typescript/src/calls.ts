import { DAY_MS } from "./checks.js";
import type { Warn } from "./dialer.js";
import { ClosedError, ShardbusError, UndeliveredError } from "./errors.js";
import { Numbered } from "./numbered.js";
import { errorFromBody } from "./rejected.js";
import type { Rules } from "./rules.js";
import type { Session } from "./session.js";
import { TellLedger } from "./tell-ledger.js";
import { type Timed, Timeouts } from "./timeouts.js";
import { read } from "./values.js";
import { Condition, onAbort } from "./waiting.js";
import {
  encode, ENQUEUE_TYPE, type Envelope, GREETED, type Headers, Kind, WATCH_TYPE,
} from "./wire.js";

export const MAX_QUEUED = 65_536;
export const MAX_QUEUED_BYTES = 256 << 20;
const REPORT_GRACE_MS = 100; // the node's own error says more than a local timeout
const HEAD_BYTES = 8192; // more than any envelope has beside its payload

const RESERVED_TYPES = new Map([
  [WATCH_TYPE, { feature: "calls", text: "has no watches; upgrade it to 0.3.0" }],
  [ENQUEUE_TYPE, { feature: "enqueue", text: "has no stored tells; upgrade it to 0.4.0" }],
]);

export interface Message {
  type: string;
  id: Uint8Array;
  method: string;
  payload: Uint8Array;
  headers: Headers | null;
  /** An earlier attempt may have taken effect, so only a node that deduplicates may get it. */
  repeats?: boolean;
  /** It is the ask of a watch whose values are pages of events. */
  readsEvents?: boolean;
  /** The activation that sends it. */
  origin?: {
    readonly host: { readonly session: Session }; readonly revoked: boolean; openAsks: number;
  };
}

interface Call extends Timed<Call> {
  message: Message;
  number: number;
  isAsk: boolean;
  /** Without them, the reply stays packed. */
  rules?: Rules;
  sentOn?: Session;
  unlisten?: () => void;
  resolve(reply?: unknown): void;
  reject(error: unknown): void;
}

/**
 * Sends tells and asks in order as credit allows, and ends each exactly once. It uses a new session
 * only once the previous one has been acknowledged or has ended, so the order holds across nodes.
 */
export class Calls {
  /** Counts the sessions that their nodes have begun to close. */
  drains = 0;
  readonly #queued = new Set<Call>();
  readonly #open = new Numbered<Call>();
  readonly #changed = new Condition();
  readonly #tells = new TellLedger(() => this.#changed.notify());
  readonly #timeouts = new Timeouts<Call>((call) => this.#expire(call));
  readonly #graces = new Timeouts<Call>((call) => this.#giveUp(call));
  #session?: Session; // unless it takes no new messages
  #carrier?: Session; // it has calls that those of another session could overtake
  #queuedBytes = 0;
  #numbers = 0;
  #stopped?: ShardbusError;

  constructor(private readonly warn: Warn) {}

  /** An ask resolves to its reply. A tell resolves once it is sent. */
  submit(message: Message, isAsk: boolean, timeoutMs: number,
         signal?: AbortSignal): Promise<Uint8Array | undefined> {
    return this.#submit(message, isAsk, timeoutMs, signal) as Promise<Uint8Array | undefined>;
  }

  /** Resolves to the decoded reply, which saves the caller a second promise. */
  askFor(rules: Rules, message: Message, timeoutMs: number,
         signal?: AbortSignal): Promise<unknown> {
    return this.#submit(message, true, timeoutMs, signal, rules);
  }

  #submit(message: Message, isAsk: boolean, timeoutMs: number, signal?: AbortSignal,
          rules?: Rules): Promise<unknown> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#stopped) throw this.#stopped;
      const deadline = performance.now() + timeoutMs;
      const call: Call = { message, number: ++this.#numbers, isAsk, deadline, resolve, reject,
        rules, sentOn: undefined, unlisten: undefined, group: undefined, index: 0 };
      if (this.#queued.size || !this.#send(call, timeoutMs)) this.#enqueue(call);
      else if (!this.#open.get(call.number)) return;
      this.#timeouts.add(call, timeoutMs);
      if (signal) call.unlisten = onAbort(signal, () => this.#cancel(call, signal.reason));
    });
  }

  async flush(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const last = this.#numbers;
    const unsent = () => [...this.#queued].filter((call) => !call.isAsk && call.number <= last);
    const newest = unsent().at(-1);
    let goal: number | undefined;
    const confirmed = () => {
      if (goal === undefined && newest && (this.#queued.has(newest) || unsent().length)) {
        return false;
      }
      return this.#tells.settled >= (goal ??= this.#tells.sent);
    };
    if (!await this.#changed.until(confirmed, timeoutMs, signal)) {
      const count = unsent().length + (goal ?? this.#tells.sent) - this.#tells.settled;
      throw new UndeliveredError(count, `still pending after ${timeoutMs} ms; flush again`);
    }
    this.#tells.check();
  }

  /** Refuses new calls. */
  stop(): void {
    this.#stopped = new ClosedError();
  }

  get unsent(): number {
    return this.#queued.size;
  }

  get unconfirmedTells(): number {
    return this.#tells.sent - this.#tells.settled;
  }

  /** Resolves once no call is waiting to be sent. */
  async sent(): Promise<void> {
    await this.#changed.until(() => !this.#queued.size, DAY_MS);
  }

  /** Returns how many of them were tells. */
  failQueued(error: ShardbusError, spares?: (message: Message) => boolean): number {
    const failing = [...this.#queued].filter(({ message }) => !spares?.(message));
    for (const call of failing) this.#fail(call, error);
    this.#changed.notify();
    return failing.filter(({ isAsk }) => !isAsk).length;
  }

  opened(session: Session): void {
    this.#session = session;
    this.#drain();
  }

  received(envelope: Envelope): void {
    const { 0: kind, 2: correlation, 3: first } = envelope;
    if (kind === Kind.credit) return this.#drain();
    if (kind !== Kind.reply && kind !== Kind.error) return;
    const call = typeof correlation === "number" ? this.#open.get(correlation) : undefined;
    if (kind === Kind.error) {
      const error = errorFromBody(envelope.slice(3));
      if (call) this.#fail(call, missingFeature(call, error) ?? error);
      if (correlation === null) {
        this.#tells.refused(error);
        this.warn(`the node refused a message: ${error.message}`);
      }
    } else if (call) {
      this.#forget(call);
      try {
        call.resolve(call.rules ? read(first as Uint8Array | undefined, call.rules) : first);
      } catch (error) {
        call.reject(error);
      }
    }
    this.#changed.notify();
  }

  /** New calls wait for another session. This one may still answer its asks. */
  draining(session: Session): void {
    if (this.#session === session) this.#session = undefined;
    this.drains++;
  }

  acknowledged(session: Session): void {
    if (this.#carrier !== session) return;
    this.#carrier = undefined;
    this.#tells.settleAll();
    this.#drain();
  }

  /** Waits for a session's tells and asks, except those of watches, which any node can continue. */
  async answered(session: Session, timeoutMs: number): Promise<void> {
    const asks = this.#openOn(session).filter(({ message }) => message.type !== WATCH_TYPE);
    await this.#changed.until(() => {
      while (asks.length && !this.#open.get(asks.at(-1)!.number)) asks.pop();
      return !asks.length && (this.#carrier !== session || !this.unconfirmedTells);
    }, timeoutMs);
  }

  /** Returns how many tells the session has left unconfirmed. */
  closed(session: Session, why: ShardbusError): number {
    let lost = 0;
    if (this.#session === session) this.#session = undefined;
    if (this.#carrier === session) {
      this.#carrier = undefined;
      lost = this.#tells.sessionLost(why.message);
      if (lost) this.warn(`${lost} tells may be lost, because the session ended: ${why.message}`);
    }
    const error = new ShardbusError("unknown_outcome", `the session ended: ${why.message}`);
    for (const call of this.#openOn(session)) this.#fail(call, error);
    this.#drain();
    return lost;
  }

  #openOn(session: Session): Call[] {
    return this.#open.values().filter(({ sentOn }) => sentOn === session);
  }

  #enqueue(call: Call): void {
    const bytes = this.#queuedBytes + call.message.payload.length;
    if (this.#queued.size >= MAX_QUEUED || bytes > MAX_QUEUED_BYTES) {
      throw new ShardbusError("overloaded", `${this.#queued.size} messages of `
        + `${this.#queuedBytes} bytes are waiting to be sent; await some before making more calls`);
    }
    this.#queued.add(call);
    this.#queuedBytes = bytes;
  }

  #drain(): void {
    for (const call of this.#queued) {
      const left = Math.ceil(call.deadline - performance.now());
      if (left <= 0) this.#fail(call, this.#notSent(call));
      else if (!this.#send(call, left)) break;
    }
    this.#changed.notify();
  }

  /** Returns false if the call has to wait. */
  #send(call: Call, timeLeftMs: number): boolean {
    const session = this.#session;
    if (!session || (this.#carrier ??= session) !== session) return false;
    const { type, id, method, payload } = call.message;
    // The numbers of activations and turns would name others at this node.
    const headers = hasMoved(call.message, session)
      ? { ...call.message.headers, $act: undefined, $chain: undefined } : call.message.headers;
    const envelope: Envelope = call.isAsk
      ? [Kind.ask, GREETED, call.number, type, id, method, null, null, timeLeftMs, 0, headers,
        payload]
      : [Kind.tell, GREETED, null, type, id, method, null, null, 0, 0, headers, payload];
    const objection = objectionOf(session, call.message, envelope);
    if (objection) this.#fail(call, objection);
    else if (!session.spend(envelope)) return false;
    else if (call.isAsk) {
      this.#dequeue(call);
      this.#open.add(call);
      call.sentOn = session;
    } else {
      this.#tells.sent++;
      this.#tells.confirm(session);
      this.#forget(call);
      call.resolve();
    }
    return true;
  }

  #expire(call: Call): void {
    if (this.#queued.has(call)) return this.#withdraw(call, this.#notSent(call));
    this.#graces.add(call, REPORT_GRACE_MS);
  }

  #giveUp(call: Call): void {
    const { type, method } = call.message;
    this.#withdraw(call, new ShardbusError("timeout",
      `no reply from ${type}.${method} in time; it may still take effect`));
  }

  #notSent({ isAsk, message }: Call): ShardbusError {
    const why = !this.#session ? "no node is connected"
      : this.#carrier?.drained ? `${this.#carrier.endpoint} is still passing on earlier calls`
      : "the node is applying backpressure";
    return new ShardbusError(isAsk ? "expired" : "overloaded",
      `${message.type}.${message.method} was not sent in time because ${why}; try again later`);
  }

  #cancel(call: Call, reason: unknown): void {
    call.sentOn?.withdraw(call.number, call.message.type, call.message.id);
    this.#withdraw(call, reason);
  }

  #withdraw(call: Call, error: unknown): void {
    const wasFirst = this.#queued.values().next().value === call;
    this.#fail(call, error);
    if (wasFirst) this.#drain(); // a smaller message may fit the credit
    else this.#changed.notify();
  }

  #fail(call: Call, error: unknown): void {
    this.#forget(call);
    call.reject(error);
  }

  #forget(call: Call): void {
    if (!this.#open.delete(call.number)) this.#dequeue(call);
    Timeouts.remove(call);
    call.unlisten?.();
  }

  #dequeue(call: Call): void {
    if (this.#queued.size && this.#queued.delete(call)) {
      this.#queuedBytes -= call.message.payload.length;
    }
  }
}

/** To an older node, a reserved type is one that nobody hosts, and `$follow` is no read. */
function missingFeature({ message, sentOn }: Call,
                        { code }: ShardbusError): ShardbusError | undefined {
  if (code === "invalid_argument" && message.readsEvents && sentOn && !sentOn.has("enqueue")) {
    return new ShardbusError("version_mismatch",
      `the node ${sentOn.endpoint} cannot read events; upgrade it to 0.4.0`);
  }
  const needed = RESERVED_TYPES.get(message.type);
  if (code !== "no_such_type" || !needed || !sentOn || sentOn.has(needed.feature)) return undefined;
  return new ShardbusError("version_mismatch", `the node ${sentOn.endpoint} ${needed.text}`);
}

function hasMoved({ origin }: Message, session: Session): boolean {
  return !!origin && origin.host.session !== session;
}

function objectionOf(session: Session, message: Message,
                     envelope: Envelope): ShardbusError | undefined {
  const { limits, features } = session.welcome;
  const frameBytes = limits?.frame_bytes ?? Infinity;
  const overflows = message.payload.length + HEAD_BYTES > frameBytes
    && encode(envelope).length > frameBytes;
  if (message.payload.length > session.payloadLimit || overflows
      || message.id.length > (limits?.id_bytes ?? Infinity)) {
    return new ShardbusError("too_large", `a message of ${encode(envelope).length} bytes exceeds `
      + `the node's limits ${JSON.stringify(limits)}`);
  }
  if (message.origin?.revoked && hasMoved(message, session)) { // its own node would refuse it
    return new ShardbusError("stale_owner", "the sending entity has been replaced; stop its work");
  }
  if (message.repeats && !features?.includes("lifecycle")) {
    return new ShardbusError("config_mismatch", `${session.endpoint} is too old to deduplicate`);
  }
  return undefined;
}
