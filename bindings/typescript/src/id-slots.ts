// The pool of slots for operation ids (lib/wire/PROTOCOL.md, "Slot ids"), shared by all clients.

import { randomFillSync } from "node:crypto";

const PREFIX = [0xff, 0x73, 0x6c, 0x31];
const USE_OFFSET = 16;
const ID_BYTES = 18;
const LAST_USE = 65_535;
const MAX_IDLE = 65_536;

let idle: Buffer[] = []; // the next id of each slot

/** One call's hold on a slot. A slot that is not released is never used again. */
export class IdSlot {
  readonly id: Buffer = idle.pop()
    ?? randomFillSync(idStartingWith(PREFIX), PREFIX.length, USE_OFFSET - PREFIX.length);
  #pool?: Buffer[] = idle;

  /** Only for a call that has ended, and none of whose attempts can still arrive. */
  release(): void {
    const pool = this.#pool;
    this.#pool = undefined;
    const use = this.id.readUInt16BE(USE_OFFSET);
    if (!pool || pool.length >= MAX_IDLE || use === LAST_USE) return;
    const next = idStartingWith(this.id);
    next.writeUInt16BE(use + 1, USE_OFFSET);
    pool.push(next);
  }
}

/** With `Buffer.from`, each idle slot could keep a shared block of 8 KiB alive. */
function idStartingWith(bytes: ArrayLike<number>): Buffer {
  const id = Buffer.alloc(ID_BYTES);
  id.set(bytes);
  return id;
}

export function isSlotId(operation: Uint8Array): boolean {
  return operation.length === ID_BYTES && PREFIX.every((byte, at) => operation[at] === byte);
}

/** Includes the slots of running calls, because those return to the old pool. */
export function discardSlots(): void {
  idle = [];
}
