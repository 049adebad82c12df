// Translates forms into the shapes of lib/wire/RELEASES.md. What it says of a missing field must
// agree with builder.ts, because the node removes and routes data by it.

import { type Fields, kindOf } from "./kinds.js";
import { mayBeEmpty, noneOf, type Rules, staysUnset } from "./rules.js";
import { type Form, hasDefault, type RecordForm } from "./shape.js";

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };

/** Stands for an initial state that cannot be looked at, and so might supply any default. */
export const UNKNOWN = Symbol("an unknown initial state");

const MAX_DEPTH = 60; // the node takes 64
const SMALL = 1_000_000;
const SCALARS = {
  any: "any", undeclared: "any", boolean: "bool", number: "float", float: "float", bigint: "int",
  string: "str", uuid: "uuid", date: "time", bytes: "bytes", buffer: "bytes",
} as const;

/**
 * Returns an example only if it looks like a literal. One from a clock or a random number would
 * make a release of every process. JSON has no form for dates and bytes.
 */
function constantOf(example: unknown): Json | undefined {
  switch (typeof example) {
    case "boolean": return example;
    case "string": return /^([\p{L}_ ]{0,12}|[0-]+)$/u.test(example) ? example : undefined;
    case "number": case "bigint": {
      const number = Number(example);
      return Number.isInteger(number) && Math.abs(number) <= SMALL && !Object.is(number, -0)
        ? number : undefined;
    }
    default: return undefined;
  }
}

const hasEntries = (initial: unknown) => initial === UNKNOWN
  || kindOf(initial) === "record" && Object.keys(initial as Fields).length > 0;
const byName = ([a]: [string, unknown], [b]: [string, unknown]) => a < b ? -1 : 1;

class Describer {
  constructor(private readonly rules: Rules) {}

  /** `initial` is the same part of a new entity's state. */
  shape(form: Form, initial: unknown, depth: number): Json {
    if (depth >= MAX_DEPTH) return "any";
    const inner = (item: Form) => this.shape(item, undefined, depth + 1);
    switch (form.kind) {
      case "optional": return ["optional", this.shape(form.item, initial, depth + 1)];
      case "list": case "set": return [form.kind, inner(form.item)];
      case "tuple": return ["tuple", ...form.items.map(inner)];
      case "map": return ["map", inner(form.key), inner(form.item)];
      case "enum":
        return form.members.every((one) => typeof one === "string" || Number.isSafeInteger(one))
          ? ["enum", ...form.members as Json[]] : "any";
      case "record":
        if (!form.rest) return this.#record("", form, initial, depth);
        // An empty example says neither that fields will follow nor that it is a dictionary.
        if (form.rest.kind === "undeclared") return "any";
        return ["map", "str", this.shape(form.rest, hasEntries(initial) ? UNKNOWN : undefined,
          depth + 1)];
      case "variant":
        return ["union", ...[...form.members as Map<string, RecordForm>].sort(byName).map(
          ([name, member]) => {
            const same = initial === UNKNOWN || (initial as Fields | null)?.[form.tag] === name;
            return this.#record(name, member, same ? initial : undefined, depth + 1);
          })];
      default: return SCALARS[form.kind];
    }
  }

  #record(name: string, form: RecordForm, initial: unknown, depth: number): Json {
    const given = kindOf(initial) === "record" ? initial as Fields : {};
    const fields = [...form.fields].filter(([key]) => !name || key !== "$type").sort(byName);
    return ["record", name, fields.map(([key, field]) => {
      const supplied = !staysUnset(field, this.rules)
        && (initial === UNKNOWN || Object.hasOwn(given, key));
      const optional = supplied || field.kind === "optional"
        || this.rules.use !== "sent" && hasDefault(field);
      // An initial state may differ from one entity to the next.
      const value = optional && !supplied ? this.#defaultOf(field) : undefined;
      return [key, this.shape(field, initial === UNKNOWN ? initial : given[key], depth + 1),
        optional, ...value === undefined ? [] : [value]];
    })];
  }

  /** Returns undefined unless a missing field means exactly the same as one constant. */
  #defaultOf(form: Form): Json | undefined {
    switch (form.kind) {
      case "any": case "undeclared": return null;
      case "optional":
        return staysUnset(form, this.rules) && noneOf(form, this.rules) === null ? undefined : null;
      case "list": case "set": return [];
      case "map": return {};
      case "variant": return undefined;
      case "enum": {
        const [first] = form.members;
        return typeof first === "string" ? first : constantOf(first);
      }
      case "tuple": {
        const items = form.items.map((item) => this.#defaultOf(item));
        return items.includes(undefined) ? undefined : items as Json[];
      }
      case "record": {
        const fields = [...form.fields].filter(([, field]) => !staysUnset(field, this.rules))
          .sort(byName).map(([name, field]) => [name, this.#defaultOf(field)] as const);
        return fields.some(([, value]) => value === undefined) ? undefined
          : Object.fromEntries(fields) as Json;
      }
      default: return constantOf(form.initial);
    }
  }
}

/** Rules that are not strict let any value through. */
export function describedShape(rules: Rules | undefined, initial?: unknown): Json {
  if (!rules?.strict) return "any";
  const shape = new Describer(rules).shape(rules.form, initial, 0);
  return mayBeEmpty(rules) ? ["optional", shape] : shape;
}
