interface Group<Item> { deadline: number; items: (Item | undefined)[]; open: number;
  timer: NodeJS.Timeout }

export interface Timed<Item> {
  /** On the clock of `performance.now`. */
  deadline: number;
  group?: Group<Item>;
  index: number;
}

/**
 * Calls `expire` for each item that is still there at its deadline. Consecutive items whose
 * deadlines fall in one millisecond share a timer, and no timer outlives its last item.
 */
export class Timeouts<Item extends Timed<Item>> {
  #last?: Group<Item>;

  constructor(private readonly expire: (item: Item) => void) {}

  add(item: Item, timeLeftMs: number): void {
    const deadline = Math.floor(item.deadline);
    if (this.#last?.deadline !== deadline || !this.#last.open) {
      const items: Item[] = [];
      this.#last = { deadline, items, open: 0, timer: setTimeout(this.#fire, timeLeftMs, items) };
    }
    item.group = this.#last;
    item.index = this.#last.items.push(item) - 1;
    this.#last.open++;
  }

  static remove(item: Timed<unknown>): void {
    const { group } = item;
    if (!group) return;
    item.group = group.items[item.index] = undefined;
    if (!--group.open) clearTimeout(group.timer);
  }

  readonly #fire = (items: (Item | undefined)[]): void => {
    if (this.#last?.items === items) this.#last = undefined;
    for (const item of items) {
      if (!item) continue;
      Timeouts.remove(item);
      this.expire(item);
    }
  };
}
