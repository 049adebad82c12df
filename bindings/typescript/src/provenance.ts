// Who sent a message, and what it is called (lib/wire/CALLS.md, "The context").

import { randomBytes } from "node:crypto";
import type { Headers } from "./wire.js";

/** The entity that sent a message. Use `idBytes` for ids that are not UTF-8. */
export interface Caller {
  type: string;
  id: string;
  idBytes: Uint8Array;
}

function bytesOf(value: unknown): Buffer | undefined {
  return typeof value === "string" || value instanceof Uint8Array ? Buffer.from(value) : undefined;
}

export function callerOf(headers: Headers | null): Caller | undefined {
  const [type, id] = Array.isArray(headers?.$from) ? headers.$from.map(bytesOf) : [];
  return type && id && { type: type.toString(), id: id.toString(), idBytes: new Uint8Array(id) };
}

export function messageIdOf(type: string, id: Buffer, headers: Headers | null): string {
  const operation = bytesOf(headers?.op);
  const last = operation?.length ? escaped(operation) : randomBytes(16).toString("hex");
  return `${escaped(Buffer.from(type))}/${escaped(id)}/${last}`;
}

function escaped(part: Buffer): string {
  return part.toString("latin1").replace(/[^\w.~-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`);
}
