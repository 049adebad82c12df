// Keeps text from other processes from controlling a terminal or forging a line of a log.

import { inspect } from "node:util";

export type Warn = (message: string, cause?: unknown) => void;

// Control characters, line separators, and changes of direction.
const UNSAFE = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

function printable(text: string): string {
  return text.replace(UNSAFE,
    (found) => Buffer.from(found).toString("hex").replace(/../g, "\\x$&"));
}

/** The lines of a cause are indented, so that none can pass for a new warning. */
const warnOnConsole: Warn = (message, ...cause) => console.warn("shardbus: %s", message,
  ...cause.map((thrown) => inspect(thrown).split("\n").map(printable).join("\n  ")));

/** The application's own function gets an escaped message, and the cause as it was thrown. */
export function escaping(warn?: Warn): Warn {
  return (message, ...cause) => (warn ?? warnOnConsole)(printable(message), ...cause);
}
