import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { ShardbusError } from "./errors.js";

const SERVER_PACKAGE: string = "shardbus-server"; // optional, so the compiler must not look for it
const LOG_CHARACTERS = 16_384;
const START_MS = 60_000;
// The `read` returns when this process ends, even by SIGKILL. The broker has a group of its own.
const TETHER = 'exec 3<&0; (read -r _ <&3; kill -9 0) >/dev/null 2>&1 & exec "$@" 3<&-';

async function findProgram(): Promise<string> {
  const { SHARDBUS_BIN_DIR: chosen, PATH: path = "" } = process.env;
  if (!chosen) {
    const server = await import(SERVER_PACKAGE).catch(() => undefined) as
      { programPath(name: string): string } | undefined;
    if (server) return server.programPath("shardbusd");
  }
  const checkout = /^(.*\/)bindings\/typescript\/dist\//.exec(fileURLToPath(import.meta.url));
  const folders = chosen ? [chosen]
    : [...path.split(delimiter), ...checkout ? [`${checkout[1]}build/release/bin`] : []];
  const found = folders.map((folder) => resolve(folder, "shardbusd")).find(existsSync);
  if (found) return found;
  throw new ShardbusError("unreachable", chosen
    ? `SHARDBUS_BIN_DIR is ${chosen}, which has no shardbusd; correct or unset the variable`
    : "shardbusd was not found; run bin/package in a checkout of shardbus and install "
      + "build/packages/shardbus-server-*.tgz, or set SHARDBUS_BIN_DIR to the program's folder");
}

export interface Broker {
  readonly address: string;
  /** The end of its log. */
  log(): string;
  kill(): Promise<void>;
}

/** Starts a shardbusd that ignores the user's settings, and ends with this process at latest. */
export async function startBroker(flags: readonly string[]): Promise<Broker> {
  const env = Object.fromEntries(Object.entries(process.env)
    .filter(([name]) => !/^(SHARDBUS_|OTEL_|NOTIFY_SOCKET)/.test(name)));
  const command = [await findProgram(), "--listen=tcp://127.0.0.1:0", ...flags];
  const child = spawn("/bin/sh", ["-c", TETHER, "sh", ...command], { env, detached: true });
  let log = "";
  const note = (text: unknown) => log = (log + String(text)).slice(-LOG_CHARACTERS);
  child.on("error", note).stderr.setEncoding("utf8").on("data", note);
  const ended = new Promise<void>((done) => child.once("close", () => done()));
  const kill = () => {
    child.stdin.destroy();
    return ended;
  };
  const timer = setTimeout(() => void kill(), START_MS);
  const line = await Promise.race([ended.then(() => ""),
    new Promise<string>((done) => createInterface(child.stdout).once("line", done))]);
  clearTimeout(timer);
  const address = /^ready .*?\blisten=(\S+)/.exec(line)?.[1];
  if (address) return { address, log: () => log, kill };
  await kill();
  throw new ShardbusError("unreachable", `the broker did not start: ${log.trim()}`);
}
