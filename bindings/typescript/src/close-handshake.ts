import { Kind } from "./wire.js";

export interface CloseSteps {
  /** The session takes no more calls or replies. Answer with FIN. */
  drain(lastHost: boolean): void;
  /** All its calls have reached their owners, so later ones cannot overtake them. */
  acknowledged(): void;
  /** The last reply has come. Answer with GOODBYE. */
  done(): void;
}

/** The state of one session's close (lib/wire/CLOSE.md). It takes each step at most once. */
export class CloseHandshake {
  #phase: "serving" | "finSent" | "acknowledged" | "done" = "serving";

  constructor(private readonly steps: CloseSteps) {}

  get begun(): boolean {
    return this.#phase !== "serving";
  }

  received(kind: number, body: unknown): void {
    if (kind === Kind.drain && this.#phase === "serving") {
      this.#phase = "finSent";
      this.steps.drain(body === true);
    } else if (kind === Kind.finAck && this.#phase === "finSent") {
      this.#phase = "acknowledged";
      this.steps.acknowledged();
    } else if (kind === Kind.done && this.#phase !== "done") {
      this.#phase = "done";
      this.steps.done();
    }
  }
}
