// The entry point `shardbus/testing`. lib/docs/testing.md is the guide.

import { type Broker, startBroker } from "./broker.js";
import * as check from "./checks.js";
import { Client } from "./client.js";
import { DeadLetter, type NOTICE } from "./dead-letter.js";
import type { AnyMethods, EntityId, EntityRef } from "./entity-ref.js";
import { EntityType } from "./entity-type.js";
import { escaping, type Warn } from "./log.js";
import type { ValueOf } from "./shape.js";
import { Worker } from "./worker.js";

const TIMEOUT_MS = 10_000;
const TIMEOUTS_PER_ADVANCE = 30;
// With the long times, a session outlasts a stop in a debugger.
const FLAGS = ["--testing", "--builtin-types=false", "--log-level=warn", "--lease-time=600s",
  "--ping-interval=60s"];

export interface ClusterOptions {
  /** Rebuilds a durable entity from its stored bytes between any two messages. Default: true. */
  recover?: boolean;
  /** Real time for all that is due at one instant (default 10000). An advance gets 30 of these. */
  timeoutMs?: number;
  /** Further flags of shardbusd. */
  flags?: readonly string[];
  /** Gets what handlers throw. Default: the console. */
  warn?: Warn;
}

/** A private broker with a memory store and a clock that the test moves, and a worker for it. */
export class Cluster implements AsyncDisposable {
  static async start(types: readonly EntityType[], options: ClusterOptions = {}): Promise<Cluster> {
    const { recover = true, flags = [] } = options;
    const timeoutMs = check.duration("timeoutMs", options.timeoutMs ?? TIMEOUT_MS);
    const roles = new Set([types].flat().flatMap( // the worker refuses anything else
      (type) => type instanceof EntityType ? type.definition.roles ?? [] : []));
    const broker = await startBroker([...FLAGS, `--testing-recover=${recover}`,
      ...[...roles].map((role) => `--roles=${role}`), ...flags]);
    let report: Warn | undefined = escaping(options.warn);
    const warn: Warn = (...warning) => report?.(...warning);
    let worker: Worker | undefined;
    let client: Client | undefined;
    // The broker goes first, because a graceful stop would wait for stuck handlers.
    const close = async () => {
      report = undefined;
      await broker.kill();
      await Promise.allSettled([worker?.stop({ timeoutMs: 1 }), client?.close({ timeoutMs: 1 })]);
    };
    try {
      worker = await Worker.start(broker.address, types, { warn, maxPauseMs: check.DAY_MS });
      client = await Client.connect(broker.address, { warn });
      const cluster = new Cluster(broker, client, timeoutMs, close);
      // Otherwise the first ask would spend its timeout waiting for the shards.
      await cluster.#control("test_advance", { timeout_ms: Math.max(timeoutMs, TIMEOUT_MS) });
      return cluster;
    } catch (error) {
      await close();
      throw error;
    }
  }

  private constructor(
    /** Has the `address` for further workers and clients, and the broker's `log()`. */
    readonly broker: Omit<Broker, "kill">,
    /** For queries, and for code that takes a client. `advance` waits for its earlier tells. */
    readonly client: Client,
    private readonly timeoutMs: number,
    /** Ends the broker and the worker, without running any hook. */
    readonly close: () => Promise<void>,
  ) {}

  entity<Methods = AnyMethods>(type: string | EntityType<Methods>,
                               id: EntityId): EntityRef<Methods> {
    return this.client.entity(type, id);
  }

  /** What handlers read from their context's `now`. It changes only in `advance`. */
  async now(): Promise<Date> {
    return new Date(Number(await this.#control("test_now")));
  }

  /**
   * Moves the clock, and resolves once all that came due has been handled, in order of due time.
   * Rejects with `timeout` if something does not end, and `no_such_type` if a message has no host.
   */
  async advance(ms: number): Promise<void> {
    await this.#control("test_advance",
      { ms: check.duration("ms", ms, 0, 100 * check.YEAR_MS), timeout_ms: this.timeoutMs });
  }

  /** Waits for all tells and stored messages that are due, without moving the clock. */
  settle(): Promise<void> {
    return this.advance(0);
  }

  /**
   * Drops all entities, timers and mailboxes without running a hook. Stored data survives.
   * A running handler is not waited for. It goes on, but its changes and messages are lost.
   */
  async crash(): Promise<void> {
    await this.#control("test_crash");
  }

  /** The stored messages that were given up, oldest first. */
  async deadLetters(): Promise<DeadLetter[]> {
    const letters: DeadLetter[] = [];
    for (let after = 0; ;) {
      const found = await this.#control("test_dead_letter", after) as
        [number, ValueOf<typeof NOTICE>] | null;
      if (!found) return letters;
      after = found[0];
      letters.push(new DeadLetter({ ...found[1], payload: found[1].payload ?? undefined }));
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #control(method: string, payload?: unknown): Promise<unknown> {
    const timeoutMs = Math.min(TIMEOUTS_PER_ADVANCE * this.timeoutMs, check.DAY_MS);
    return this.client.entity("$node", "").ask(method, payload, { timeoutMs });
  }
}
