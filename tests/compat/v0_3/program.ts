// A program written against the TypeScript package of shardbus 0.3.0. Frozen: see ../README.md.
// Its test kit starts the broker in SHARDBUS_BIN_DIR.
import assert from "node:assert/strict";
import { defineEntity, Map as TrackedMap, Rejected, shape, type ValueOf } from "shardbus";
import { Cluster, type ClusterOptions } from "shardbus/testing";

const timeoutMs = 60_000;
const Sale = { seat: "", cents: 0n };
const Show = { seats: shape.trackedMap("", 0n), at: new Date(0), givenUp: shape.optional("") };
const attempts: string[] = [];

const show = defineEntity("show", {
  shards: 2,
  persistence: "state",
  state: (): ValueOf<typeof Show> =>
    ({ seats: new TrackedMap(), at: new Date(0), givenUp: undefined }),
  stateShape: Show,
  payloadShapes: { sell: Sale },
  replyShapes: { get: Show },
  storedView: ({ seats }) => ({ sold: seats.size }),
  maxConcurrency: 8,
  coalesce: ["sold"],
  cancellable: ["sell"],
  methodRedelivery: { charge: { maxAttempts: 2 } },
  onDeadLetter({ state }, letter) { state.givenUp = letter.method; },
  handlers: {
    async sell(context, { seat, cents }: ValueOf<typeof Sale>) {
      context.signal.throwIfAborted();
      if (context.state.seats.has(seat)) throw new Rejected("seat_taken", seat);
      context.state.seats.set(seat, cents + 1n);
      context.state.at = context.now;
      await context.entity(context.type, "bank").tell("charge");
    },
    charge({ caller, messageId }) {
      attempts.push(`${caller?.id} ${messageId}`);
      throw new Error("the bank is closed");
    },
  },
  queries: { get: ({ state }) => state, sold: ({ state }) => state.seats.size },
});

const options: ClusterOptions = { recover: true, timeoutMs };
const cluster = await Cluster.start([show], options);
const rock = cluster.entity(show, "rock");
const began: Date = await cluster.now();
const sell = () => rock.ask("sell", { seat: "a1", cents: 5n }, { timeoutMs });
for await (const sold of rock.watch("sold")) {
  if (sold === 1) break;
  await sell();
}
await assert.rejects(sell(), (error) => error instanceof Rejected && error.number === 44
  && error.reason === "seat_taken" && error.details === "a1");
await cluster.settle();
await cluster.advance(60_000);
await cluster.crash();
const { seats, at, givenUp } = await rock.ask("get", undefined, { timeoutMs });
assert.deepEqual([[...seats], at, givenUp], [[["a1", 6n]], began, "charge"]);
assert(attempts.length === 2 && attempts[0] === attempts[1] && attempts[0]?.startsWith("rock "));
assert.deepEqual((await cluster.deadLetters()).map(({ method }) => method), ["charge"]);
const rows: [string, number][] = [];
for await (const row of cluster.client.query(show, { where: [["sold", ">=", 1]], timeoutMs })) {
  rows.push([row.id, row.view.sold]);
}
assert.deepEqual(rows, [["rock", 1]]);
await cluster[Symbol.asyncDispose]();
