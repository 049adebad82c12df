import { CloseHandshake } from "./close-handshake.js";
import { Connection, type HandshakeFault } from "./connection.js";
import { ShardbusError } from "./errors.js";
import type { Curve } from "./keys.js";
import { type Credit, type Envelope, Kind, PAYLOAD_BYTES, type Welcome } from "./wire.js";

const HELLO_INTERVAL_MS = 1000;
const HELLO_ATTEMPTS = 3;

export interface SessionEvents {
  /** May throw a ShardbusError to decline the node. */
  opened(session: Session): void;
  /** Gets every envelope of an open session, after the session itself has acted on it. */
  received(session: Session, envelope: Envelope, size: number): void;
  /** FIN is sent, so no call or reply may follow. Another session may open beside this one. */
  draining(session: Session, lastHost: boolean): void;
  /** FIN_ACK has come. */
  acknowledged(session: Session): void;
  /** Comes with each periodic PING. */
  ticked?(): void;
  /** Only follows `opened`. */
  closed(session: Session, why: ShardbusError): void;
}

export interface Ending {
  error: ShardbusError;
  opened: boolean;
  /** The node has sent DRAIN, so nothing has failed. */
  drained?: boolean;
  fault?: HandshakeFault;
  retryAfterMs?: number;
}

/** One handshake and what lasts as long: liveness, the worker's lease and the credit to send. */
export class Session {
  readonly ended: Promise<Ending>;
  /** Resolves when the next session is needed: at DRAIN, or else at the end. */
  readonly retired: Promise<Ending>;
  state: "handshake" | "open" | "ended" = "handshake";
  welcome: Welcome = { session: 0, credit: [0, 0] };
  readonly connection: Connection;
  readonly #began = performance.now();
  readonly #credit: Credit = [0, 0];
  readonly #spent: Credit = [0, 0];
  readonly #pings: { sent: number; answered?: () => void }[] = [];
  readonly #close = new CloseHandshake({
    drain: (lastHost) => {
      this.send(Kind.fin);
      this.events.draining(this, lastHost);
      this.#retire({ error: this.#unreachable("it is draining"), opened: true, drained: true });
    },
    acknowledged: () => this.events.acknowledged(this),
    done: () => this.leave(this.#unreachable("the node has closed the session")),
  });
  #resolve!: (ending: Ending) => void;
  #retire!: (ending: Ending) => void;
  #timer: NodeJS.Timeout;
  #silentMs = 0;
  #leasedAt = this.#began;

  constructor(readonly endpoint: string, curve: Curve | undefined, hello: object,
              private readonly events: SessionEvents) {
    this.ended = new Promise((resolve) => this.#resolve = resolve);
    this.retired = Promise.race([this.ended, new Promise<Ending>((done) => this.#retire = done)]);
    this.connection = new Connection(endpoint, curve, {
      received: (envelope, size) => this.#receive(envelope, size),
      broken: (why, fault) => this.end(this.#unreachable(why), { fault }),
    });
    let attempts = 0;
    const sendHello = () => {
      if (attempts++ < HELLO_ATTEMPTS) this.send(Kind.hello, hello);
      else this.end(this.#unreachable("no answer to the handshake"));
    };
    this.#timer = setInterval(sendHello, HELLO_INTERVAL_MS);
    sendHello();
  }

  /** Whether the node has sent DRAIN. It stays true after the end. */
  get drained(): boolean {
    return this.#close.begun;
  }

  get payloadLimit(): number {
    return this.welcome.limits?.payload_bytes ?? PAYLOAD_BYTES;
  }

  /** Whether the node has the feature of lib/wire/CALLS.md. */
  get hasCalls(): boolean {
    return this.has("calls");
  }

  has(feature: string): boolean {
    return this.welcome.features?.includes(feature) ?? false;
  }

  /** Whether a worker may start a handler at this time of `performance.now`. */
  isLeased(now: number): boolean {
    return now - this.#leasedAt < (this.welcome.worker_lease_ms || Infinity);
  }

  get overdrawnBytes(): number {
    return Math.max(0, this.#spent[1] - this.#credit[1]);
  }

  /** Sends an envelope that has no correlation and needs no credit. */
  send(kind: number, ...body: unknown[]): void {
    this.connection.send([kind, 0, null, ...body]);
  }

  /** Cancels an ask that was sent, if the node is able to. */
  withdraw(correlation: number, type: string, id: Uint8Array): void {
    if (this.hasCalls) this.connection.send([Kind.withdraw, 0, correlation, type, id]);
  }

  /** Sends the envelope if there is credit for it, or regardless with `overdraw`. */
  spend(envelope: Envelope, overdraw = false, overtakes = false): boolean {
    const spent = this.#spent;
    if (!overdraw && spent[0] >= this.#credit[0]) return false;
    const size = this.connection.send(envelope, overtakes,
      overdraw ? Infinity : this.#credit[1] - spent[1]);
    if (!size) return false;
    spent[0]++;
    spent[1] += size;
    return true;
  }

  /** Calls back once the node has accepted all that was sent before; never if the session ends. */
  ping(answered?: () => void): void {
    this.#pings.push({ sent: performance.now(), answered });
    this.send(Kind.ping);
  }

  leave(why: ShardbusError): void {
    const open = this.state === "open";
    if (open) this.send(Kind.goodbye);
    this.connection.close(open);
    this.end(why);
  }

  end(error: ShardbusError, details: Partial<Ending> = {}): void {
    if (this.state === "ended") return;
    const opened = details.opened ?? this.state === "open";
    this.state = "ended";
    clearInterval(this.#timer);
    this.connection.close(false);
    if (opened) this.events.closed(this, error);
    this.#resolve({ error, opened, ...details });
  }

  #unreachable(why: string): ShardbusError {
    return new ShardbusError("unreachable", `${this.endpoint}: ${why}`);
  }

  #receive(envelope: Envelope, size: number): void {
    const { 0: kind, 3: first, 4: second } = envelope;
    this.#silentMs = 0;
    if (kind === Kind.welcome) return this.#open(first as Welcome);
    if (kind === (this.state === "open" ? Kind.noSession : Kind.reject)) {
      const { code, text, retry_after_ms: retryAfterMs } =
        first as { code: number; text?: string; retry_after_ms?: number };
      return this.end(new ShardbusError(code, `${this.endpoint}: ${text ?? ""}`), { retryAfterMs });
    }
    if (this.state !== "open") return;
    if (kind === Kind.ping) this.send(Kind.pong);
    else if (kind === Kind.credit) this.#grant([first, second] as Credit);
    else if (kind === Kind.pong) {
      const ping = this.#pings.shift();
      this.#leasedAt = ping?.sent ?? this.#leasedAt;
      ping?.answered?.();
    } else if (kind >= Kind.drain && kind <= Kind.done) this.#close.received(kind, first);
    if (this.state === "open") this.events.received(this, envelope, size);
  }

  #grant([envelopes, bytes]: Credit): void {
    this.#credit[0] = Math.max(this.#credit[0], envelopes);
    this.#credit[1] = Math.max(this.#credit[1], bytes);
  }

  #open(welcome: Welcome): void {
    if (this.state === "open") {
      if (welcome.session !== this.welcome.session) this.end(this.#unreachable("a new session"));
      return;
    }
    this.state = "open";
    this.welcome = welcome;
    this.#grant(welcome.credit);
    this.connection.limitFrames(welcome.limits?.batch, welcome.limits?.frame_bytes);
    clearInterval(this.#timer);
    this.#keepAlive(welcome.ping_ms ?? 0, welcome.worker_lease_ms ?? 0);
    try {
      this.events.opened(this);
    } catch (error) {
      if (!(error instanceof ShardbusError)) throw error;
      this.end(error, { opened: false });
    }
  }

  /** Silence is counted in ticks, so that a pause of this process is not blamed on the node. */
  #keepAlive(pingMs: number, leaseMs: number): void {
    const period = Math.min(pingMs || Infinity, leaseMs / 4 || Infinity);
    if (period === Infinity) return;
    this.#timer = setInterval(() => {
      this.events.ticked?.();
      if (pingMs && this.#silentMs >= Math.max(4 * pingMs, leaseMs)) {
        this.end(this.#unreachable(`silent for ${this.#silentMs} ms`));
      } else {
        this.#silentMs += period;
        this.ping();
      }
    }, period);
  }
}
