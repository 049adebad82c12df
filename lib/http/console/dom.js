// Updates the page in place, so that focus and selected text survive a refresh.

/**
 * @template {Element} T
 * @param {string} selector
 * @param {new () => T} kind
 */
export function findAs(selector, kind) {
  const found = document.querySelector(selector);
  if (!(found instanceof kind)) throw new TypeError(`index.html has no ${kind.name} ${selector}`);
  return found;
}

/** @param {string} selector */
export const find = (selector) => findAs(selector, HTMLElement);

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string>} attributes
 * @param {(Node | string)[]} children
 */
export function create(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  setAttributes(element, attributes);
  element.append(...children);
  return element;
}

/** @param {Element} element @param {Record<string, string | number>} attributes */
export function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (element.getAttribute(name) !== `${value}`) element.setAttribute(name, `${value}`);
  }
}

/** @param {Element} element @param {string} text */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** Moving or removing such an element would take the focus or selection. @param {Element} child */
function isInUse(child) {
  const selection = getSelection();
  return child.contains(document.activeElement) ||
    (selection?.isCollapsed === false && child.contains(selection.anchorNode));
}

/**
 * Keeps one child of an element per item.
 * @template Item
 */
export class KeyedList {
  /** @type {Map<string, {element: HTMLElement, show: (item: Item) => void}>} */
  #children = new Map();
  #parent;
  #keyOf;
  #build;

  /**
   * @param {HTMLElement} parent
   * @param {(item: Item) => string} keyOf
   * @param {() => {element: HTMLElement, show: (item: Item) => void}} build
   */
  constructor(parent, keyOf, build) {
    this.#parent = parent;
    this.#keyOf = keyOf;
    this.#build = build;
  }

  /**
   * @param {Item[]} items
   * @param {boolean} keepInUse Keeps a child in use whose item has left, with the class `gone`.
   */
  show(items, keepInUse = false) {
    const wanted = new Map(items.map((item) => [this.#keyOf(item), item]));
    for (const [key, { element }] of this.#children) {
      element.classList.toggle("gone", !wanted.has(key));
      if (wanted.has(key) || (keepInUse && isInUse(element))) continue;
      element.remove();
      this.#children.delete(key);
    }
    /** @type {Element | undefined} */
    let previous;
    for (const [key, item] of wanted) {
      const child = this.#children.get(key) ?? this.#build();
      this.#children.set(key, child);
      child.show(item);
      const next = previous ? previous.nextElementSibling : this.#parent.firstElementChild;
      if (next !== child.element && !isInUse(child.element)) {
        this.#parent.insertBefore(child.element, next);
      }
      previous = child.element;
    }
  }
}

/** The options of a select or datalist. @param {HTMLElement} parent */
export function optionList(parent) {
  return new KeyedList(parent, (/** @type {string} */ name) => name, () => {
    const element = create("option");
    return { element, show: (name) => setText(element, name) };
  });
}
