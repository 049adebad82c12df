// What an entity keeps when its object is built again. typescript_test.py says where the broker is.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineEntity, Rejected, Worker } from "shardbus";
import { Cluster } from "shardbus/testing";

interface Data { list: string[] }
interface Cart { add(item: string): unknown; get(): unknown; save(): Data; load(data: Data): void }

const QUIET = { timeoutMs: 30_000, warn: () => undefined };

const lamp = defineEntity("lamp", {
  persistence: "state",
  state: () => ({ on: false, starts: 0 }),
  save: (state) => state,
  onActivate: ({ state }) => state.starts++,
  payloadShapes: { set: false },
  handlers: {
    set: ({ state }, on: boolean) => state.on = on,
    later: (self) => self.setTimer("t", { method: "set", payload: true, afterMs: 60_000 }),
  },
  queries: {
    get: ({ state }) => state,
    reject: ({ state }) => (state.on = true, new Rejected("no")),
  },
});
const cluster = await Cluster.start([lamp], { ...QUIET, recover: false });

class Stored {
  data: Data = { list: [] };
  save() { return this.data; }
  load(data: Data) { this.data = data; }
}

/** Each step has a new worker and definition, which know nothing of the steps before. */
async function restarting(name: string, make: () => Cart,
                          step: (add: (item: string) => Promise<unknown>) => unknown) {
  const type = defineEntity(name, {
    shards: 1, persistence: "state", state: make,
    save: (cart) => cart.save(),
    load(data: Data) {
      const cart = make();
      cart.load(data);
      return cart;
    },
    handlers: { add: ({ state }, item: string) => void state.add(item) },
    queries: { get: ({ state }) => [state.get(), state.save().list] },
  });
  const worker = await Worker.start(cluster.broker.address, [type], QUIET);
  try {
    await step((item) => cluster.entity(type, "e").ask("add", item, QUIET));
    return await cluster.entity(type, "e").ask("get", undefined, QUIET);
  } finally {
    await worker.stop();
  }
}

const replace = (data: Data, item: string) => data.list = [...data.list, item];
const append = (to: string[], item: string) => to.push(item);

const DEFAULTS: Record<string, () => Cart> = {
  replaced: () => new class extends Stored {
    defaults = this.data.list;
    add(item: string) { replace(this.data, item); }
    get() { return this.defaults; }
  }(),
  copied: () => new class extends Stored {
    list = this.data.list;
    add(item: string) {
      this.data.list = [...this.data.list];
      this.data.list.push(item);
    }
    get() { return this.list; }
  }(),
};
const ALIASES: Record<string, () => Cart> = {
  public: () => new class extends Stored {
    items = this.data.list;
    add(item: string) { this.items.push(item); }
    get() { return this.items; }
  }(),
  reading: () => new class extends Stored {
    items = this.data.list;
    add(item: string) { this.data.list.push(item); }
    get() { return this.items; }
  }(),
  private: () => new class extends Stored {
    #items = this.data.list;
    add(item: string) { this.#items[this.#items.length] = item; }
    get() { return this.#items; }
  }(),
  closure() {
    let data: Data = { list: [] };
    const items = data.list;
    return { add: (item) => items.push(item), get: () => items, save: () => data,
      load: (loaded) => data = loaded };
  },
};

for (const [name, make] of Object.entries({ ...DEFAULTS, ...ALIASES })) {
  const follows = name in ALIASES;
  await test(`${name}: ${follows ? "an alias follows" : "defaults survive"} a load`, async () => {
    await restarting(name, make, (add) => add("a"));
    assert.deepEqual(await restarting(name, make, (add) => add("b")),
      [follows ? ["a", "b"] : [], ["a", "b"]]);
  });
}

await test("a write to what was taken for defaults fails once, and is then stored", async () => {
  const make = () => new class extends Stored {
    #items = this.data.list;
    add(item: string) { append(this.#items, item); }
    get() { return this.#items; }
  }();
  await restarting("unforeseen", make, (add) => add("a"));
  assert.deepEqual(await restarting("unforeseen", make,
    (add) => assert.rejects(add("b"), /state\.#items.*state\.data\.list/).then(() => add("c"))),
  [["a", "c"], ["a", "c"]]);
});

await test("a write through an alias that cannot be joined is never acknowledged", async () => {
  const make = () => new class {
    #list: string[] = [];
    #items = this.#list;
    add(item: string) { this.#items.push(item); }
    get() { return this.#list; }
    save() { return { list: [...this.#list] }; }
    load({ list }: Data) { this.#list = list; }
  }();
  await restarting("apart", make, (add) => add("a"));
  await restarting("apart", make, async (add) => {
    for (const item of "bc") await assert.rejects(add(item), /state\.#items.*load/);
  });
});

await test("a tell that cannot run does not create its entity", async () => {
  await cluster.entity("lamp", "unknown").tell("absent");
  await cluster.entity("lamp", "undecodable").tell("set", "text");
  await cluster.settle();
  for await (const id of cluster.client.storedIds(lamp)) assert.fail(`${String(id)} is stored`);
});

await test("a tell that cannot run keeps the object of an entity that has written", async () => {
  await cluster.entity(lamp, "used").ask("set", true, QUIET);
  await cluster.entity("lamp", "used").tell("set", "text");
  assert.equal((await cluster.entity(lamp, "used").ask("get", undefined, QUIET)).starts, 1);
});

await test("timers survive a rejected query that has its object replaced", async () => {
  const hall = cluster.entity(lamp, "hall");
  await hall.ask("later", undefined, QUIET);
  await assert.rejects(hall.ask("reject", undefined, QUIET), Rejected);
  assert.deepEqual(await hall.ask("get", undefined, QUIET), { on: false, starts: 2 });
  await cluster.advance(60_000);
  assert.equal((await hall.ask("get", undefined, QUIET)).on, true);
});

await cluster.close();
