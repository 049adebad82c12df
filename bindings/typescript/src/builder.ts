// Turns what was read, or what an upgrade returned, into the declared types.

import { type Fields, kindOf, UUID } from "./kinds.js";
import { declaredAs, Path, SHAPES } from "./path.js";
import { Entries, Inexact } from "./reader.js";
import { noneOf, type Rules, staysUnset } from "./rules.js";
import { type Form, type RecordForm, UNDECLARED } from "./shape.js";
import { TrackedMap } from "./tracked-map.js";

const RFC_3339 = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i;

type Pairs = [unknown, unknown][];

export function pairsOf(value: unknown): Pairs | undefined {
  if (value instanceof Entries) return value.pairs;
  if (value instanceof Map) return [...value] as Pairs;
  return kindOf(value) === "record" ? Object.entries(value as Fields) : undefined;
}

function parseTime(zoned: string): Date | undefined {
  const text = zoned.replace(/\[[^[\]]+\]$/, ""); // the offset fixes the instant
  const [day, time] = [RFC_3339.exec(text)?.[1], new Date(text)];
  // Date takes 30 February for a day in March.
  return day && !Number.isNaN(time.getTime()) && new Date(day).toISOString().startsWith(day)
    ? time : undefined;
}

function parseUuid(value: unknown): string | undefined {
  const text = value instanceof Uint8Array
    ? Buffer.from(value).toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")
    : typeof value === "string" ? value.toLowerCase() : "";
  return UUID.test(text) ? text : undefined;
}

/** If a declared field is missing, an unknown one may be its other name. */
function mayDrop(unknown: string, pairs: Pairs, { fields }: RecordForm): boolean {
  return unknown.startsWith("$") || [...fields].every(
    ([name, { kind }]) => kind === "optional" || pairs.some(([key]) => key === name));
}

export class Builder {
  readonly #path: Path;
  readonly #stored: boolean;

  /** `plain`: the value holds no `Entries` or `Inexact`, so undeclared parts need no visit. */
  constructor(private readonly rules: Rules, private readonly plain: boolean) {
    this.#stored = rules.use !== "sent";
    this.#path = new Path(rules.root, this.#stored ? "recovery_failed" : "decode_failed");
  }

  /** `initial` is the same part of a new entity's state. It has the defaults of added fields. */
  build(value: unknown, form: Form, initial?: unknown): unknown {
    if (value instanceof Inexact) {
      // A reader of events never writes them back, so it may drop a fraction of a millisecond.
      const { nearest, why } = value;
      if (!this.rules.followed || !(nearest instanceof Date) || Number.isNaN(nearest.getTime())) {
        throw this.#path.error(nearest, why);
      }
      value = nearest;
    }
    if (form.kind === "any" || form.kind === "undeclared") return this.#undeclared(value, form);
    if (form.kind === "optional") {
      return value === null || value === undefined ? noneOf(form, this.rules)
        : this.build(value, form.item, initial);
    }
    const built = this.#scalar(value, form) ?? this.#container(value, form, initial);
    if (built !== undefined) return built;
    if (this.rules.strict) throw this.#misfit(value, declaredAs(form));
    return this.#undeclared(value, UNDECLARED);
  }

  #misfit(value: unknown, why: string, ...further: unknown[]): Error {
    const remedy = this.rules.followed
      ? "read it with an eventShape that fits, or add it to a subscription's events"
      : this.#stored ? "raise version and convert it in upgradeState or upgradeEvent"
      : "change what is sent, or the declaration";
    return this.#path.error(value instanceof Entries ? new Map(value.pairs) : value,
      `${why}, so ${remedy}`, ...further);
  }

  #child(key: unknown, value: unknown, form: Form, initial?: unknown): unknown {
    this.#path.keys.push(key);
    const built = this.build(value, form, initial);
    this.#path.keys.pop();
    return built;
  }

  /** Returns undefined if the value does not fit, as does `#container`. */
  #scalar(value: unknown, form: Form): unknown {
    const { strict } = this.rules;
    switch (form.kind) {
      case "boolean": case "string":
        return typeof value === form.kind ? value : undefined;
      case "number": case "float":
        return typeof value === "number" || strict && typeof value === "bigint"
          && BigInt(Number(value)) === value ? Number(value) : undefined;
      case "bigint":
        return typeof value === "bigint" || Number.isSafeInteger(value)
          ? BigInt(value as number) : undefined;
      case "bytes":
        if (!(value instanceof Uint8Array)) return undefined;
        return strict && Buffer.isBuffer(value) ? new Uint8Array(value) : value;
      case "buffer":
        return value instanceof Uint8Array
          ? Buffer.from(value.buffer, value.byteOffset, value.length) : undefined;
      case "date":
        if (typeof value === "string" && (!this.#stored || this.rules.followed)) {
          return parseTime(value);
        }
        return value instanceof Date && !Number.isNaN(value.getTime()) ? value : undefined;
      case "uuid": return parseUuid(value);
      case "enum": return form.members.includes(value) ? value : undefined;
      default: return undefined;
    }
  }

  #container(value: unknown, form: Form, initial: unknown): unknown {
    const items = Array.isArray(value) ? value as unknown[] : undefined;
    const pairs = pairsOf(value);
    switch (form.kind) {
      case "list":
        return items?.map((item, index) => this.#child(index, item, form.item));
      case "tuple":
        return items?.length !== form.items.length ? undefined
          : items.map((item, index) => this.#child(index, item, form.items[index]!));
      case "set":
        return value instanceof Set ? this.#set([...value as Set<unknown>], form.item)
          : items && this.#set(items, form.item);
      case "map":
        return pairs && this.#map(pairs, form.key, form.item,
          !!form.tracked || initial instanceof TrackedMap);
      case "record":
        return pairs && this.#record(value, pairs, form, initial);
      case "variant": {
        const name = pairs?.find(([key]) => key === form.tag)?.[1];
        const member = form.members.get(name);
        const same = (initial as Fields | undefined)?.[form.tag] === name;
        return member && this.#record(value, pairs!, member, same ? initial : undefined);
      }
      default: return undefined;
    }
  }

  #undeclared(value: unknown, form: Form): unknown {
    const checks = this.rules.strict && form.kind === "undeclared";
    if (typeof value !== "object" || this.plain && !checks) return value;
    if (Array.isArray(value)) return value.map((item, index) => this.#child(index, item, form));
    const pairs = pairsOf(value);
    if (!pairs) return value;
    if (checks) throw this.#path.error(value, `declare its fields in ${SHAPES}`);
    // Programs for 0.2.0 expect numeric keys as strings.
    const named = pairs.every(([key]) => typeof key === "string"
      || typeof key === "number" && form.kind === "undeclared");
    return named ? this.#record(value, pairs, { kind: "record", fields: new Map(), rest: form })
      : this.#map(pairs, form, form);
  }

  #set(items: unknown[], form: Form): Set<unknown> {
    const set = new Set(items.map((item, index) => this.#child(index, item, form)));
    if (this.#stored && set.size < items.length) throw this.#misfit(items, "a set has no repeats");
    return set;
  }

  #map(pairs: Pairs, keyForm: Form, itemForm: Form, tracked = false): Map<unknown, unknown> {
    const map: Map<unknown, unknown> = tracked ? new TrackedMap() : new Map();
    for (const [given, item] of pairs) {
      const key = this.#child(given, given, keyForm);
      if (map.has(key)) throw this.#misfit(item, "its key occurs twice", key);
      map.set(key, this.#child(key, item, itemForm));
    }
    return map;
  }

  #record(value: unknown, pairs: Pairs, form: RecordForm, initial?: unknown): Fields {
    const { strict } = this.rules;
    const bare = value instanceof Entries ? value.bare : !Object.getPrototypeOf(value);
    const record = (bare || form.bare ? Object.create(null) : {}) as Fields;
    const defaults = kindOf(initial) === "record" ? initial as Fields : undefined;
    for (const [key, item] of pairs) {
      const name = typeof key === "number" && !strict ? String(key) : key;
      if (typeof name !== "string" || name === "__proto__"
          || this.#stored && Object.hasOwn(record, name)) {
        throw this.#path.error(item, "an object cannot have this key, so declare a Map", key);
      }
      const field = form.fields.get(name) ?? form.rest;
      if (!strict) {
        record[name] = item === null ? null : this.#child(name, item, field ?? UNDECLARED);
      } else if (field) {
        const built = this.#child(name, item, field, defaults?.[name]);
        if (built !== undefined || !staysUnset(field, this.rules)) record[name] = built;
      } else if (this.#stored && !(this.rules.followed && mayDrop(name, pairs, form))) {
        throw this.#misfit(item, "no such field is declared", name);
      }
    }
    // Without strictState a program may delete a field, and it must not return.
    if (strict) this.#addMissing(record, form, defaults);
    return record;
  }

  #addMissing(record: Fields, form: RecordForm, defaults?: Fields): void {
    for (const [name, field] of form.fields) {
      if (Object.hasOwn(record, name) || staysUnset(field, this.rules)) continue;
      this.#path.keys.push(name);
      record[name] = defaults && Object.hasOwn(defaults, name) ? defaults[name]
        : this.defaultOf(field);
      this.#path.keys.pop();
    }
  }

  defaultOf(form: Form): unknown {
    if (form.kind === "optional") return noneOf(form, this.rules);
    if (!this.#stored || form.kind === "variant") throw this.#misfit(undefined, "it is required");
    switch (form.kind) {
      case "any": case "undeclared": return null;
      case "enum": return form.members[0];
      case "tuple": return form.items.map((item) => this.defaultOf(item));
      case "list": case "set": return this.build([], form);
      case "map": case "record": return this.build({}, form);
      default: return this.build(structuredClone(form.initial), form);
    }
  }
}
