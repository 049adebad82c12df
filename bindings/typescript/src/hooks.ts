// The type checker misses a wrong hook in JavaScript, and in a definition that is not a literal.

import { types } from "node:util";
import { invalid } from "./checks.js";
import type { AnyDefinition } from "./entity-type.js";

const HOOKS = ["state", "apply", "save", "load", "upgradeState", "upgradeEvent", "onActivate",
  "onDeactivate", "onDeadLetter", "storedView"] as const;
/** Stored data is lost or unchecked if one of these is ignored. */
const NAMES: readonly (keyof AnyDefinition)[] = [...HOOKS, "persistence", "version", "strictState",
  "stateShape", "eventShape", "payloadShapes", "replyShapes", "redelivery", "methodRedelivery"];

function withinEdits(a: string, b: string, edits: number): boolean {
  if (!a || !b) return a.length + b.length <= edits;
  const [restA, restB] = [a.slice(1), b.slice(1)];
  if (a[0] === b[0]) return withinEdits(restA, restB, edits);
  return edits > 0 && (withinEdits(restA, b, edits - 1) || withinEdits(a, restB, edits - 1)
    || withinEdits(restA, restB, edits - 1)
    || a[0] === b[1] && a[1] === b[0] && withinEdits(a.slice(2), b.slice(2), edits - 1));
}

/** Other unknown keys are allowed, because a program may keep its own data there. */
export function checkHooks(type: string, definition: AnyDefinition): void {
  for (const hook of HOOKS) {
    const given: unknown = definition[hook];
    if (given && (typeof given !== "function" || types.isGeneratorFunction(given))) {
      throw invalid(`${hook} of ${type}`, given, "use a function that is not a generator");
    }
  }
  for (const key of Object.keys(definition)) {
    if ((NAMES as string[]).includes(key)) continue;
    const meant = NAMES.find((name) => !(name in definition)
      && withinEdits(key.toLowerCase(), name.toLowerCase(), name.length < 10 ? 1 : 3));
    if (!meant) continue;
    const error = invalid(`an option of ${type}`, key, `did you mean ${meant}?`);
    // Words such as "stats" and "versions" are near misses too, and 0.2.0 allowed them.
    const certain = meant.length >= 10 && withinEdits(key.toLowerCase(), meant.toLowerCase(), 1);
    if (certain || definition.strictState) throw error;
    process.emitWarning(error.text);
  }
}

/** Calling a generator function runs none of its body. */
export function requireRun(name: string, result: unknown): void {
  if (typeof result !== "object" || !types.isGeneratorObject(result)) return;
  throw new TypeError(`${name} returned a generator, which never runs; remove its * and yield`);
}

export function synchronous(name: string, result: unknown): unknown {
  if (!(result instanceof Promise)) return result;
  result.catch(() => undefined); // reported below
  throw new TypeError(`${name} returned a promise; it must not be async`);
}
