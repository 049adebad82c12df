import { Client, define, Refusal, ShardbusError, Worker } from "shardbus";

const wallet = define("wallet", {
  state: { total: 0 },
  payloadShapes: { add: 0 },
  handlers: {
    add({ state }, amount) {
      if (state.total + amount < 0) throw new Refusal("invalid_argument", "insufficient funds");
      return state.total += amount; // sent once the new total is committed
    },
  },
  queries: { get: ({ state }) => state.total },
});

const address = process.argv[2] ?? "tcp://127.0.0.1:7400";
const worker = await Worker.start(address, [wallet]);
const client = await Client.connect(address, { retry: true });

const ann = client.entity(wallet, "ann");
console.log(await ann.ask("add", 5)); // 5, and 10 on the next run
try {
  await ann.ask("add", -1000, { signal: AbortSignal.timeout(5000) });
} catch (error) {
  if (!(error instanceof ShardbusError)) throw error;
  console.log(error.code); // invalid_argument
}

await client.close();
await worker.stop();
