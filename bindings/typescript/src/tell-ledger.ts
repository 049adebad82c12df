import { type ShardbusError, UndeliveredError } from "./errors.js";
import type { Session } from "./session.js";

/** Counts the tells that were sent and that no PONG or FIN_ACK has confirmed yet. */
export class TellLedger {
  sent = 0;
  /** Of those, how many are confirmed or lost. */
  settled = 0;
  #pinging?: Session;
  #lost = 0;
  #whyLost = "";
  #refusal?: ShardbusError;

  constructor(private readonly changed: () => void) {}

  /** Keeps one PING under way while tells are unconfirmed. */
  confirm(session: Session): void {
    if (this.#pinging || this.settled === this.sent) return;
    this.#pinging = session;
    process.nextTick(() => { // behind the rest of a burst
      const sent = this.sent;
      session.ping(() => {
        if (this.#pinging !== session) return; // its FIN_ACK came first
        this.settled = sent;
        this.#pinging = undefined;
        this.confirm(session);
        this.changed();
      });
    });
  }

  settleAll(): void {
    this.settled = this.sent;
    this.#pinging = undefined;
  }

  refused(error: ShardbusError): void {
    this.#refusal ??= error;
  }

  /** Returns how many were unconfirmed. */
  sessionLost(why: string): number {
    const lost = this.sent - this.settled;
    this.#lost += lost;
    this.#whyLost = why;
    this.settleAll();
    return lost;
  }

  /** Throws, once, if tells were lost or refused. */
  check(): void {
    const error = this.#lost ? new UndeliveredError(this.#lost, this.#whyLost) : this.#refusal;
    this.#lost = 0;
    this.#refusal = undefined;
    if (error) throw error;
  }
}
