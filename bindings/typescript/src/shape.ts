// Types are erased at run time, and several of them share a MessagePack form. A shape says which
// one to rebuild (lib/docs/entities/values.md).

import { invalid } from "./checks.js";
import { type Fields, kindOf } from "./kinds.js";
import { TrackedMap } from "./tracked-map.js";

export interface RecordForm {
  kind: "record";
  fields: ReadonlyMap<string, Form>;
  /** The form of all other fields, if there may be any. */
  rest?: Form;
  /** It has no prototype. */
  bare?: boolean;
}

export type Form = RecordForm
  | { kind: "undeclared" | "any" }
  | { kind: "boolean" | "number" | "float" | "bigint" | "string" | "uuid" | "date" | "bytes"
      | "buffer"; initial: unknown }
  | { kind: "enum"; members: readonly unknown[] }
  | { kind: "optional"; item: Form; none: null | undefined }
  | { kind: "list" | "set"; item: Form }
  | { kind: "tuple"; items: readonly Form[] }
  | { kind: "map"; key: Form; item: Form; tracked?: boolean }
  | { kind: "variant"; tag: string; members: ReadonlyMap<unknown, RecordForm> };

export const UNDECLARED: Form = { kind: "undeclared" };
export const ANY: Form = { kind: "any" };

/** Describes a type for which an example is not enough. `shape` makes these. */
export class Shape<Value = unknown> {
  /** Exists only for the type checker. */
  declare readonly value: Value;

  constructor(readonly form: Form) {}
}

/** The type of the values that a shape or example describes. */
export type ValueOf<Example> = Example extends Shape<infer Value> ? Value
  : Example extends number ? number : Example extends string ? string
  : Example extends bigint ? bigint : Example extends boolean ? boolean
  : Example extends Buffer ? Buffer : Example extends Uint8Array ? Uint8Array
  : Example extends Date ? Date : { -readonly [Key in keyof Example]: ValueOf<Example[Key]> };

type VariantOf<Members, Tag extends string> =
  { [Name in keyof Members]: Record<Tag, Name> & ValueOf<Members[Name]> }[keyof Members];

function derive(example: unknown, unclear: (example: unknown) => Form, parents: unknown[]): Form {
  if (example instanceof Shape) return example.form;
  const kind = kindOf(example);
  switch (kind) {
    case "boolean": case "number": case "bigint": case "string": case "date": case "bytes":
    case "buffer":
      return { kind, initial: example };
    case "record": {
      if (parents.includes(example)) return unclear(example);
      const path = [...parents, example];
      // Descriptors, so that no getter runs.
      const fields = new Map(Object.entries(Object.getOwnPropertyDescriptors(example))
        .map(([name, { value }]) => [name, derive(value, unclear, path)]));
      return { kind, fields, rest: fields.size ? undefined : UNDECLARED,
        bare: !Object.getPrototypeOf(example) };
    }
    default:
      return unclear(example);
  }
}

/** Reads a declaration: a shape, an example, or an object of those. */
export function formOf(declared: unknown): Form {
  return derive(declared, (example) => {
    throw invalid("a shape", example, "use shape.list, shape.set, shape.map, shape.tuple or "
      + "shape.optional, and save and load for a class");
  }, []);
}

/** An initial state shows the types of its fields, but not what its containers will hold. */
export function inferForm(initial: unknown): Form {
  return derive(initial, (example) => {
    const kind = kindOf(example);
    if (kind === "list" || kind === "set") return { kind, item: UNDECLARED };
    if (kind === "map") {
      return { kind, key: UNDECLARED, item: UNDECLARED, tracked: example instanceof TrackedMap };
    }
    return kind === "undefined" ? { kind: "optional", item: UNDECLARED, none: undefined }
      : UNDECLARED;
  }, []);
}

/** Can a value of this form have a TrackedMap with only records around it? */
export function tracks(form: Form): boolean {
  switch (form.kind) {
    case "map": return !!form.tracked;
    case "optional": return tracks(form.item);
    case "variant": return [...form.members.values()].some(tracks);
    case "record": return [...form.fields.values(), form.rest ?? ANY].some(tracks);
    default: return false;
  }
}

/** Whether stored data may lack a value of this form, even if no initial state supplies it. */
export function hasDefault(form: Form): boolean {
  if (form.kind === "tuple") return form.items.every(hasDefault);
  if (form.kind === "record") return [...form.fields.values()].every(hasDefault);
  return form.kind !== "variant";
}

function memberOf(tag: string, name: string, example: unknown): RecordForm {
  const form = formOf(example);
  if (form.kind !== "record" || example instanceof Shape || form.fields.has(tag)) {
    throw invalid(`the member ${name}`, example, `use an object of its fields, without ${tag}`);
  }
  return { kind: "record",
    fields: new Map([[tag, { kind: "enum", members: [name] }], ...form.fields]) };
}

/**
 * Wherever a shape is expected, an example such as `0`, `0n`, `""`, `false`, `new Date(0)` or
 * `Buffer.of()` stands for its type and is the default. An object of shapes is a record.
 */
export const shape = {
  /** Plain data of any type, which is not checked. */
  any: new Shape<unknown>(ANY),
  /** A number that is written as a float even if it is whole. */
  float: new Shape<number>({ kind: "float", initial: 0 }),
  uuid: new Shape<string>({ kind: "uuid", initial: "00000000-0000-0000-0000-000000000000" }),
  /** The first member is the default. */
  enum: <const Members extends (string | number)[]>(...members: Members) =>
    new Shape<Members[number]>({ kind: "enum", members }),
  optional: <Item>(item: Item) =>
    new Shape<ValueOf<Item> | undefined>({ kind: "optional", item: formOf(item), none: undefined }),
  nullable: <Item>(item: Item) =>
    new Shape<ValueOf<Item> | null>({ kind: "optional", item: formOf(item), none: null }),
  list: <Item>(item: Item) => new Shape<ValueOf<Item>[]>({ kind: "list", item: formOf(item) }),
  set: <Item>(item: Item) => new Shape<Set<ValueOf<Item>>>({ kind: "set", item: formOf(item) }),
  tuple: <Items extends unknown[]>(...items: Items) =>
    new Shape<ValueOf<Items>>({ kind: "tuple", items: items.map(formOf) }),
  map: <Key, Item>(key: Key, item: Item) => new Shape<Map<ValueOf<Key>, ValueOf<Item>>>(
    { kind: "map", key: formOf(key), item: formOf(item) }),
  /** A `shardbus.Map`, of which a state writes only the changed entries. */
  trackedMap: <Key, Item>(key: Key, item: Item) =>
    new Shape<TrackedMap<ValueOf<Key>, ValueOf<Item>>>(
      { kind: "map", key: formOf(key), item: formOf(item), tracked: true }),
  /** An object with any keys. */
  dictionary: <Item>(item: Item) => new Shape<Record<string, ValueOf<Item>>>(
    { kind: "record", fields: new Map(), rest: formOf(item) }),
  /** One of several records, whose name is in the field `tag`. Other languages expect `$type`. */
  variant: <Members extends Fields, Tag extends string = "$type">(
    members: Members, tag = "$type" as Tag,
  ) => new Shape<VariantOf<Members, Tag>>({ kind: "variant", tag, members: new Map(
    Object.entries(members).map(([name, example]) => [name, memberOf(tag, name, example)])) }),
};
