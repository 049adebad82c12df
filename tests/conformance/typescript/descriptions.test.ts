// What a worker says about its types in HELLO (lib/wire/RELEASES.md).

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test, type TestContext } from "node:test";
import { define, defineEntity, describe, type EntityType, shape, unpack, Worker } from "shardbus";
import { ScriptedNode } from "./scripted-node.js";

type Description = Record<string, unknown>;

/** Returns the description of each type, or undefined where the worker sends none. */
async function sent(t: TestContext, ...types: EntityType[]): Promise<(Description | undefined)[]> {
  const node = await ScriptedNode.start(t);
  const cancel = new AbortController();
  const started = Worker.start(node.address, types, { signal: cancel.signal });
  const behaviours = (await node.next()).hello.behaviours as
    Record<string, { description?: Uint8Array }>;
  cancel.abort();
  await assert.rejects(started, { name: "AbortError" });
  return types.map(({ name }) => behaviours[name]!.description)
    .map((packed) => packed && unpack(packed) as Description);
}

const record = (...fields: unknown[]) => ["record", "", fields];

await test("a type with shapes describes all its parts", async (t) => {
  const Line = { qty: 1, note: shape.optional("") };
  const [cart] = await sent(t, defineEntity("cart", {
    persistence: "events",
    version: 3,
    state: () => ({ lines: new Map(), owner: "nobody" }),
    stateShape: { lines: shape.map(0n, Line), owner: "" },
    eventShape: shape.variant({ Cleared: {}, Added: Line }),
    apply: () => undefined,
    storedView: () => ({ id: randomUUID() }),
    viewShape: { id: shape.uuid },
    payloadShapes: { add: Line },
    replyShapes: { get: shape.tuple(new Date(0), shape.set(Buffer.of()), shape.enum("a", 2)) },
    handlers: { add() {} },
    queries: { get() {} },
    coalesce: ["get"],
  }));
  const note = ["note", ["optional", "str"], true, null];
  const stored = [note, ["qty", "float", true, 1]];
  assert.deepEqual(cart, {
    version: 3, persistence: "events", defined: false, open: false,
    state: record(["lines", ["map", "int", record(...stored)], true], ["owner", "str", true]),
    events: ["union", ["record", "Added", stored], ["record", "Cleared", []]],
    view: record(["id", "uuid", false]),
    methods: {
      add: { parameters: record(note, ["qty", "float", false]), reply: "any", flags: [] },
      get: { parameters: "any", reply: ["tuple", "time", ["set", "bytes"], ["enum", "a", 2]],
        flags: ["coalesce", "read_only"] },
    },
  });
});

await test("describe gives as JSON what a defined type sends", async (t) => {
  const Update = { name: shape.optional(""), phone: shape.nullable("") };
  const user = define("user", {
    state: { all: shape.list(Update), big: shape.list({ count: -70_000n }) },
    payloadShapes: { update: Update },
    handlers: { update() {}, clear() {} },
  });
  const described = JSON.parse(JSON.stringify(describe(user))) as { user: Description };
  assert.deepEqual([described.user], await sent(t, user));
  const [name, phone] = ["name", "phone"].map((key) => [key, ["optional", "str"], true]);
  assert.deepEqual(described.user, {
    version: 1, persistence: "state", defined: true, open: false, events: "any", view: "any",
    state: record(["all", ["list", record([...name!, null], [...phone!, null])], true],
      ["big", ["list", record(["count", "int", true, -70_000])], true]),
    methods: {
      clear: { parameters: ["optional", record()], reply: "any", flags: [] },
      // In a message, a nullable field that is unset differs from null.
      update: { parameters: ["optional", record([...name!, null], phone)], reply: "any",
        flags: [] },
    },
  });
  assert.throws(() => describe(user, define("user", {})), /distinct names/);
});

await test("only a constant is a default, and a variant has none", async (t) => {
  const item = {
    at: Date.now(), day: new Date(), id: randomUUID(), luck: Math.random(), unit: "kg",
    inner: { b: shape.list(0), a: 0n }, kind: shape.variant({ A: {} }, "type"),
  };
  const [log] = await sent(t, defineEntity("log",
    { persistence: "state", state: () => [], stateShape: shape.list(item) }));
  assert.deepEqual(log!.state, ["list", record(
    ["at", "float", true], ["day", "time", true], ["id", "str", true],
    ["inner", record(["a", "int", true, 0], ["b", ["list", "float"], true, []]), true,
      { a: 0, b: [] }],
    ["kind", ["union", ["record", "A", [["type", ["enum", "A"], true, "A"]]]], false],
    ["luck", "float", true], ["unit", "str", true, "kg"])]);
});

await test("an initial state is a shape only if it is strict", async (t) => {
  const state = () => ({ id: randomUUID(), tags: new Set(), counts: {}, last: null });
  const [lax, strict] = await sent(t, defineEntity("lax", { persistence: "state", state }),
    defineEntity("strict", { persistence: "state", state, strictState: true }));
  assert.equal(lax!.state, "any");
  assert.deepEqual(strict!.state, record(["counts", "any", true], ["id", "str", true],
    ["last", "any", true], ["tags", ["set", "any"], true]));
});

await test("describing does not disturb an older program", async (t) => {
  let made = 0;
  let deep: unknown = 0;
  for (let depth = 0; depth < 80; depth++) deep = { deep };
  const wide = (size: number) =>
    Object.fromEntries(Array.from({ length: size }, (_, number) => [`field${number}`, 0]));
  const taking = (name: string, run: unknown) =>
    defineEntity(name, { payloadShapes: { run }, handlers: { run() {} } });
  const [counted, early, nested, large, ...many] = await sent(t,
    defineEntity("counted", { state: () => ({ id: ++made }), stateShape: { id: 0 } }),
    defineEntity("early", { persistence: "state", strictState: true,
      state() { throw new Error("not configured yet"); } }),
    taking("nested", deep), taking("large", wide(5000)),
    ...Array.from({ length: 25 }, (_, number) => taking(`many${number}`, wide(3000))));
  assert.deepEqual([made, counted!.state], [0, record(["id", "float", true])]);
  assert.equal(early!.state, "any");
  assert.match(JSON.stringify(nested), /"deep","any"/);
  assert.equal(large, undefined);
  assert.ok(many[0] && !many.at(-1));
});

await test("indexes are described in their order, and left out if there are none", async (t) => {
  const indexes = [["owner", "created"], "address.city"] as const;
  const types = [define("a", { indexes }), defineEntity("b", { indexes }),
    define("c", { indexes: [] })];
  const fields = [["owner", "created"], ["address.city"]];
  for (const all of [await sent(t, ...types), Object.values(describe(...types))]) {
    assert.deepEqual(all.map((one) => one!.indexes), [fields, fields, undefined]);
  }
});

await test("only define refuses other data under the key indexes", () => {
  for (const indexes of ["owner", new Map(), [["owner", 1]], [[["owner"]]], null] as never[]) {
    assert.throws(() => define("t", { indexes }), /indexes of t .* use an array/);
    assert.equal(describe(defineEntity("t", { indexes })).t!.indexes, undefined);
  }
});
