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

// The keys of an undeclared object count as fields, and there may be any number of those.
const MAX_SUBJECTS = 256;

/** Lets each subject be logged only once. */
export class Subjects {
  readonly #logged = new Set<string>();

  isNew(subject: string): boolean {
    const { size } = this.#logged;
    return size < MAX_SUBJECTS && this.#logged.add(subject).size > size;
  }
}
