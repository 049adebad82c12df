import { setImmediate } from "node:timers/promises";
import { Dealer } from "zeromq";
import { describe } from "./errors.js";
import type { Curve } from "./keys.js";
import { Output } from "./output.js";
import { type Envelope, FrameReader } from "./wire.js";

const FLUSH_BYTES = 64 << 10;
const FLUSH_ENVELOPES = 1024;

/** How ZeroMQ's own handshake failed (lib/wire/SECURITY.md). */
export type HandshakeFault = "auth" | "unclear";

export interface ConnectionEvents {
  received(envelope: Envelope, size: number): void;
  broken(why: string, fault?: HandshakeFault): void;
}

/** One TCP connection. What is sent during one task of the event loop shares frames. */
export class Connection {
  /** Sends what its owner has gathered. It is called before other envelopes, and before a flush. */
  writeGathered?: () => void;
  /** When the frame that is being read arrived, on the clock of `performance.now`. */
  receivedAt = 0;
  readonly #socket: Dealer;
  readonly #frame = new Output();
  #envelopes = 0;
  #maxEnvelopes = 1;
  #maxBytes = FLUSH_BYTES;
  #frames = 0;
  #flushing = false;

  constructor(endpoint: string, curve: Curve | undefined, readonly events: ConnectionEvents) {
    this.#socket = new Dealer({
      ...curve,
      ipv6: endpoint.includes("["),
      linger: 0,
      maxMessageSize: 2 << 20,
      reconnectInterval: 60_000, // never in practice: the next attempt has a new socket
      sendHighWaterMark: 0, // credit bounds both directions
      receiveHighWaterMark: 0,
      sendTimeout: 0,
    });
    this.#watch().catch(this.#fail);
    this.#socket.connect(endpoint);
    this.#read().catch(this.#fail);
  }

  limitFrames(envelopes = FLUSH_ENVELOPES, bytes = FLUSH_BYTES): void {
    this.#maxEnvelopes = Math.min(envelopes, FLUSH_ENVELOPES);
    this.#maxBytes = Math.min(bytes, FLUSH_BYTES);
  }

  /**
   * Returns the envelope's size, or 0 if that is above `maxBytes` and nothing is sent. One that
   * `overtakes` goes ahead of what has been gathered.
   */
  send(envelope: Envelope, overtakes = false, maxBytes = Infinity): number {
    if (!overtakes) this.writeGathered?.();
    const frame = this.#frame;
    const start = frame.position;
    frame.plain(envelope);
    const size = frame.position - start;
    if (size > maxBytes) {
      frame.position = start;
      return 0;
    }
    if (frame.position > this.#maxBytes) this.#sendFrame(start);
    if (++this.#envelopes >= this.#maxEnvelopes || size > this.#maxBytes) this.#sendFrame();
    this.flushSoon();
    return size;
  }

  flush(): void {
    this.writeGathered?.();
    this.#sendFrame();
  }

  /** A tick follows all pending promise callbacks, each of which may send more. */
  flushSoon(): void {
    if (!this.#flushing) process.nextTick(this.#onTick);
    this.#flushing = true;
  }

  close(graceful: boolean): void {
    if (this.#socket.closed) return;
    if (graceful) {
      this.flush();
      this.#socket.linger = 1000;
    }
    this.#socket.close();
  }

  readonly #onTick = (): void => {
    this.flush();
    this.#flushing = false;
  };

  #sendFrame(size = this.#frame.position): void {
    if (!size) return;
    const data = this.#frame.take(size);
    this.#envelopes = 0;
    if (!this.#socket.closed) this.#socket.send(data).catch(this.#fail);
  }

  readonly #fail = (error: unknown): void => {
    if (!this.#socket.closed) this.events.broken(describe(error));
  };

  async #read(): Promise<void> {
    for await (const [frame] of this.#socket) {
      this.#frames++;
      if (!frame) continue;
      this.receivedAt = performance.now();
      const reader = new FrameReader(frame);
      while (reader.position < frame.length && !this.#socket.closed) {
        const start = reader.position;
        this.events.received(reader.read() as Envelope, reader.position - start);
      }
    }
  }

  /** Reads to the end, also after a failure: libzmq blocks on a monitor that nobody reads. */
  async #watch(): Promise<void> {
    let fault: HandshakeFault | undefined = "unclear";
    for await (const { type } of this.#socket.events) {
      if (type === "handshake") fault = undefined;
      else if (type === "handshake:error:auth") fault = "auth";
      else if (type === "connect:retry") await this.#report("the connection was refused");
      else if (type === "disconnect") await this.#report("the connection was closed", fault);
    }
  }

  /** The monitor's event may overtake the last frames, so let the reader finish first. */
  async #report(why: string, fault?: HandshakeFault): Promise<void> {
    for (let seen = -1; seen !== this.#frames;) {
      seen = this.#frames;
      await setImmediate();
      await setImmediate();
    }
    if (!this.#socket.closed) this.events.broken(why, fault);
  }
}
