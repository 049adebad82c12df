// The choice of light or dark, and the theme's colours for drawing on a canvas.

import { create, findAs } from "./dom.js";

const STORAGE_KEY = "shardbus.theme";

/** Browsers may deny storage; the choice then lasts until the page is closed. */
function storage() {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}

/** @param {() => void} onChange */
export function followTheme(onChange) {
  const select = findAs("#theme", HTMLSelectElement);
  select.value = storage()?.getItem(STORAGE_KEY) ?? "";
  document.documentElement.dataset.theme = select.value;
  select.addEventListener("change", () => {
    document.documentElement.dataset.theme = select.value;
    storage()?.setItem(STORAGE_KEY, select.value);
    onChange();
  });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", onChange);
}

/** Resolves a colour of theme.css in the current theme. @param {string} name */
export function colour(name) {
  const probe = document.body.appendChild(create("span", { hidden: "" }));
  probe.style.setProperty("forced-color-adjust", "none");
  probe.style.color = `var(--${name})`;
  const resolved = getComputedStyle(probe).color;
  probe.remove();
  return resolved;
}
