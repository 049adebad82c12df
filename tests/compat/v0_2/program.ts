// A program written against the TypeScript package of shardbus 0.2.0. Frozen: see ../README.md.
// It takes an address, a client key, a server key and the path of errors.txt.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import {
  Client, type Context, type DeactivationReason, defineEntity, type ErrorCode, pack, Refusal,
  ShardbusError, UndeliveredError, unpack, Worker,
} from "shardbus";

const [address = "", clientKey, serverKey, errors = ""] = process.argv.slice(2);
const timeoutMs = 60_000;
const traceId = "0af7651916cd43dd8448eb211c80319c";
const stops: DeactivationReason[] = [];

const account = defineEntity("ts-account", {
  shards: 4,
  persistence: "events",
  snapshotEvery: 2,
  state: () => ({ total: 0 }),
  apply(state, amount: number) { state.total += amount; },
  onDeactivate(_context, reason) { stops.push(reason); },
  handlers: {
    add(context, amount: number) {
      context.emit(amount);
      if (context.state.total < 0) throw new Refusal("invalid_argument", "insufficient funds");
      return context.state.total;
    },
    async later(context, amount: number) {
      context.setReminder("cancelled", { method: "add", payload: 100, everyMs: 1 });
      context.cancelReminder("cancelled");
      context.setReminder("later", { method: "add", payload: amount, afterMs: 1 });
      await context.entity(context.type, "bob").tell("add", 1);
    },
    close(context) { context.erase(); },
  },
  queries: {
    get: ({ state, revision }) => [state.total, revision],
    trace: ({ traceparent }) => traceparent?.split("-")[1],
  },
});

const meter = defineEntity("ts-meter", {
  shards: 1,
  persistence: "state",
  state: () => 0,
  onActivate(context) { context.setTimer("first", { method: "tick", afterMs: 1 }); },
  handlers: { tick(context: Context<number>) { context.state += 1; } },
  queries: { get: ({ state }) => state },
});

async function until(condition: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + timeoutMs;
  while (!await condition()) {
    assert(Date.now() < deadline, `timed out: ${String(condition)}`);
    await sleep(5);
  }
}

function failsWith(code: ErrorCode, call: Promise<unknown>): Promise<void> {
  return assert.rejects(call, (error) => error instanceof ShardbusError && error.code === code);
}

for (const line of readFileSync(errors, "utf8").trim().split("\n")) {
  const error = new ShardbusError(parseInt(line), "why");
  assert.equal([error.number, error.code, error.retry, error.mayHaveHappened].join(" "), line);
}
assert.deepEqual(unpack(pack({ big: 2n ** 60n, small: 1n })), { big: 2n ** 60n, small: 1 });
assert.equal(new UndeliveredError(2, "why").count, 2);

const worker = await Worker.start(address, [account, meter], { clientKey, serverKey, timeoutMs });
const client = await Client.connect([address], { clientKey, serverKey, timeoutMs, retry: true });
const ann = client.entity(account, "ann");
const once = { operation: "first", timeoutMs };
const totals: number[] = [await ann.ask("add", 5, once), await ann.ask("add", 5, once)];
assert.deepEqual(totals, [5, 5]);
await failsWith("operation_conflict", ann.ask("add", 6, once));
await failsWith("invalid_argument", ann.ask("add", -100, { retry: { maxAttempts: 2 } }));
await ann.tell("later", 10);
await client.flush({ timeoutMs });
await until(async () => (await ann.ask("get"))[0] === 15);
await until(async () => (await client.entity(account, "bob").ask("get"))[0] === 1);
await until(async () => await client.entity(meter, "m").ask("get") === 1);
assert(await ann.passivate() && await ann.activate());
assert.deepEqual([await ann.ask("get"), stops.at(-1)], [[15, 2], "requested"]);
const traceparent = `00-${traceId}-b7ad6b7169203331-00`;
assert.equal(await ann.ask("trace", undefined, { traceparent }), traceId);
await ann.ask("close");
assert.deepEqual(await ann.ask("get"), [0, 3]);
assert.equal(await client.entity<{ get(): number }>("counter", "ts").ask("get"), 0);
await client.close();
await worker.stop({ timeoutMs });
