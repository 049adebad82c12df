// The test types of the conformance suite.

import { createHash } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { type Context, defineEntity, Refusal, type Schedule, ShardbusError } from "shardbus";

interface State { total: bigint; blob: Uint8Array }
interface Change { add: number | bigint; fill: number }
interface Target { type: string; id: string; method: string; payload: unknown }
interface Timer { name: string; ms: number; periodic: boolean; amount: number }
type Self = Context<State, Change>;

const PATTERN = Uint8Array.from({ length: 251 }, (_, index) => index);

export function write(message: object): void {
  process.stdout.write(`${JSON.stringify(message)}\n`);
}

function announce(self: Self, event: string, reason?: string): void {
  write({ event, type: self.type, id_hex: Buffer.from(self.idBytes).toString("hex"), reason });
}

function schedule({ ms, periodic, amount }: Timer): Schedule {
  return { method: "add", payload: amount, [periodic ? "everyMs" : "afterMs"]: ms };
}

const handlers = {
  echo: (_: Self, value: unknown) => value,
  id: (self: Self) => self.idBytes,
  add(self: Self, add: number | bigint) {
    self.emit({ add, fill: 0 });
    return self.state.total;
  },
  fail(self: Self, add: number) {
    self.emit({ add, fill: 0 });
    throw new Error("failed on purpose");
  },
  refuse() {
    throw new Refusal("invalid_argument", "refused on purpose");
  },
  sleep(self: Self, ms: number) {
    announce(self, "sleeping");
    return setTimeout(ms, ms);
  },
  fill: (self: Self, fill: number) => self.emit({ add: 0, fill }),
  inflate: (_: Self, size: number) => new Uint8Array(size),
  trace: (self: Self) => [self.traceparent ?? "", self.tracestate ?? ""],
  async relay(self: Self, { type, id, method, payload }: Target) {
    try {
      return { value: await self.entity(type, id).ask(method, payload, { timeoutMs: 30_000 }) };
    } catch (error) {
      if (!(error instanceof ShardbusError)) throw error;
      return { error: error.code };
    }
  },
  send: (self: Self, to: Target) => self.entity(to.type, to.id).tell(to.method, to.payload),
  timer: (self: Self, timer: Timer) => self.setTimer(timer.name, schedule(timer)),
  cancel_timer: (self: Self, name: string) => self.cancelTimer(name),
  passivate: (self: Self) => self.passivate(),
  reminder: (self: Self, timer: Timer) => self.setReminder(timer.name, schedule(timer)),
  cancel_reminder: (self: Self, name: string) => self.cancelReminder(name),
  erase: (self: Self) => self.erase(),
};

export const TYPES = ([["probe", "none"], ["ledger", "state"], ["journal", "events"]] as const).map(
  ([name, persistence]) => defineEntity(name, {
    shards: 16,
    persistence,
    snapshotEvery: 5,
    state: (): State => ({ total: 0n, blob: new Uint8Array() }),
    load: (saved: State) => ({ ...saved, total: BigInt(saved.total) }),
    apply(state, { add, fill }: Change) {
      state.total += BigInt(add);
      if (fill) state.blob = Buffer.alloc(fill, PATTERN);
    },
    onActivate: (self) => announce(self, "activated"),
    onDeactivate: (self, reason) => announce(self, "deactivated", reason),
    handlers,
    queries: {
      get: ({ state }) => state.total,
      digest: ({ state }) => createHash("sha256").update(state.blob).digest("hex"),
      revision: (self) => self.revision,
    },
  }));
