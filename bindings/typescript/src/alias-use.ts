// Tells from a type's source text that a second reference is meant to follow the state. A worker
// that has just started has no other evidence. What this misses, `Aliases.check` finds.

import { chainOf } from "./hidden.js";
import type { Place } from "./places.js";

const STEPS = String.raw`(?:\??\.[\w$]+|\[[^\n;]*?\])`;
const ASSIGNED = String.raw`\s*(?:(?:[-+*/%|&^?]{1,2})?=(?![=>])|\+\+|--)`;
const MUTATED = String.raw`\.(?:push|pop|shift|unshift|splice|fill|set|add|delete|clear)\(`;

function patternOf(steps: Place): string {
  return String.raw`(?<![\w$#])` + steps.map((step) => step.replace(/[()]/g, "")).join(".")
    .replace(/[^\w#]/g, "\\$&") + String.raw`(?![\w$])`;
}

function changesInPlace(source: string, name: string): boolean {
  return new RegExp(`${name}(?:${STEPS}*${MUTATED}|${STEPS}+${ASSIGNED})`
    + String.raw`|(?:\+\+|--|delete )[\w$#.]*${name}${STEPS}`).test(source)
    && !new RegExp(`(?:const|let|var) ${name}`).test(source);
}

/** Returns the text of the objects' methods, without their constructors. */
export function sourcesOf(owners: object[]): string[] {
  return [...new Set(owners.flatMap(chainOf))].filter((owner) => !ArrayBuffer.isView(owner))
    .flatMap((owner) => Object.entries(Object.getOwnPropertyDescriptors(owner)))
    .filter(([name, { value }]) => name !== "constructor" && typeof value === "function")
    .map(([, { value }]) => String(value));
}

/** Whether the code writes through `alias`, or writes to `stored` and never replaces it. */
export function isWrittenInPlace(sources: string[], alias: Place, stored: Place): boolean {
  const name = patternOf(stored.slice(-2));
  const withoutStored = sources.map((source) => source.replace(new RegExp(name, "g"), "_"));
  return withoutStored.some((source) => changesInPlace(source, patternOf(alias.slice(-1))))
    || sources.some((source) => changesInPlace(source, name))
    && !sources.some((source) => new RegExp(name + ASSIGNED).test(source));
}
