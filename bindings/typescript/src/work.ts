// Follows the promises, timers and I/O that a handler starts, as AsyncLocalStorage does.

import { createHook, executionAsyncResource } from "node:async_hooks";
import { promiseHooks } from "node:v8";

const OWNER = Symbol("shardbus.work");
const MAX_RESOURCES = 1024;
/** These call back once. Any other resource, such as a socket, may do so at any time. */
const ONCE = /^(TickObject|Microtask|Immediate)$|REQ(CALLBACK|WRAP)$|(WRITE|CONNECT|QUERY)WRAP$/;
/** These only settle a promise, which is counted itself. */
const PROMISED = /^(FSREQPROMISE|FILEHANDLE)/;
const CRYPTO_JOB = /^(?!HTTP).*REQUEST$/;

/** The named fields are Node's own, which has no public way to ask these questions. */
interface Resource {
  [OWNER]?: Work;
  _destroyed?: boolean;
  _repeat?: unknown;
  ondone?: unknown;
  args?: ({ stream?: unknown } | null)[];
}

let entered: Work | null | undefined; // overrides the owner of the running callback
let consoles: unknown[] = [];
let followers = 0;
let stopSettled: () => void;

function within<Result>(work: Work | null, run: () => Result): Result {
  const outer = entered;
  entered = work;
  try {
    return run();
  } finally {
    entered = outer;
  }
}

/** Runs the package's own code, whose timers and promises are not the handler's. */
export function unowned<Result>(run: () => Result): Result {
  return within(null, run);
}

/**
 * All that one turn has started, directly or not. It cannot see a function that the turn has only
 * handed to something older, such as a listener of an existing emitter.
 */
export class Work {
  /** Changes whenever a promise of the process is settled. */
  static settlements = 0;
  #promises = 0;
  #resources?: Map<Resource, string>;
  #overflowed = false;

  static readonly #hook = createHook({
    init(_id, type, _trigger, resource: Resource) {
      const work = entered === undefined ? (executionAsyncResource() as Resource)[OWNER] : entered;
      if (work) work.#add(type, resource);
    },
    before() {
      const resource = executionAsyncResource() as Resource;
      const work = resource[OWNER];
      if (!work) return;
      const type = work.#resources?.get(resource);
      if (type && (ONCE.test(type) || CRYPTO_JOB.test(type))) work.#resources!.delete(resource);
      unowned(() => work.owner.resuming());
    },
  });

  /** Turns Node's hooks on, until each caller has called the result. */
  static follow(): () => void {
    if (!followers++) {
      consoles = [process.stdout, process.stderr]; // this opens them, so that no turn does
      Work.#hook.enable();
      stopSettled = promiseHooks.onSettled((promise) => {
        const work = (promise as Resource)[OWNER];
        if (work) work.#promises--;
        Work.settlements = (Work.settlements + 1) % 2 ** 30;
      }) as () => void;
    }
    return () => {
      if (--followers) return;
      Work.#hook.disable();
      stopSettled();
    };
  }

  /** `resuming` is called before each callback of this work. It must not throw. */
  constructor(private readonly owner: { resuming(): void }) {}

  run<Result>(body: () => Result): Result {
    return within(this, body);
  }

  /** Whether any of it may still run. */
  get pending(): boolean {
    return this.#promises !== 0 || this.#overflowed || this.#prune() > 0;
  }

  /** Whether it has something, such as a connection, that may also call back for other turns. */
  get mayServeOthers(): boolean {
    return this.#overflowed || [...this.#resources ?? []].some(([{ _repeat }, type]) =>
      type === "Timeout" ? _repeat : !ONCE.test(type) && !CRYPTO_JOB.test(type));
  }

  #add(type: string, resource: Resource): void {
    // Otherwise every console.log would outlive its handler.
    if (type === "TickObject" && consoles.includes(resource.args?.[0]?.stream)) return;
    resource[OWNER] = this;
    if (type === "PROMISE") {
      this.#promises++;
    } else if (!this.#overflowed && !PROMISED.test(type)) {
      this.#resources ??= new Map();
      this.#overflowed = this.#resources.size >= MAX_RESOURCES && this.#prune() > MAX_RESOURCES / 2;
      this.#resources.set(resource, type);
    }
  }

  /** Forgets the timers that have ended and the jobs that ran at once, and counts the rest. */
  #prune(): number {
    if (!this.#resources) return 0;
    for (const [resource, type] of this.#resources) {
      if (resource._destroyed || CRYPTO_JOB.test(type) && !resource.ondone) {
        this.#resources.delete(resource);
      }
    }
    return this.#resources.size;
  }
}
