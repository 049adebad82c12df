import type { Message } from "./calls.js";
import { Cancellation } from "./cancellation.js";
import type { Changes } from "./changes.js";
import { type Route, type Trace, traceOf } from "./entity-ref.js";
import { describe, ShardbusError } from "./errors.js";
import { HeldMessages } from "./held-messages.js";
import type { Turn } from "./turn.js";
import type { Headers } from "./wire.js";

const CHAIN_BYTES = 2048;

type Link = [type: string, id: Uint8Array, turn: number];

function isLink(link: unknown): link is Link {
  return Array.isArray(link) && typeof link[0] === "string" && link[1] instanceof Uint8Array
    && Number.isSafeInteger(link[2]);
}

/** Sends the messages of one handler (lib/wire/LIFECYCLE.md, "Messages from handlers"). */
export class TurnRoute implements Route {
  readonly trace?: Trace;

  constructor(private readonly turn: Turn, readonly headers: Headers | null = null,
              private readonly callersDeadline?: number,
              readonly cancellation = new Cancellation(false)) {
    this.trace = traceOf(headers);
  }

  /** Work that outlives its handler has no caller. */
  get deadline(): number | undefined {
    return this.turn.running ? this.callersDeadline : undefined;
  }

  /** A handler that has been cancelled may make further asks, in order to clean up. */
  get signal(): AbortSignal | undefined {
    const { cancellation } = this;
    return cancellation.optedIn && !cancellation.requested ? cancellation.signal : undefined;
  }

  get tellFailed(): (error: unknown) => void {
    const { host, label } = this.turn.activation;
    return (error) => host.warn(`${label}: a tell failed: ${describe(error)}`);
  }

  ask(message: Message, timeoutMs: number, signal?: AbortSignal): Promise<Uint8Array | undefined> {
    if (this.#isVoid()) throw this.#undone();
    if (!this.turn.running) this.turn.activation.keep();
    const held = this.#queue();
    if (!held) return this.#ask(message, timeoutMs, signal);
    const deadline = performance.now() + timeoutMs;
    return held.add(message.payload.length, () => undefined, timeoutMs, signal).then(() => {
      if (this.#isVoid()) throw this.#undone();
      const left = Math.floor(deadline - performance.now());
      if (left > 1) return this.#ask(message, left, signal);
      throw new ShardbusError("expired", "the state was not saved in time; raise the timeout");
    });
  }

  #ask(message: Message, timeoutMs: number, signal?: AbortSignal): Promise<Uint8Array | undefined> {
    const $chain = this.turn.running ? this.#chain() : undefined;
    return this.turn.activation.host.sender.ask(
      this.#stamped(message, { $chain }), $chain?.length ?? 0, timeoutMs, signal);
  }

  tell(message: Message, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const changes = this.#outboxFor(message.type);
    if (!changes) return this.#tellDirectly(message, timeoutMs, signal);
    const { type, id, method, headers, payload } = message;
    changes.reserve(id.length + payload.length);
    changes.tells.push([type, id, method, headers, payload]);
    return Promise.resolve();
  }

  tellRefused(type: string, error: unknown): Promise<never> | undefined {
    return this.#outboxFor(type)?.refuseTell(error);
  }

  #tellDirectly(message: Message, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const { activation } = this.turn;
    activation.keep();
    const send = async () => {
      const stamped = this.#stamped(message);
      // It resolves, as the turn's earlier tells did. An unhandled rejection would end the process.
      if (this.#isVoid()) this.tellFailed(this.#undone());
      else await activation.host.sender.tell(activation, stamped, timeoutMs, signal);
    };
    return this.#queue()?.add(message.payload.length, () => void send().catch(this.tellFailed),
      timeoutMs, signal) ?? send();
  }

  /** Whether the message belongs to, or may show, something that will never be committed. */
  #isVoid(): boolean {
    const { turn } = this;
    const { guard, ended } = turn.activation;
    if (turn.abandoned) return true;
    if (turn.running || !guard) return false;
    if (!guard.isHeldBy(turn)) {
      guard.warnOfOldCopy(turn);
      return false;
    }
    const undone = guard.undoTasks();
    guard.taskResumes(turn);
    return undone || ended && guard.hasOutsideChange;
  }

  #undone(): ShardbusError {
    const { activation, name } = this.turn;
    return new ShardbusError("stale_owner",
      `the work that ${name} of ${activation.label} started was rolled back; stop it`);
  }

  /** Returns where a task's message has to wait, if the node lacks a change that it may show. */
  #queue(): HeldMessages | undefined {
    const { turn } = this;
    const { activation } = turn;
    const { guard, held, ended, rolledBack } = activation;
    if (!guard || turn.running || turn.abandoned || ended || rolledBack) return undefined;
    const waits = !!held?.size || activation.reporting
      || guard.isHeldBy(turn) && guard.hasOutsideChange;
    return waits ? activation.held ??= new HeldMessages(activation) : undefined;
  }

  /** Returns the changes that a tell to this type is committed with, if it is not sent directly. */
  #outboxFor(type: string): Changes | undefined {
    return this.turn.running && !type.startsWith("$") ? this.turn.changes : undefined;
  }

  /** With `$act`, the node holds a durable entity's message until its changes are committed. */
  #stamped(message: Message, more?: Headers): Message {
    const { activation, running } = this.turn;
    if (activation.discarded || activation.rolledBack && !running) {
      throw new ShardbusError("stale_owner",
        `${activation.label} has been replaced; stop the work of this instance`);
    }
    const $act = running || activation.type.durable ? activation.number : undefined;
    return { ...message, headers: { ...message.headers, ...more, $act }, origin: activation };
  }

  #chain(): Link[] {
    const { activation, number } = this.turn;
    const given = this.headers?.$chain;
    const chain: Link[] = Array.isArray(given) && given.every(isLink)
      ? given.map(([type, id, turn]) => [type, id, turn]) : [];
    chain.push([activation.type.name, activation.id, number]);
    let bytes = 0;
    const tooOld = chain.findLastIndex(
      ([type, id]) => (bytes += Buffer.byteLength(type) + id.length + 16) > CHAIN_BYTES);
    return chain.slice(tooOld + 1);
  }
}
