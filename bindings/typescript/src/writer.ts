// Checks a value against its declaration while writing it.
//
// Programs for 0.2.0 store a small bigint, a Buffer or an object without a prototype and declare
// nothing. To bring those back, they are stored in their widest form (int 64, bin 32, map 32).
// If that is the usual form of a field's value, its name is wide instead (str 16).

import type { ExtData } from "@msgpack/msgpack";
import type { ShardbusError } from "./errors.js";
import {
  baseKindOf, essentialKeyOf, type Fields, hiddenKeyOf, type Kind, kindOf, UUID,
} from "./kinds.js";
import { INT32_MIN, Output, WIDE_SIZE } from "./output.js";
import { declaredAs, fieldOf, Path, SHAPES } from "./path.js";
import { noneOf, type Rules, staysUnset } from "./rules.js";
import { ANY, type Form, formOf, type RecordForm, UNDECLARED } from "./shape.js";
import { sign } from "./signature.js";
import { TrackedMap } from "./tracked-map.js";

const MAX_DEPTH = 90;
const DECLARE = `declare it in ${SHAPES}`;
const CONVERT = "convert it to plain data, for a state with save and load";
const EXPOSE = "a getter or a hidden property is not stored, so make it an ordinary field of a "
  + "plain object, or use save and load";

/** The extension type of an edit in a patch. */
export const EDIT = 80;

/** Where `outline` has left out a map. */
export interface Gap {
  offset: number;
  path: unknown[];
  map: ReadonlyMap<unknown, unknown>;
  form: Form & { kind: "map" };
}

interface Written { key: unknown; bytes: Buffer }

const isNumeric = (value: unknown) => typeof value === "bigint"
  || typeof value === "number" && !Number.isNaN(value);
const rank = (value: unknown) => isNumeric(value) ? 0 : typeof value === "string" ? 1 : 2;

/** The order of lib/docs/entities/values.md, "Operation ids". */
function compare(a: Written, b: Written): number {
  if (rank(a.key) !== rank(b.key)) return rank(a.key) - rank(b.key);
  if (typeof a.key === "string") return Buffer.from(a.key).compare(Buffer.from(b.key as string));
  const [x, y] = [a.key as number, b.key as number];
  return isNumeric(x) && Number(x > y) - Number(x < y) || a.bytes.compare(b.bytes);
}

function matches(value: unknown, kind: Kind, form: Form): boolean {
  switch (form.kind) {
    case "undeclared": case "any": return true;
    case "float": return kind === "number";
    case "uuid": return kind === "string" && UUID.test(value as string);
    case "enum": return form.members.includes(value);
    case "tuple": return kind === "list" && (value as unknown[]).length === form.items.length;
    default: return form.kind === kind;
  }
}

/** Is it a bigint or Buffer whose widest form is also that of a number or Uint8Array? */
function isAlwaysWide(value: unknown): boolean {
  return typeof value === "bigint" ? value < INT32_MIN && value >= Number.MIN_SAFE_INTEGER
    : value instanceof Buffer && value.length >= WIDE_SIZE && kindOf(value) === "buffer";
}

export class Writer {
  /** The first value that was written, but will be read as something else. */
  loss?: ShardbusError;
  /** The first conversion in each field, where the rules allow one instead of a loss. */
  conversions?: Map<string, () => string>;
  /** The node would take a part of the value for an edit. */
  wroteEdit = false;
  readonly #output = Output.borrow();
  readonly #path: Path;
  readonly #exact: boolean;
  #sortedSets = 0; // around the current value
  #records = 0; // likewise
  #collections = 0; // likewise
  #gaps?: Gap[];

  constructor(private readonly rules: Rules, private readonly converts = !rules.strict) {
    this.#path = new Path(rules.root, "invalid_argument");
    this.#exact = rules.use !== "sent";
  }

  /** After this, the writer can write nothing more. */
  pack(value: unknown): Uint8Array {
    this.#write(value, this.rules.form);
    const output = this.#output;
    return output.marked ? new Uint8Array(sign(output.since(0))) : Output.finish(output);
  }

  /** What was written needs a signature. */
  get marked(): boolean {
    return this.#output.marked;
  }

  /** Like `part`, but leaves out each TrackedMap that has only records around it. */
  outline(value: unknown): { rest: string; gaps: Gap[] } {
    const gaps = this.#gaps = [];
    const rest = this.part([], value, this.rules.form);
    this.#gaps = undefined;
    return { rest, gaps };
  }

  /** Returns the unsigned bytes of the value at this path, in latin1. */
  part(path: unknown[], value: unknown, form: Form): string {
    this.#path.keys.splice(0, Infinity, ...path);
    this.#output.position = 0;
    this.#write(value, form);
    return this.#output.since(0).toString("latin1");
  }

  #lose(value: unknown, remedy: string, ...further: unknown[]): void {
    if (this.#exact) this.loss ??= this.#path.error(value, remedy, ...further);
  }

  /** A loss that programs for 0.2.0 expect. They could not store a Set or a Map. */
  #convert(value: unknown, remedy: string, ...further: unknown[]): void {
    if (!this.#exact) return;
    if (!this.converts || this.#collections) return this.#lose(value, remedy, ...further);
    const keys = [...this.#path.keys, ...further];
    const field = fieldOf(keys, this.rules.form);
    if ((this.conversions ??= new Map()).has(field)) return;
    this.conversions.set(field,
      () => new Path(this.rules.root, "invalid_argument").error(value, remedy, ...keys).text);
  }

  #child(key: unknown, value: unknown, form: Form): void {
    this.#path.keys.push(key);
    this.#write(value, form);
    this.#path.keys.pop();
  }

  #write(value: unknown, declared: Form): void {
    const output = this.#output;
    if (declared.kind === "optional") {
      if (value !== null && value !== undefined) return this.#write(value, declared.item);
      const none = noneOf(declared, this.rules);
      if (value !== none) this.#convert(value, `use ${none}, as it is declared`);
      return output.nil();
    }
    const kind = typeof value === "object" && value ? this.#inspect(value) : kindOf(value);
    const form = this.#formFor(value, kind, declared);
    switch (kind) {
      case "string": return this.#text(value as string);
      case "number": return this.#number(value as number, form);
      case "record": return this.#record(value as Fields, form);
      case "boolean": return output.boolean(value as boolean);
      case "null": return output.nil();
      case "list": return this.#list(value as unknown[], form);
      case "bigint": return this.#bigint(value as bigint, form);
      case "set": case "map": return this.#collection(value as Set<unknown>, kind, form);
      case "bytes": return output.binary(value as Uint8Array, false);
      case "buffer":
        if (((value as Buffer).length >= WIDE_SIZE || this.rules.defined) && form.kind !== kind) {
          this.#convert(value, `it would come back as a Uint8Array, so ${DECLARE}`);
        }
        return output.binary(value as Buffer, this.#exact && form.kind !== kind);
      case "undefined":
        this.#convert(value, "it would come back as null, so use null or shape.optional");
        return output.nil();
      case "date":
        if (Number.isNaN(Number(value))) throw this.#path.error(value, "use a valid date");
        return output.extension(value);
      case "extension":
        if ((value as ExtData).type === -1) this.#convert(value, "use a Date for a timestamp");
        this.wroteEdit ||= (value as ExtData).type === EDIT;
        return output.extension(value);
      default:
        throw this.#path.error(value, CONVERT);
    }
  }

  #inspect(value: object): Kind {
    if (this.#path.keys.length >= MAX_DEPTH) {
      throw this.#path.error(value, "it is cyclic or nested too deeply, so refer to it by an id");
    }
    let kind = kindOf(value);
    if (kind === "instance") {
      kind = baseKindOf(value);
      if (this.#exact && kind === "record") throw this.#path.error(value, CONVERT);
      this.#lose(value, `it would lose its class, so ${CONVERT}`);
    } else if (this.#exact) {
      const key = hiddenKeyOf(value, kind);
      if (key === undefined) return kind;
      const essential = essentialKeyOf(value, kind);
      if (essential === undefined) this.#convert(Reflect.get(value, key), EXPOSE, key);
      else this.#lose(Reflect.get(value, essential), EXPOSE, essential);
    }
    return kind;
  }

  #formFor(value: unknown, kind: Kind, form: Form): Form {
    if (matches(value, kind, form)) return form;
    const member = form.kind === "variant" && kind === "record"
      && form.members.get((value as Fields)[form.tag]);
    if (member) return member;
    const { strict } = this.rules;
    // An undeclared payload has these in place of the type that its handler names.
    const equivalent = form.kind === "bigint" ? Number.isSafeInteger(value)
      : (form.kind === "bytes" || form.kind === "buffer") && value instanceof Uint8Array;
    if (equivalent && !(strict && this.#exact)) return form;
    if (strict || form.kind === "set" && kind === "list"
        || form.kind === "map" && kind === "record") {
      throw this.#path.error(value, `${declaredAs(form)}, so convert it or change the declaration`
        + "; if it came from a payload, declare that in payloadShapes");
    }
    return UNDECLARED;
  }

  #text(value: string, wide = false): void {
    if (!value.isWellFormed()) throw this.#path.error(value, "remove its lone surrogate");
    this.#output.text(value, wide);
  }

  #number(value: number, form: Form): void {
    if (form.kind === "float") return this.#output.float(value);
    if (Number.isSafeInteger(value) && !(this.#exact && Object.is(value, -0))) {
      return this.#output.integer(value);
    }
    if (Number.isNaN(value) && this.rules.use === "stored") {
      throw this.#path.error(value, "if a field was renamed or added, set strictState or write an "
        + "upgrade; to store NaN, declare shape.float");
    }
    this.#output.float(value);
  }

  #bigint(value: bigint, form: Form): void {
    if (value < -0x8000_0000_0000_0000n || value > 0xffff_ffff_ffff_ffffn) {
      throw this.#path.error(value, "stay within 64 bits, or use a string");
    }
    const wide = this.#exact && form.kind !== "bigint" && Number.isSafeInteger(Number(value));
    if (wide && (value < INT32_MIN || this.rules.defined)) {
      this.#convert(value, `it would come back as a number, so ${DECLARE}`);
    }
    this.#output.integer(value, wide);
  }

  #list(items: unknown[], form: Form): void {
    const every = form.kind === "list" ? form.item : form;
    this.#output.array(items.length);
    for (let index = 0; index < items.length; index++) {
      const item = items[index];
      if (item === undefined && !(index in items)) {
        this.#convert(item, "fill the holes of this array, or use a Map", index);
      }
      this.#child(index, item, form.kind === "tuple" ? form.items[index]! : every);
    }
  }

  #record(value: Fields, form: Form): void {
    const { strict } = this.rules;
    const record = form.kind === "record" ? form : undefined;
    if (strict) this.#checkFields(value, form);
    let names = Object.keys(value);
    if (names.some((name) => value[name] === undefined)) {
      names = names.filter((name) => value[name] !== undefined
        || strict && (this.#exact || record?.fields.has(name))
          && !staysUnset(record?.fields.get(name), this.rules));
    }
    if (this.#sortedSets) names.sort();
    this.#output.map(names.length, this.#exact && this.#marksBare(value, names.length, record));
    const rest = record ? record.rest ?? UNDECLARED : form;
    this.#records++;
    for (const name of names) {
      if (name === "__proto__") throw this.#path.error(value[name], "use a Map for this key", name);
      const item = value[name];
      let field = record?.fields.get(name) ?? rest;
      const wide = this.#exact && !this.rules.defined && isAlwaysWide(item)
        && Buffer.byteLength(name) < 0x100
        && (strict ? field === UNDECLARED || field === ANY : field.kind !== kindOf(item));
      if (wide) field = formOf(item);
      this.#text(name, wide);
      // Without strictState an undefined field is left out, so nil remains null.
      this.#child(name, item, !strict && field.kind === "optional" ? field.item : field);
    }
    this.#records--;
  }

  #marksBare(value: Fields, size: number, form?: RecordForm): boolean {
    const bare = !Object.getPrototypeOf(value);
    if (bare === !!form?.bare) return false;
    const signable = !this.rules.defined && (size > 0 || this.#path.keys.length > 0);
    if (bare ? size >= WIDE_SIZE || !signable : this.rules.strict) {
      this.#convert(value, "it would come back with another prototype, so use a Map");
    }
    return bare;
  }

  #checkFields(value: Fields, form: Form): void {
    if (form.kind === "undeclared") {
      throw this.#path.error(value, `a change to its fields could not be noticed, so ${DECLARE}`);
    }
    if (form.kind !== "record" || form.rest) return;
    const names = Object.keys(value);
    for (const name of names) {
      if (!form.fields.has(name)) {
        throw this.#path.error(value[name], "declare this field, or remove it", name);
      }
    }
    if (names.length === form.fields.size) return;
    for (const [name, field] of form.fields) {
      const mayLack = field.kind === "optional" && !this.#exact || staysUnset(field, this.rules);
      if (mayLack || Object.hasOwn(value, name)) continue;
      throw this.#path.error(undefined, "a missing field would come back with its default, so "
        + "set it; with shape.optional it may be set to undefined", name);
    }
  }

  #collection(value: Set<unknown> | Map<unknown, unknown>, kind: "set" | "map", form: Form): void {
    if (this.#exact && form.kind !== kind) {
      throw this.#path.error(value,
        `it would come back as an ${kind === "set" ? "array" : "object"}, so ${DECLARE}`);
    }
    const output = this.#output;
    if (this.#gaps && value instanceof TrackedMap && form.kind === "map"
        && this.#records === this.#path.keys.length) {
      this.#gaps.push({ offset: output.position, path: [...this.#path.keys], map: value, form });
      return;
    }
    const keyForm = form.kind === "map" ? form.key : form.kind === "set" ? form.item : ANY;
    // The order of a set's items depends on their bytes, so the maps in them are sorted too.
    const sorts = kind === "set" ? this.rules.sortsSets : this.#sortedSets > 0;
    if (kind === "set") output.array(value.size);
    else output.map(value.size);
    const seen = new Set<string>();
    const unsorted: Written[] = [];
    this.#collections++;
    if (sorts) this.#sortedSets++;
    for (const [key, item] of value.entries()) {
      const start = output.position;
      this.#child(key, key, keyForm);
      // JavaScript tells equal objects apart, and 1 from 1n. Other languages would drop one.
      const repeats = typeof key === "bigint"
        ? Number.isSafeInteger(Number(key)) && value.has(Number(key))
        : rank(key) === 2 && seen.size === seen.add(output.since(start).toString("latin1")).size;
      if (repeats) throw this.#path.error(key, `the ${kind} has it twice, so remove one`, key);
      if (kind === "map") this.#child(key, item, form.kind === "map" ? form.item : ANY);
      if (!sorts) continue;
      unsorted.push({ key, bytes: Buffer.from(output.since(start)) });
      output.position = start;
    }
    this.#collections--;
    if (sorts) this.#sortedSets--;
    for (const { bytes } of unsorted.sort(compare)) output.raw(bytes);
  }
}
