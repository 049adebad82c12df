// The wallet with shardbus and with pg. ../run.py describes the arguments and the input.

import { createInterface } from "node:readline";
import pg from "pg";
import { Client, defineEntity, Worker } from "shardbus";

const WALLETS = 1000;
const CONNECTIONS = 32;
const UPDATE = "UPDATE wallets SET total = total + $2 WHERE id = $1 RETURNING total";
const PATIENT = { timeoutMs: 60_000 };

/** Resolves to the new total. */
type Add = (writer: number, wallet: number, amount: number) => Promise<number>;

const walletType = defineEntity("wallet", {
  persistence: "state",
  state: () => ({ total: 0 }),
  handlers: { add: ({ state }, amount: number) => state.total += amount },
});

const range = (length: number) => Array.from({ length }, (_, index) => index);

async function throughBroker(address: string): Promise<Add> {
  const client = await Client.connect(address, PATIENT);
  const refs = range(WALLETS).map((wallet) => client.entity(walletType, String(wallet)));
  return (_, wallet, amount) => refs[wallet]!.ask("add", amount, PATIENT);
}

async function throughDriver(url: string): Promise<Add> {
  const links = range(CONNECTIONS).map(() => new pg.Client(url));
  for (const link of links) await link.connect();
  return async (writer, wallet, amount) => {
    const { rows } = await links[writer]!.query<{ total: string }>(
      { name: "add", text: UPDATE, values: [wallet, amount] }); // the name makes it prepared
    return Number(rows[0]!.total);
  };
}

async function measure(add: Add): Promise<void> {
  const totals = range(WALLETS).fill(0);
  console.log("ready");
  for await (const line of createInterface(process.stdin)) {
    const [writers, seconds] = line.split(" ").map(Number) as [number, number];
    const start = performance.now();
    let writes = 0;
    await Promise.all(range(writers).map(async (writer) => {
      do {
        const wallet = writes++ % WALLETS;
        await add(writer, wallet, 1);
        totals[wallet]!++;
      } while (performance.now() < start + seconds * 1000);
    }));
    console.log(`${writes} ${(performance.now() - start) / 1000}`);
  }
  for (const [wallet, writes] of totals.entries()) {
    const total = await add(0, wallet, 0);
    if (total !== writes) throw new Error(`wallet ${wallet} has ${total} after ${writes} writes`);
  }
}

const [role, target] = process.argv.slice(2) as [string, string];
if (role === "worker") {
  await Worker.start(target, [walletType], PATIENT);
  console.log("ready");
  await process.stdin.toArray();
} else {
  await measure(await (role === "sql" ? throughDriver : throughBroker)(target));
}
process.exit();
