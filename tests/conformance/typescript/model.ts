// The entity of the model-based test: it performs the steps that it is sent.

import { randomUUID } from "node:crypto";
import {
  type Context, define, defineEntity, type EntityType, Map as Tracked, Refusal, Rejected, shape,
} from "shardbus";
import { write } from "./entities.js";
import { gate, wait } from "./scripted.js";

interface Step { do: string; name: string; amount: number; type: string; id: string; steps: Step[] }
interface State { total: number; items: Map<string, number>; token: string; extra?: number }
interface Change { key: string; amount: number }
type Event = (Change | { mark: number }) & { $type?: string };
interface Keywords { steps: Step[]; bonus?: number | null }
type Self = Context<State, Event>;

export interface Spec {
  type: string; persistence: "state" | "events"; snapshot_every: number; map: boolean;
  view: boolean; random: boolean; coalesce: boolean; max_concurrency: number;
  on_activate: Step[] | null; on_deactivate: Step[] | null;
  release: 1 | 2; define: boolean; new_event: boolean;
}

function change(state: State, { key, amount }: Change): void {
  state.total = (state.total * 31 + amount) % 1000003;
  if (amount) state.items.set(key, amount);
  else state.items.delete(key);
}

const namesEvents = (spec: Spec) => spec.define || spec.new_event;
const changed = (spec: Spec, key: string, amount: number): Event =>
  ({ ...namesEvents(spec) && { $type: "Changed" }, key, amount });

function mark(state: State, amount: number): void {
  state.extra = (state.extra! * 7 + amount) % 1000003 + 1;
}

function applyInSecond(state: State, event: Event): void {
  if ("mark" in event) return mark(state, event.mark);
  change(state, event);
  if (state.extra || event.key === "added") mark(state, event.amount);
}

async function task(spec: Spec, self: Self, state: State, { name, steps }: Step): Promise<void> {
  await gate(name).opened;
  for (const step of steps) await performAll(spec, self, state, [step]).catch(() => undefined);
  write({ event: "task_ended", name });
}

function perform(spec: Spec, self: Self, state: State, step: Step): unknown {
  const { name, amount, steps } = step;
  const schedule = { method: "run", payload: steps, afterMs: amount };
  switch (step.do) {
    case "change": return change(state, { key: name, amount });
    case "emit": return self.emit(changed(spec, name, amount));
    case "tell": return self.entity(step.type, step.id).tell("run", steps);
    case "reminder": return self.setReminder(name, schedule);
    case "timer": return self.setTimer(name, schedule);
    case "cancel_reminder": return self.cancelReminder(name);
    case "unless": return state.items.has(name) || performAll(spec, self, state, steps);
    case "erase": return self.erase();
    case "passivate": return self.passivate();
    case "wait": return wait(self, name);
    case "reject": throw new Rejected(name);
    case "refuse": throw new Refusal("invalid_argument", "refused on purpose");
    case "throw": throw new Error("thrown on purpose");
    case "task": return void task(spec, self, state, step);
    default: throw new Error(`unknown step ${step.do}`);
  }
}

async function performAll(spec: Spec, self: Self, state: State, steps: Step[]): Promise<void> {
  for (const step of steps) await perform(spec, self, state, step);
}

function add(spec: Spec, self: Self, amount: number): void {
  if (spec.persistence === "state") mark(self.state, amount);
  else if (spec.new_event) self.emit({ $type: "Marked", mark: amount });
  else self.emit(changed(spec, "added", amount));
}

function methodsOf(spec: Spec) {
  async function run(self: Self, steps: Step[]): Promise<unknown> {
    const { state } = self;
    await performAll(spec, self, state, steps);
    return { ...state, items: new Map(state.items), revision: self.revision };
  }
  function withKeywords(self: Self, { steps, bonus }: Keywords): Promise<unknown> {
    if (bonus !== undefined && spec.release === 1) throw new Error("the first release got a bonus");
    if (bonus) add(spec, self, bonus);
    return run(self, steps);
  }
  const steps = shape.any;
  const second = { steps, bonus: shape.optional(0) };
  return {
    handlers: { run, cancellable: run, perform: withKeywords,
      ...spec.release === 2 && { added: withKeywords } },
    queries: { read: run },
    payloadShapes: { run: steps, cancellable: steps, read: steps, perform: { steps },
      ...spec.release === 2 && { perform: second, added: second } },
  };
}

function eventShapeOf(spec: Spec): unknown {
  const Changed = { key: "", amount: 0 };
  if (!namesEvents(spec)) return Changed;
  const hasMarked = spec.new_event && spec.release === 2;
  return shape.variant({ Changed, ...hasMarked && { Marked: { mark: 0 } } });
}

export function modelType(spec: Spec): EntityType {
  const hook = (steps: Step[] | null) =>
    steps ? (self: Self) => performAll(spec, self, self.state, steps) : undefined;
  const added = spec.release === 2 && { extra: 0, salt: "" };
  const initial = (): State => ({ ...added, total: 0,
    ...added && spec.random && { salt: randomUUID() },
    items: spec.map ? new Tracked<string, number>() : new Map<string, number>(),
    token: spec.random ? randomUUID() : "" });
  const items = (spec.map ? shape.trackedMap : shape.map)("", 0);
  const stateShape = { ...added, total: 0, items, token: "" };
  const options = {
    ...methodsOf(spec),
    shards: 2,
    persistence: spec.persistence,
    snapshotEvery: spec.snapshot_every,
    maxConcurrency: spec.max_concurrency,
    apply: added ? applyInSecond : change,
    storedView: spec.view
      ? (state: State) => ({ total: state.total, count: state.items.size }) : undefined,
    onActivate: hook(spec.on_activate),
    onDeactivate: hook(spec.on_deactivate),
    cancellable: ["cancellable"],
    coalesce: spec.coalesce ? ["read"] : [],
  };
  // The shapes depend on the spec, so the compiler cannot derive the handlers' types from them.
  if (!spec.define) {
    return defineEntity(spec.type,
      { ...options, state: initial, stateShape, eventShape: eventShapeOf(spec) } as never);
  }
  const events = eventShapeOf(spec);
  return define(spec.type, { ...options, state: stateShape, initial, events } as never);
}
