import { Subjects } from "./log.js";

const FIRST_CALLS = 16;
const LATER_CALLS = 1024; // one in so many

/** Chooses the calls of one type whose changes are checked, and remembers what was found. */
export class Audit {
  readonly #calls = new Map<string, { count: number; faulty: boolean }>();
  readonly #findings = new Subjects();

  samples(method: string): boolean {
    let calls = this.#calls.get(method);
    if (!calls) this.#calls.set(method, calls = { count: 0, faulty: false });
    return ++calls.count <= FIRST_CALLS || calls.count % LATER_CALLS === 0 || calls.faulty;
  }

  /** Checks each later call, so that its change is not taken for that of another method. */
  distrust(method: string): void {
    const calls = this.#calls.get(method);
    if (calls) calls.faulty = true;
  }

  isNew(method: string, field: string): boolean {
    return this.#findings.isNew(`${method} ${field}`);
  }
}
