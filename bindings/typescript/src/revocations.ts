const MAX = 16384;

/**
 * The activations that were discarded after they had ended. It never misses one. When it is full,
 * it stands for all older activations too.
 */
export class Revocations {
  readonly #numbers = new Set<number>();
  #through = 0;

  add(activation: number): void {
    if (this.#numbers.size === MAX) {
      for (const number of this.#numbers) this.#through = Math.max(this.#through, number);
      this.#numbers.clear();
    }
    this.#numbers.add(activation);
  }

  has(activation: number): boolean {
    return activation <= this.#through || this.#numbers.has(activation);
  }
}
