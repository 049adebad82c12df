// A node that does only what a test tells it to.

import { EventEmitter, once } from "node:events";
import type { TestContext } from "node:test";
import { decodeMulti, encode } from "@msgpack/msgpack";
import { Router } from "zeromq";

export const Kind = {
  tell: 1, ask: 2, reply: 3, error: 4, hello: 10, welcome: 11, reject: 12, noSession: 13,
  goodbye: 14, ping: 15, pong: 16, credit: 17, pressure: 21, withdraw: 22, drain: 23, fin: 24,
  finAck: 25, done: 26, offer: 73, invoke: 74, cancel: 77, completed: 78,
} as const;
export const OLD_FEATURES = ["lifecycle", "transfer", "calls", "workers"];
export const PATIENT = { timeoutMs: 3_600_000 };

const PATIENCE_MS = 30_000;
const arrivals = new EventEmitter();

/** Checks again whenever any scripted node has received a frame. */
export async function until<Found>(find: () => Found | undefined): Promise<Found> {
  const signal = AbortSignal.timeout(PATIENCE_MS);
  for (;;) {
    const found = find();
    if (found) return found;
    await once(arrivals, "frame", { signal });
  }
}

/** The node's end of one connection. */
export class Peer {
  readonly received: unknown[][] = [];
  readonly #taken = new Set<unknown[]>();

  constructor(readonly node: ScriptedNode, private readonly id: Buffer) {}

  get hello(): Record<string, unknown> {
    return this.received[0]![3] as Record<string, unknown>;
  }

  /** A number stands for an envelope without a body. All share one frame. */
  send(...envelopes: (number | unknown[])[]): void {
    void this.node.socket.send([this.id, Buffer.concat(
      envelopes.map((each) => encode(typeof each === "number" ? [each, 0, null] : each)))]);
  }

  welcome(fields: object = {}): this {
    this.send([Kind.welcome, 0, null, { session: 1, credit: [1e6, 1e9],
      features: [...OLD_FEATURES, "close", "enqueue"], ...fields }]);
    return this;
  }

  reply(ask: unknown[], value: unknown): void {
    this.send([Kind.reply, 0, ask[2], encode(value)]);
  }

  /** Waits for the next envelope of this kind. */
  async take(kind: number): Promise<unknown[]> {
    const found = await until(
      () => this.received.find((each) => each[0] === kind && !this.#taken.has(each)));
    this.#taken.add(found);
    return found;
  }

  /** Returns the methods of all tells and asks, once the package has read what was sent to it. */
  async calls(): Promise<unknown[]> {
    this.send(Kind.ping);
    await this.take(Kind.pong);
    return this.received.filter(([kind]) => kind === Kind.tell || kind === Kind.ask)
      .map((call) => call[5]);
  }
}

export class ScriptedNode {
  readonly socket = new Router({ linger: 0, sendTimeout: 0 });
  /** The connections that the test has yet to take. */
  readonly arrived: Peer[] = [];
  address = "";

  static async start(t: TestContext): Promise<ScriptedNode> {
    const node = new ScriptedNode();
    await node.socket.bind("tcp://127.0.0.1:*");
    node.address = node.socket.lastEndpoint!;
    t.after(() => node.socket.close());
    void node.#read();
    return node;
  }

  next(): Promise<Peer> {
    return until(() => this.arrived.shift());
  }

  async accept(welcome?: object): Promise<Peer> {
    return (await this.next()).welcome(welcome);
  }

  async #read(): Promise<void> {
    const peers = new Map<string, Peer>();
    for await (const [id, frame] of this.socket) {
      const key = id!.toString("hex");
      const peer = peers.get(key) ?? new Peer(this, id!);
      if (!peers.has(key)) this.arrived.push(peer);
      peers.set(key, peer);
      peer.received.push(...decodeMulti(frame!) as Iterable<unknown[]>);
      arrivals.emit("frame");
    }
  }
}
