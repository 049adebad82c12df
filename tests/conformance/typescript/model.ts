// The entity of the model-based test: it performs the steps that it is sent.

import { randomUUID } from "node:crypto";
import {
  type Context, defineEntity, type EntityType, Map as Tracked, Refusal, Rejected, shape,
} from "shardbus";
import { write } from "./entities.js";
import { gate, wait } from "./scripted.js";

interface Step { do: string; name: string; amount: number; type: string; id: string; steps: Step[] }
interface State { total: number; items: Map<string, number>; token: string }
interface Change { key: string; amount: number }
type Self = Context<State, Change>;

export interface Spec {
  type: string; persistence: "state" | "events"; snapshot_every: number; map: boolean;
  view: boolean; random: boolean; coalesce: boolean; max_concurrency: number;
  on_activate: Step[] | null; on_deactivate: Step[] | null;
}

function change(state: State, { key, amount }: Change): void {
  state.total = (state.total * 31 + amount) % 1000003;
  if (amount) state.items.set(key, amount);
  else state.items.delete(key);
}

async function task(self: Self, state: State, { name, steps }: Step): Promise<void> {
  await gate(name).opened;
  for (const step of steps) await performAll(self, state, [step]).catch(() => undefined);
  write({ event: "task_ended", name });
}

function perform(self: Self, state: State, step: Step): unknown {
  const { name, amount, steps } = step;
  const schedule = { method: "run", payload: steps, afterMs: amount };
  switch (step.do) {
    case "change": return change(state, { key: name, amount });
    case "emit": return self.emit({ key: name, amount });
    case "tell": return self.entity(step.type, step.id).tell("run", steps);
    case "reminder": return self.setReminder(name, schedule);
    case "timer": return self.setTimer(name, schedule);
    case "cancel_reminder": return self.cancelReminder(name);
    case "unless": return state.items.has(name) || performAll(self, state, steps);
    case "erase": return self.erase();
    case "passivate": return self.passivate();
    case "wait": return wait(self, name);
    case "reject": throw new Rejected(name);
    case "refuse": throw new Refusal("invalid_argument", "refused on purpose");
    case "throw": throw new Error("thrown on purpose");
    case "task": return void task(self, state, step);
    default: throw new Error(`unknown step ${step.do}`);
  }
}

async function performAll(self: Self, state: State, steps: Step[]): Promise<void> {
  for (const step of steps) await perform(self, state, step);
}

async function run(self: Self, steps: Step[]): Promise<unknown> {
  const { state } = self;
  await performAll(self, state, steps);
  return { ...state, items: new Map(state.items), revision: self.revision };
}

const hook = (steps: Step[] | null) =>
  steps ? (self: Self) => performAll(self, self.state, steps) : undefined;

export function modelType(spec: Spec): EntityType {
  return defineEntity(spec.type, {
    shards: 2,
    persistence: spec.persistence,
    snapshotEvery: spec.snapshot_every,
    maxConcurrency: spec.max_concurrency,
    state: (): State => ({ total: 0, items: spec.map ? new Tracked() : new Map<string, number>(),
      token: spec.random ? randomUUID() : "" }),
    stateShape: { total: 0, items: (spec.map ? shape.trackedMap : shape.map)("", 0), token: "" },
    eventShape: { key: "", amount: 0 },
    apply: change,
    storedView: spec.view ? ({ total, items }) => ({ total, count: items.size }) : undefined,
    onActivate: hook(spec.on_activate),
    onDeactivate: hook(spec.on_deactivate),
    handlers: { run, cancellable: run },
    queries: { read: run },
    cancellable: ["cancellable"],
    coalesce: spec.coalesce ? ["read"] : [],
  });
}
