// Runs generated programs on any version of the TypeScript package; see ../experiment.py.
import assert from "node:assert";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import process from "node:process";
import * as shardbus from "shardbus";

const PATIENT = { timeoutMs: 60_000 };
export const { shape } = shardbus;
export class Stack extends Array {}
export class Money {
  constructor(cents) { this.cents = cents; }
}

function show(value) {
  if (value === null || value === undefined) return [String(value), ""];
  if (Object.is(value, -0)) return ["negativeZero", "0"];
  if (Number.isInteger(value)) return ["number", String(BigInt(value))];
  if (typeof value === "string") return ["string", JSON.stringify(value)];
  if (typeof value !== "object") return [typeof value, String(value)];
  const name = Object.getPrototypeOf(value)?.constructor.name ?? "bare";
  if (value instanceof Date) return [name, String(value.getTime())];
  if (ArrayBuffer.isView(value)) return [name, createHash("sha1").update(value).digest("hex")];
  if (value instanceof Set) return [name, [...value].map(show)];
  if (Array.isArray(value)) {
    return [name, Array.from(value, (item, index) => index in value ? show(item) : ["hole", ""])];
  }
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  const computed = Object.values(Object.getOwnPropertyDescriptors(value)).some(({ get }) => get);
  return [computed ? "getter" : name,
    entries.filter(([, item]) => item !== undefined).map((entry) => ["entry", entry.map(show)])];
}

function messages(values, options) {
  const handlers = { take: (_, value) => show(value), give: (_, index) => values[index]() };
  return { state: () => 0, handlers, ...options };
}

function stored(values, {
  held = (state) => state.value,
  keep = ({ state }, value) => Object.assign(state, { value, writes: state.writes + 1 }),
  ...options
}) {
  const read = ({ state }) => show(held(state));
  const handlers = {
    write(context, index) { keep(context, values[index]()); return read(context); },
    rewrite(context) { keep(context, held(context.state)); return read(context); },
  };
  const state = () => ({ value: null, writes: 0 });
  return { persistence: "state", state, handlers, queries: { read }, ...options };
}

const ITEMS = {
  state: () => ({ items: [] }),
  held: ({ items }) => items.at(-1),
  keep: ({ state }, value) => state.items.push(value),
};
const EVENTS = {
  ...ITEMS,
  persistence: "events",
  keep: (context, value) => context.emit({ value }),
  apply({ items }, { value }) { items.push(value); },
};
const startingWith = ([first]) => ({ state: () => ({ value: first(), writes: 0 }) });
const STYLES = {
  message: (values) => messages(values, {}),
  shapedMessage: (values, declared) =>
    messages(values, { payloadShapes: { take: declared() }, replyShapes: { give: declared() } }),
  field: (values) => stored(values, {}),
  item: (values) => stored(values, ITEMS),
  initialField: (values) => stored(values, startingWith(values)),
  wholeState: (values) => stored(values,
    { state: () => "new", held: (state) => state, keep(context, to) { context.state = to; } }),
  saveAndLoad: (values) =>
    stored(values, { ...ITEMS, save: ({ items }) => items, load: (items) => ({ items }) }),
  strictState: (values) => stored(values, { ...startingWith(values), strictState: true }),
  shapedState: (values, declared) =>
    stored(values, { ...ITEMS, stateShape: { items: shape.list(declared()) } }),
  event: (values) => stored(values, EVENTS),
  snapshot: (values) => stored(values, { ...EVENTS, snapshotEvery: 1 }),
  shapedEvent: (values, declared) => stored(values, { ...EVENTS,
    stateShape: { items: shape.list(declared()) }, eventShape: { value: declared() } }),
};

/** Performs the steps on the entity to which one version writes one value of one program. */
async function runCase(client, { type, durable, refusal, values }, key, isOwn) {
  const [, index, writer] = key;
  async function step(name, action) {
    const tree = await action().catch((error) => {
      if (error.code === "timeout") throw error;
      return ["refused", String(error)];
    });
    process.stdout.write(`${JSON.stringify([...key, name, tree])}\n`);
    return tree[0] !== "refused";
  }
  if (isOwn) await step("given", async () => show(values[index]()));
  if (refusal) return step("written", () => Promise.reject(refusal));
  const entity = client.entity(type, `${writer}-${index}`);
  const ask = async (method, payload) => entity.ask(method, payload, PATIENT);
  if (durable) {
    if (isOwn && !await step("written", () => ask("write", index))) return false;
    if (isOwn) assert(await entity.passivate(PATIENT));
    return await step("recovered", () => ask("read")) && step("rewritten", () => ask("rewrite"));
  }
  if (isOwn) await step("payload", () => ask("take", values[index]()));
  if (isOwn) await step("reply", () => ask("give", index).then(show));
  return step("forwarded", async () => {
    const kv = client.entity("kv", key.join());
    if (isOwn) await kv.ask("set", values[index](), PATIENT);
    return show(await kv.ask("get", undefined, PATIENT));
  });
}

function define([style, declared, values], number) {
  try {
    const definition = { shards: 1, ...STYLES[style](values, declared) };
    const type = shardbus.defineEntity(`p${number}`, definition);
    return { type, durable: "persistence" in definition, values };
  } catch (refusal) {
    return { refusal, values };
  }
}

export async function main(sources) {
  const [address, count, ...writers] = process.argv.slice(2);
  const programs = sources.slice(0, Number(count)).map(define);
  const types = programs.flatMap(({ type }) => type ?? []);
  const worker = await shardbus.Worker.start(address, types, PATIENT);
  const client = await shardbus.Client.connect(address, PATIENT);
  await Promise.all(programs.map(async (program, number) => {
    for (const index of program.values.keys()) {
      for (const writer of writers) {
        await runCase(client, program, [number, index, writer], writer === writers[0]);
      }
    }
  }));
  await client.close();
  await worker.stop(PATIENT);
}
