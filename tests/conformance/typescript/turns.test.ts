// A durable handler is committed whole or not at all, with the work that it starts, and a recovered
// entity equals the live one. typescript_test.py starts the node.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import {
  Client, type Context, defineEntity, Map as Tracked, Refusal, Rejected, Worker,
} from "shardbus";

const ADDRESS = process.env.NODE_ADDRESS!;
const LONG = { timeoutMs: 30_000 };
const NO = new Rejected("no");

interface State { items: string[]; token?: unknown }
type Self = Context<State, string>;
type Body = (self: Self) => unknown;

const client = await Client.connect(ADDRESS, LONG);
const fail = (error: Error) => { throw error; };
const add = (item: string): Body => (self) => self.emit(item);

function gate() {
  let open!: () => void;
  return { opened: new Promise<void>((done) => open = done), open };
}

/** Work that a handler starts, and that goes on when the test calls `finish`. */
function task(work: (state: State, self: Self) => unknown) {
  const { opened, open } = gate();
  let ended: Promise<unknown>;
  return {
    start(this: void, self: Self) {
      const { state } = self;
      ended = opened.then(() => work(state, self)).catch(() => undefined);
    },
    finish: () => (open(), ended),
  };
}

/** Hosts a type whose handlers are the test's closures. Their first calls, the sample, are over. */
async function host(t: TestContext, options: object, warm = true) {
  const [bodies, warnings] = [[] as Body[], [] as string[]];
  const run = (self: Self, body: number) => bodies[body]!(self);
  const type = defineEntity(randomUUID(), {
    shards: 1, persistence: "state", snapshotEvery: 2,
    state: (): State => ({ items: [] }),
    apply(state, item: string) { state.items.push(item); },
    handlers: { write: run }, queries: { read: run }, ...options,
  });
  const worker = await Worker.start(ADDRESS, [type], { ...LONG, warn: (w) => warnings.push(w) });
  t.after(() => worker.stop(LONG));
  const [write, read] = (["write", "read"] as const).map((method) => (body: Body, id = "e") =>
    client.entity(type, id).ask(method, bodies.push(body) - 1, LONG));
  if (warm) {
    await Promise.all([write!, read!].flatMap(
      (ask) => Array.from({ length: 17 }, () => ask(() => 0, "warm"))));
  }
  return {
    write: write!, read: read!, warnings,
    items: (id?: string) => read!(({ state }) => state.items, id),
    tell: (self: Self, body: Body) => self.entity(type, "to").tell("write", bodies.push(body) - 1),
    /** Drops the object without saving it. */
    crash: () => assert.rejects(write!(() => fail(new Error("on purpose")))),
  };
}

const large = (): State => ({ items: [], token: "x".repeat(2000) });
const withMap = (): State => ({ items: [], token: new Tracked([["a", 1]]) });
const STATES = { small: {}, large: { state: large }, map: { state: withMap },
  hooked: { onActivate: ({ state }: Self) => state },
  saved: { save: ({ items }: State) => ({ items }), load: ({ items }: State) => ({ items }) } };
const EVENTS = Object.entries(STATES).map(([name, options]) =>
  [`${name} events`, { ...options, persistence: "events" }] as const);

for (const [name, options] of [...Object.entries(STATES), ...EVENTS]) {
  await test(`${name}: the work of a rejected turn has no effect`, async (t) => {
    const { write, read, items, tell, crash } = await host(t, options);
    await write(add("a"));
    for (const [ask, during] of [[write, false], [write, true], [read, false]] as const) {
      const late = task((state, self) => {
        void tell(self, add("told"));
        self.passivate();
        state.items.push("alias");
        self.state.items.push("context");
      });
      await assert.rejects(ask((self) => (late.start(self), NO)), NO);
      await (during ? write(late.finish) : late.finish());
      assert.deepEqual(await items(), ["a"]);
    }
    await assert.rejects(write(({ state }) => (state.items.push("direct"), NO)), NO);
    const told = gate();
    await write((self) => (self.emit("b"), tell(self, told.open)));
    await told.opened;
    await crash();
    assert.deepEqual([await items(), await items("to")], [["a", "b"], []]);
  });

  await test(`${name}: a rejection that leaves nothing running keeps the object`, async (t) => {
    const { write, tell } = await host(t, options);
    let kept: State;
    await write((self) => (self.emit("a"), void (kept = self.state)));
    for (const before of [() => 0, () => pause(1), () => stat("."), (self) => self.messageId,
      () => process.stdout.write(""), (self) => void tell(self, add("told")),
      (self) => self.entity("echo", "e").ask("echo", 1, LONG)] as Body[]) {
      await assert.rejects(write(async (self) => self.state && (await before(self), NO)), NO);
      assert(await write(({ state }) => state === kept), String(before));
    }
  });
}

for (const [name, options] of Object.entries(STATES)) {
  await test(`${name}: a task's change is committed before anything shows it`, async (t) => {
    const { write, items, tell, crash } = await host(t, options);
    const [expected, told] = [[] as string[], gate()];
    for (const [send, show] of [[() => 0, items], [() => 0, () => write(() => NO).catch(() => 0)],
      [(self) => tell(self, told.open), () => told.opened],
      [(self) => self.entity("echo", "e").ask("echo"), () => 0]] as [Body, () => unknown][]) {
      const late = task((state, self) => (state.items.push("late"), send(self)));
      expected.push("late");
      await write(late.start);
      await late.finish();
      await show();
      await crash();
      assert.deepEqual(await items(), expected);
    }
  });
}

await test("a handler may wait for the ask of a task that has changed the state", async (t) => {
  const { write, read } = await host(t, {});
  for (const ask of [write, read]) {
    const late = task((state, self) =>
      (state.items.push("late"), self.entity("echo", "e").ask("echo", 7, LONG)));
    await write(late.start);
    assert.equal(await ask(late.finish), 7);
  }
});

await test("a change through a context or a small state that was kept is committed", async (t) => {
  for (const options of [STATES.small, STATES.large]) {
    const { write, items, crash } = await host(t, options);
    let kept!: { state: State };
    await write((self) => void (kept = options === STATES.small ? { state: self.state } : self));
    await items();
    kept.state.items.push("late");
    await items();
    await crash();
    assert.deepEqual(await items(), ["late"]);
  }
});

await test("a task's change that cannot be stored is never shown", async (t) => {
  const { write, items } = await host(t, {});
  const late = task((state) => state.token = state.items.push("late") * NaN);
  await write(late.start);
  await late.finish();
  await assert.rejects(items(), /state\.token/);
  assert.deepEqual(await items(), []);
});

for (const [name, options] of EVENTS) {
  await test(`${name}: a task's change reaches no reader or snapshot`, async (t) => {
    const { write, items, crash, warnings } = await host(t, options);
    const [first, second] = [1, 2].map(() => task((state) => state.items.push("late")));
    await write((self) => (self.emit("a"), first!.start(self)));
    await first!.finish();
    assert.deepEqual(await items(), ["a"]);
    assert.match(String(warnings), /write.*state\.items/);
    await write(second!.start);
    const reply = write(async (self) => {
      const { items } = self.state;
      await second!.finish();
      self.emit("b");
      return items;
    });
    if ("save" in options) await assert.rejects(reply, /state/).then(() => write(add("b")));
    else assert.deepEqual(await reply, ["a", "b"]);
    await crash();
    assert.deepEqual(await items(), ["a", "b"]);
  });
}

await test("handlers that leave nothing running do not look at a large state", async (t) => {
  for (const persistence of ["state", "events"]) {
    let saves = 0;
    const { write, items } = await host(t, { persistence, snapshotEvery: 100, state: large,
      save: (state: State) => (saves++, state) });
    await write(add("a"));
    saves = 0;
    await write(async (self) => {
      await self.entity("echo", "e").ask("echo", self.state.items, LONG);
      self.emit("b");
      process.stdout.write("");
    });
    await items();
    assert.equal(saves, Number(persistence === "state"));
  }
});

await test("a refusal before any change keeps a Map, and rebuilds other states", async (t) => {
  for (const [state, persistence] of [[withMap, "state"], [withMap, "events"], [large, "state"]]) {
    let starts = 0;
    const { write } = await host(t, { state, persistence, onActivate: () => starts++ }, false);
    await write(add("a"));
    await assert.rejects(write(() => fail(new Refusal("invalid_argument", "no"))));
    await write(add("b"));
    assert.equal(starts, state === withMap ? 1 : 2);
  }
});

await test("a rejection compares only the changed entries of a Map, and misses none", async (t) => {
  type Seats = Map<string, unknown>;
  const { write, read } = await host(t, { persistence: "events", snapshotEvery: 100, state: withMap,
    apply: ({ token }: State, key: string) => void (token as Seats).set(key, 1) });
  for (const change of [(map) => map.set("b", 2), (map) => map.delete("a") && map.set("a", 1),
    (map) => map.clear()] as ((map: Seats) => unknown)[]) {
    await write(add("b"));
    const { mock } = t.mock.method(Tracked.prototype, "keys");
    await assert.rejects(write(({ state }) => state && NO), NO);
    assert.equal(mock.callCount(), 0);
    mock.restore();
    await assert.rejects(write(({ state }) => (change(state.token as Seats), NO)), NO);
    assert.deepEqual(await read(({ state }) => [...state.token as Seats]), [["a", 1], ["b", 1]]);
  }
});

await test("an initial state that cannot be made again is recovered", async (t) => {
  let skew = 0;
  const start = Date.now();
  for (const make of [randomUUID, () => start + skew, () => new Date(start + skew)]) {
    for (const snapshotEvery of [0, 100]) {
      const { write, read, crash } = await host(t, { persistence: "events", snapshotEvery,
        state: () => ({ items: [], token: make() }) }, false);
      const live = await write((self) => (self.emit("a"), self.state));
      skew++;
      await crash();
      assert.deepEqual(await read(({ state }) => state), live);
    }
  }
});

await test("events work with a state that cannot be saved", async (t) => {
  const { write, items } = await host(t, { persistence: "events", snapshotEvery: 100,
    state: () => new class { items = []; token = randomUUID(); }() }, false);
  await write(add("a"));
  await assert.rejects(write(({ state }) => (state.items.push("direct"), NO)), NO);
  assert.deepEqual(await items(), ["a"]);
});

await test("a write in a query or outside apply is only logged, and only once", async (t) => {
  for (const [persistence, method] of [["state", "read"], ["events", "write"]] as const) {
    const { [method]: ask, warnings } = await host(t, { persistence }, false);
    for (const size of [1, 2]) assert.equal(await ask(({ state }) => state.items.push("x")), size);
    assert.equal(warnings.length, 1);
    assert.match(warnings[0]!, new RegExp(`${method} .*state\\.items`));
  }
});

await test("a load that loses a field is logged", async (t) => {
  const { write, warnings } = await host(t, { load: () => ({ items: [] }) }, false);
  await write(add("a"));
  assert.match(String(warnings), /write.*load.*state\.items/);
});

await test("entities do not share a part of their initial state", async (t) => {
  for (const options of [STATES.small, STATES.saved, { persistence: "events" }]) {
    const initial = { items: [] };
    const { write, items } = await host(t, { ...options, state: () => ({ ...initial }) }, false);
    await write(add("a"));
    assert.deepEqual([await items("other"), initial.items], [[], []]);
  }
});

await test("an alias that a constructor took follows the loaded state", async (t) => {
  class Cart {
    data = { items: [] };
    items = this.data.items;
  }
  const { write, items, crash } = await host(t, { state: () => new Cart(),
    save: (cart: Cart) => cart.data, load: (data: object) => Object.assign(new Cart(), { data }) });
  for (const item of "abc") await write(add(item)).then(crash);
  assert.deepEqual(await items(), [..."abc"]);
});

for (const [name, options] of [...Object.entries(STATES), ...EVENTS]) {
  await test(`${name}: a successful turn's task outlives another turn's rejection`, async (t) => {
    const { write, items, tell, crash } = await host(t, options);
    const changes = "persistence" in options ? [] : ["good"];
    const good = task((state, self) => (state.items.push(...changes), tell(self, add("told"))));
    const bad = task((state) => "save" in options || state.items.push("bad"));
    await write((self) => (self.emit("a"), good.start(self)));
    await assert.rejects(write((self) => (bad.start(self), NO)), NO);
    await bad.finish();
    await good.finish();
    await write((self) => self.entity(self.type, "to").activate(LONG)); // behind the tell
    await crash();
    assert.deepEqual([await items(), await items("to")], [["a", ...changes], ["told"]]);
  });
}

await test("a query's task does not undo a write that followed a task's change", async (t) => {
  const { write, read, items } = await host(t, STATES.large);
  const [idle, late] = [task(() => 0), task((state) => state.items.push("late"))];
  await read(idle.start);
  await write(late.start);
  await late.finish();
  await write(add("a"));
  await idle.finish();
  assert.deepEqual(await items(), ["late", "a"]);
});

await test("a write commits its own changes, and none of a rejected turn's task", async (t) => {
  const { write, read, crash } = await host(t, {});
  const inner = ({ token }: State) => (token as string[][])[0]!;
  for (const ask of [write, read]) {
    const bad = task((state) => inner(state).push("bad"));
    await write((self) => (self.state.token = [[]], task(() => 0).start(self)));
    await assert.rejects(ask((self) => (bad.start(self), NO)), NO);
    await write(async ({ state }) => {
      const list = inner(state);
      list.push("a");
      await bad.finish();
      list.push("b");
    });
    await crash();
    assert.deepEqual(await read(({ state }) => inner(state)), ["a", "b"]);
  }
});

await test("a write fails if the poller of a rejected turn may have changed it", async (t) => {
  const { write, items } = await host(t, {});
  const jobs: (() => void)[] = [];
  let poller: NodeJS.Timeout;
  t.after(() => clearInterval(poller));
  await write(task(() => 0).start);
  await assert.rejects(write(
    ({ state }) => state && (poller = setInterval(() => jobs.pop()?.(), 1), NO)), NO);
  await assert.rejects(write(({ state }) => new Promise(
    (done) => jobs.push(() => done(state.items.push("a"))))), /changed state\.items/);
  assert.deepEqual(await items(), []);
});

await test("an event after an erase, or a generator as a handler, fails the call", async (t) => {
  const { write, items, warnings } = await host(t, { persistence: "events" }, false);
  await write(add("a"));
  await assert.rejects(write((self) => (self.erase(), self.emit("b"))), /emit after erase/);
  assert.deepEqual(await items(), ["a"]);
  await assert.rejects(write(function* () { yield; }, "\x9b"), /write returned a generator/);
  assert.match(warnings.at(-1)!, /"\\xc2\\x9b"/);
});

await client.close();
