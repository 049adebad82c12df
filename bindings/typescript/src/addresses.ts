import { lookup } from "node:dns/promises";
import { setMaxListeners } from "node:events";
import { connect, isIPv6 } from "node:net";
import { ShardbusError } from "./errors.js";
import { within } from "./waiting.js";

export interface Address {
  host: string;
  port: number;
}

const ADDRESS = /^(?:tcp:\/\/)?(?:\[([^\]]+)\]|([\w.-]+)):(\d{1,5})$/i;
const PROBE_MS = 1000;
const GREETING_START = Buffer.from("ff00000000000000007f03", "hex");

/** Any item may be a comma-separated list. */
export function parseAddresses(given: string | readonly string[]): Address[] {
  const items = [given].flat().flatMap((item) => String(item).split(","));
  return (items.length ? items : [""]).map((item) => {
    const [, literal, name, port] = ADDRESS.exec(item.trim()) ?? [];
    const host = literal !== undefined && isIPv6(literal) ? literal : name;
    if (host && Number(port) >= 1 && Number(port) <= 65535) return { host, port: Number(port) };
    throw new ShardbusError("bad_address",
      `"${item}"; write tcp://HOST:PORT, for example tcp://127.0.0.1:7400`);
  });
}

export function endpointOf({ host, port }: Address): string {
  return isIPv6(host) ? `tcp://[${host}]:${port}` : `tcp://${host}:${port}`;
}

/** libzmq would use only the first record, and block all its connections while it waits. */
export async function resolve({ host, port }: Address): Promise<Address[]> {
  return (await lookup(host, { all: true })).map(({ address }) => ({ host: address, port }));
}

/**
 * Probes all at once, and resolves to the index of the first that answers, or else of the last to
 * fail. A probe opens no session, so a worker still attaches to only one node.
 */
export async function firstToAnswer(addresses: Address[], stopped: AbortSignal): Promise<number> {
  if (addresses.length < 2 || stopped.aborted) return 0;
  const over = new AbortController();
  setMaxListeners(0, over.signal);
  const probe = async (record: Address) => {
    over.signal.throwIfAborted();
    if (!await mechanismOf(record, over.signal)) throw new Error("no greeting");
  };
  const pending = new Set(addresses.keys());
  const winner = new Promise<number>((done) => addresses.forEach((address, index) => {
    resolve(address).then((records) => Promise.any(records.map(probe))).then(() => done(index),
      () => pending.delete(index) && pending.size === 1 && done([...pending][0]!));
  }));
  return within(winner, PROBE_MS, stopped, () => 0).catch(() => 0).finally(() => over.abort());
}

/** Returns the node's security mechanism, `CURVE` or `NULL`, or "" if it does not say. */
export function mechanismOf(address: Address, signal?: AbortSignal): Promise<string> {
  return new Promise((done) => {
    let greeting = Buffer.alloc(0);
    const socket = connect({ ...address, timeout: PROBE_MS, signal },
      () => socket.write(GREETING_START));
    socket.on("data", (data: Buffer) => {
      greeting = Buffer.concat([greeting, data]);
      if (greeting.length >= 32) socket.destroy();
    });
    socket.on("timeout", () => socket.destroy()).on("error", () => socket.destroy());
    socket.on("close", () => done(greeting.toString("latin1", 12, 32).replaceAll("\0", "")));
  });
}
