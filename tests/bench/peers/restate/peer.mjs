// A durable counter as a Restate virtual object, and the client that calls it over HTTP/2.
import http2 from "node:http2";
import readline from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import * as restate from "@restatedev/restate-sdk";

const ENTITIES = 1000;
const CONNECTIONS = 4; // Restate allows 1,000 streams on each
const local = (port) => `http://127.0.0.1:${port}`;

function serve(port) {
  const counter = restate.object({
    name: "counter",
    handlers: {
      add: async (context, { amount }) => {
        const total = ((await context.get("total")) ?? 0) + amount;
        context.set("total", total);
        return total;
      },
    },
    options: { journalRetention: 0 }, // shardbus keeps no record of finished calls either
  });
  const handler = restate.createEndpointHandler({ services: [counter] });
  http2.createServer(handler).listen(Number(port), "127.0.0.1", () => console.log("ready"));
}

function post(session, path, body) {
  return new Promise((resolve, reject) => {
    const headers = { ":method": "POST", ":path": path, "content-type": "application/json" };
    let status, text = "";
    session.request(headers)
      .on("response", (response) => (status = response[":status"]))
      .on("data", (chunk) => (text += chunk))
      .on("end", () => (status < 300 ? resolve(text) : reject(new Error(`${status} ${text}`))))
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

// The server starts at the same time, and listens before its partitions have leaders.
async function whenUp(call) {
  for (let tries = 1; ; ++tries) {
    try {
      return await call();
    } catch (error) {
      if (tries === 300) throw error;
      await sleep(100);
    }
  }
}

async function run(sessions, totals, window, asks) {
  const sum = () => totals.reduce((a, b) => a + b);
  const before = sum();
  const latencies = new Float64Array(asks);
  const start = performance.now();
  let next = 0;
  await Promise.all(Array.from({ length: window }, async (_, lane) => {
    while (next < asks) {
      const ask = next++, key = Math.floor(Math.random() * ENTITIES), sent = performance.now();
      const total = await post(sessions[lane % CONNECTIONS], `/counter/${key}/add`, { amount: 1 });
      latencies[ask] = performance.now() - sent;
      totals[key] = Math.max(totals[key], Number(total));
    }
  }));
  const seconds = (performance.now() - start) / 1000;
  console.log("end");
  if (sum() - before !== asks) throw new Error("the entities did not count what was acked");
  latencies.sort();
  const us = (share) => latencies[Math.floor((asks - 1) * share)] * 1000;
  console.log(JSON.stringify({ seconds, p50_us: us(0.5), p99_us: us(0.99) }));
}

async function client(ingress, admin, service) {
  const control = () => http2.connect(local(admin)).on("error", () => {}); // `post` reports it
  await whenUp(() => post(control(), "/deployments", { uri: local(service) }));
  const sessions = Array.from({ length: CONNECTIONS }, () => http2.connect(local(ingress)));
  await whenUp(() => post(sessions[0], "/counter/first/add", { amount: 0 }));
  const totals = new Array(ENTITIES).fill(0);
  console.log("ready");
  for await (const line of readline.createInterface({ input: process.stdin })) {
    await run(sessions, totals, ...line.split(" ").map(Number));
  }
}

const [role, ...ports] = process.argv.slice(2);
await (role === "node" ? serve : client)(...ports);
