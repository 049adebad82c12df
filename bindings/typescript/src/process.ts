import { hostname } from "node:os";

// Not read from package.json, which a bundler leaves behind.
const VERSION = "0.4.0";

/** Returns the key `process` of a worker's HELLO (lib/wire/WORKERS.md). */
export function describeProcess(addresses: number, maxPauseMs: number): object {
  const host = hostname().replace(/[^!-~]/g, "?").slice(0, 100);
  return {
    id: `${host}:${process.pid}`, language: "typescript", package: VERSION, addresses,
    max_pause_ms: maxPauseMs, slots: [1],
  };
}
