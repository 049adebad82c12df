// The scripted types of the conformance suite.

import { EventEmitter } from "node:events";
import { existsSync } from "node:fs";
import {
  type Context, type DeadLetter, defineEntity, type EntityType, Refusal, Rejected,
} from "shardbus";
import { write } from "./entities.js";

interface Step {
  do: string; name: string; amount: number; ms: number; details: unknown;
  type: string; id: string; method: string; steps: Step[]; count: number;
}
type Self = Context<{ total: number }, number>;
type Policy = [attempts: number, backoffMs: number, maxBackoffMs: number] | [];

export interface Deployment {
  version?: number; methods?: string[]; redelivery?: Record<string, Policy>; hooked?: string[];
  roles?: string[]; spread_zones?: boolean; max_concurrency?: number;
  on_deactivate?: "none" | "added_later";
}

const gates = new Map<string, { opened: Promise<void>; open(): void }>();
/** A worker cannot see that a handler has added a listener to this. */
const openings = new EventEmitter().setMaxListeners(0);

export function gate(name: string) {
  let open!: () => void;
  const opened = new Promise<void>((done) => open = done);
  if (!gates.has(name)) gates.set(name, { opened, open });
  return gates.get(name)!;
}

export function openGate(name: string): void {
  gate(name).open();
  openings.emit(name);
}

export function wait({ signal }: Pick<Self, "signal">, name: string): Promise<void> {
  write({ event: "waiting", name });
  return new Promise((resolve, reject) => {
    void gate(name).opened.then(resolve);
    signal.addEventListener("abort", () => {
      write({ event: "signalled", name });
      reject(signal.reason as Error);
    });
  });
}

function block(name: string): void {
  write({ event: "waiting", name });
  while (!existsSync(name)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
}

function perform(self: Self, step: Step): unknown {
  const { name, type, id, method, steps } = step;
  const schedule = { method: "run", payload: steps, afterMs: step.ms };
  switch (step.do) {
    case "add": return self.emit(step.amount);
    case "get": return self.state.total;
    case "say": return write({ event: "said", name });
    case "say_id": return write({ event: "said", name, message_id: self.messageId });
    case "exit": return process.exit(3);
    case "wait": return wait(self, name);
    case "block": return block(name);
    case "reject": throw new Rejected(name, step.details);
    case "return_rejection": return new Rejected(name, step.details);
    case "refuse": throw new Refusal("invalid_argument", "refused on purpose");
    case "caller": return self.caller && [self.caller.type, self.caller.id];
    case "now": return self.now.getTime();
    case "message_id": return [self.messageId, self.messageId];
    case "timer": return self.setTimer(name, schedule);
    case "reminder": return self.setReminder(name, schedule);
    case "tell": return self.entity(type, id).tell(method, steps);
    case "tell_later": return void gate(name).opened.then(() => {
      self.entity(type, id).tell(method, null, { timeoutMs: 600_000 }).catch(console.error);
      write({ event: "told", name });
    });
    case "tell_on_open": return void openings.once(name, () => {
      if (step.amount) self.state.total += step.amount;
      self.entity(type, id).tell("$activate").catch(console.error);
      write({ event: "told", name });
    });
    case "add_on_open": return void openings.once(name, () => self.state.total += step.amount);
    case "leave_ask": return void self.entity(type, id).ask(method, steps, { timeoutMs: 600_000 });
    case "leave_enqueue": return void self.entity(type, id).enqueue(method, steps);
    case "ask": return Promise.all(Array.from({ length: step.count }, () =>
      self.entity(type, id).ask(method, steps, { timeoutMs: 600_000 }))).then(([reply]) => reply);
    default: throw new Error(`unknown step ${step.do}`);
  }
}

async function run(self: Self, steps: Step[]): Promise<unknown> {
  let result: unknown;
  for (const step of steps) result = await perform(self, step);
  return result;
}

function onDeadLetter(self: Self, letter: DeadLetter): void {
  const { type, idBytes, method, error, text, payload = "omitted" } = letter;
  self.emit(100);
  write({ event: "dead_letter", name: self.id, type, id_hex: Buffer.from(idBytes).toString("hex"),
    method, error, text, payload });
}

export function scriptedTypes(prefix: string, given: Deployment): EntityType[] {
  const { "": redelivery, ...methodRedelivery } = Object.fromEntries(
    Object.entries(given.redelivery ?? {}).map(([method, [maxAttempts, backoffMs, maxBackoffMs]]) =>
      [method, { maxAttempts, backoffMs, maxBackoffMs }]));
  const added = Object.fromEntries(given.methods?.map((method) => [method, run]) ?? []);
  const onDeactivate = ({ id }: { id: string }) => id === "stuck" && gate("never").opened;
  const types = (["none", "state", "events"] as const).map(
    (persistence) => defineEntity(`${prefix}_${persistence}`, {
      shards: 4,
      persistence,
      maxConcurrency: given.max_concurrency,
      version: given.version,
      upgradeState: (saved) => saved,
      upgradeEvent: (event) => event,
      redelivery,
      methodRedelivery,
      onDeadLetter: given.hooked?.includes(persistence) ? onDeadLetter : undefined,
      roles: given.roles,
      spreadZones: given.spread_zones,
      state: () => ({ total: 0 }),
      apply: ({ total }, amount: number) => ({ total: total + amount }),
      onActivate: ({ id }) => write({ event: "activated", name: id }),
      onDeactivate: given.on_deactivate ? undefined : onDeactivate,
      handlers: { run, cancellable: run, ...added },
      cancellable: ["cancellable"],
      ...persistence === "state" && { queries: { read: run }, coalesce: ["read"] },
    }));
  if (given.on_deactivate === "added_later") {
    for (const { definition } of types) definition.onDeactivate = onDeactivate;
  }
  return types;
}
