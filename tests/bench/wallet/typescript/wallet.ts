// The wallet with shardbus and with pg. ../run.py describes the arguments and the input.

import { createInterface } from "node:readline";
import pg from "pg";
import { Client, defineEntity, Worker } from "shardbus";

const VIEWED = 1000;
const DISTANT = 1001;
const WALLETS = 1002;
const CONNECTIONS = 32;
const UPDATE = "UPDATE wallets SET total = total + $2 WHERE id = $1 RETURNING total";
const PATIENT = { timeoutMs: 60_000 };

/** Resolves to the new total. */
type Add = (writer: number, wallet: number, amount: number) => Promise<number>;

const define = (name: string) => defineEntity(name, {
  persistence: "state",
  state: () => ({ total: 0 }),
  handlers: { add: ({ state }, amount: number) => state.total += amount },
  queries: { balance: ({ state }) => state.total },
  ...name === "viewed" && { storedView: ({ total }: { total: number }) => ({ total }) },
});

const [plain, viewed, distant] = [define("wallet"), define("viewed"), define("distant")];
const typeOf = (wallet: number) => ({ [VIEWED]: viewed, [DISTANT]: distant })[wallet] ?? plain;
const range = (length: number) => Array.from({ length }, (_, index) => index);

async function throughBroker(address: string): Promise<Add> {
  const client = await Client.connect(address, PATIENT);
  const refs = range(WALLETS).map((wallet) => client.entity(typeOf(wallet), String(wallet)));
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
    const [writers, first, count, seconds] =
      line.split(" ").map(Number) as [number, number, number, number];
    const start = performance.now();
    let writes = 0;
    await Promise.all(range(writers).map(async (writer) => {
      do {
        const wallet = first + writes++ % count;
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
  await Worker.start(target, [plain, viewed], PATIENT);
  await Worker.start(process.argv[4]!, [distant], PATIENT);
  console.log("ready");
  await process.stdin.toArray();
} else {
  await measure(await (role === "sql" ? throughDriver : throughBroker)(target));
}
process.exit();
