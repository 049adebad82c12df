const SLOTS = 1024;

/**
 * Short-lived items, found by their mostly consecutive numbers. A busy Map replaces its table all
 * the time, and V8 then keeps the deleted items of the old tables until a full collection.
 */
export class Numbered<Item extends { readonly number: number }> {
  size = 0;
  readonly #slots = new Array<Item | undefined>(SLOTS).fill(undefined);
  readonly #displaced = new Map<number, Item>();

  /** The item's number must not be in use. */
  add(item: Item): void {
    const older = this.#slots[item.number % SLOTS];
    if (older) this.#displaced.set(older.number, older);
    this.#slots[item.number % SLOTS] = item;
    this.size++;
  }

  get(number: number): Item | undefined {
    const item = this.#slots[number % SLOTS];
    return item?.number === number ? item : this.#displaced.get(number);
  }

  delete(number: number): boolean {
    if (this.#slots[number % SLOTS]?.number === number) this.#slots[number % SLOTS] = undefined;
    else if (!this.#displaced.delete(number)) return false;
    this.size--;
    return true;
  }

  /** Returns a copy, in the order of the numbers. */
  values(): Item[] {
    return [...this.#displaced.values(), ...this.#slots.filter((item) => item !== undefined)]
      .sort((a, b) => a.number - b.number);
  }
}
