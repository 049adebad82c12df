// The entry point `shardbus/testing`. lib/docs/entities/testing.md is the guide.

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
const LAST_LOOK_MS = 5000;
const TIMEOUTS_PER_ADVANCE = 30;
// With the long times, a session outlasts a stop in a debugger.
const FLAGS = ["--testing", "--builtin-types=false", "--log-level=warn", "--lease-time=600s",
  "--ping-interval=60s"];

export interface ClusterOptions {
  /** Rebuilds a durable entity from its stored bytes between any two messages. Default: true. */
  recover?: boolean;
  /** Where the clock starts. Default: the present. */
  startAt?: Date;
  /** Real time for all that is due at one instant (default 10000). An advance gets 30 of these. */
  timeoutMs?: number;
  /** Flags of shardbusd, which win over the kit's own. */
  flags?: readonly string[];
  /** Gets what handlers throw. Default: the console. */
  warn?: Warn;
}

/** A private broker with a memory store and a clock that the test moves, and a worker for it. */
export class Cluster implements AsyncDisposable {
  #lastRead = 0; // the number of a dead letter

  static async start(types: readonly EntityType[], options: ClusterOptions = {}): Promise<Cluster> {
    const { recover = true, flags = [], startAt } = options;
    if (startAt !== undefined && !(startAt instanceof Date && startAt.getTime() >= 0)) {
      throw check.invalid("startAt", startAt, "use a Date from 1970 on");
    }
    const timeoutMs = check.duration("timeoutMs", options.timeoutMs ?? TIMEOUT_MS);
    const roles = new Set([types].flat().flatMap( // the worker refuses anything else
      (type) => type instanceof EntityType ? type.definition.roles ?? [] : []));
    const given = new Set(flags.map((flag) => flag.split("=")[0]));
    const defaults = FLAGS.filter((flag) => !given.has(flag.split("=")[0]));
    const broker = await startBroker([...defaults, `--testing-recover=${recover}`,
      ...[...roles].map((role) => `--roles=${role}`), ...flags]);
    let report: Warn | undefined = escaping(options.warn);
    const warn: Warn = (...warning) => report?.(...warning);
    const workers = new Set<Worker>();
    const deploy = async (release: readonly EntityType[]) => {
      const earlier = [...workers];
      // It attaches first, so that a refusal changes nothing and states in memory can move to it.
      workers.add(await Worker.start(broker.address, release, { warn, maxPauseMs: check.DAY_MS }));
      for (const worker of earlier) {
        await worker.stop({ timeoutMs }).finally(() => workers.delete(worker));
      }
    };
    let client: Client | undefined;
    // The broker goes first, because a graceful stop would wait for stuck handlers.
    const close = async () => {
      report = undefined;
      await broker.kill();
      await Promise.allSettled([...[...workers].map((worker) => worker.stop({ timeoutMs: 1 })),
        client?.close({ timeoutMs: 1 })]);
    };
    try {
      client = await Client.connect(broker.address, { warn });
      const cluster: Cluster = new Cluster(broker, client, timeoutMs, deploy,
        () => cluster.#warnOfUnread(warn).finally(close));
      if (startAt) await cluster.#control("test_start_at", { ms: startAt.getTime() });
      await deploy(types);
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
    /**
     * Replaces the running types with a new release. Stored data, reminders and the clock stay.
     * If the node refuses it, this rejects with `config_mismatch` and the earlier one goes on.
     */
    readonly deploy: (types: readonly EntityType[]) => Promise<void>,
    /** Ends the broker and the worker, without running any hook. */
    readonly close: () => Promise<void>,
  ) {}

  entity<Methods = AnyMethods, Event = unknown>(type: string | EntityType<Methods, unknown, Event>,
                                                id: EntityId): EntityRef<Methods, Event> {
    return this.client.entity(type, id);
  }

  /** What handlers read from their context's `now`. It changes only in `advance`. */
  async now(): Promise<Date> {
    return new Date(Number(await this.#control("test_now")));
  }

  /**
   * Moves the clock, and resolves once all that came due has been handled, in order of due time.
   * Rejects with `timeout` if something does not end, and `no_such_type` if a message has no host.
   * A Date is the time to move to.
   */
  async advance(ms: number | Date): Promise<void> {
    if (ms instanceof Date) {
      const now = await this.now();
      if (!(ms >= now)) throw check.invalid("the time", ms, `use ${now.toISOString()} or later`);
      ms = ms.getTime() - now.getTime();
    }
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

  /** The stored messages that were given up, oldest first. `close` warns of unread ones. */
  deadLetters(): Promise<DeadLetter[]> {
    return this.#lettersAfter(0);
  }

  async #warnOfUnread(warn: Warn): Promise<void> {
    // The test may have closed the client.
    const unread = await this.#lettersAfter(this.#lastRead, LAST_LOOK_MS).catch(() => []);
    if (!unread[0]) return;
    const { type, id, method, error, text } = unread[0];
    warn(`the test left ${unread.length} dead letter(s), first ${method} to ${type} "${id}" `
      + `(${error}: ${text}); fix the cause, or read cluster.deadLetters()`);
  }

  async #lettersAfter(after: number, limitMs?: number): Promise<DeadLetter[]> {
    const letters: DeadLetter[] = [];
    for (;;) {
      const found = await this.#control("test_dead_letter", after, limitMs) as
        [number, ValueOf<typeof NOTICE>] | null;
      if (!found) return letters;
      this.#lastRead = after = found[0];
      letters.push(new DeadLetter({ ...found[1], payload: found[1].payload ?? undefined }));
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #control(method: string, payload?: unknown, limitMs = check.DAY_MS): Promise<unknown> {
    const timeoutMs = Math.min(TIMEOUTS_PER_ADVANCE * this.timeoutMs, limitMs);
    return this.client.entity("$node", "").ask(method, payload, { timeoutMs });
  }
}
