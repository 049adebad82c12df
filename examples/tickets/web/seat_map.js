// Draws the seats of one show, and keeps the buyer's selection through updates.

/** @typedef {{name: string, price: string, status: string}} Seat */

/** @param {Seat | undefined} seat */
const rowOf = (seat) => seat?.name.replace(/\d+$/, "");

export class SeatMap {
  /** @type {Set<string>} */
  selected = new Set();
  /** @type {Seat[]} */
  #seats = [];
  #element;
  #changed;

  /** @param {HTMLElement} element @param {() => void} changed */
  constructor(element, changed) {
    this.#element = element;
    this.#changed = changed;
  }

  clear() {
    this.selected.clear();
    this.#element.replaceChildren();
    this.draw([]);
  }

  /** Buttons are updated in place, so that they keep the focus. @param {Seat[]} seats */
  draw(seats) {
    this.#seats = seats;
    const buttons = this.#element.querySelectorAll("button");
    for (const [index, seat] of seats.entries()) {
      const button = buttons[index] ?? this.#add(seat.name);
      button.disabled = seat.status !== "free";
      if (button.disabled) this.selected.delete(seat.name);
      button.textContent = `${seat.name}\n${button.disabled ? seat.status : seat.price}`;
      button.className = seat.status;
      button.classList.toggle("first", rowOf(seat) !== rowOf(seats[index - 1]));
      button.setAttribute("aria-pressed", String(this.selected.has(seat.name)));
    }
    this.#changed();
  }

  /** @param {string} name */
  #add(name) {
    const button = this.#element.appendChild(document.createElement("button"));
    button.value = name;
    button.onclick = () => {
      if (!this.selected.delete(name)) this.selected.add(name);
      this.draw(this.#seats);
    };
    return button;
  }
}
