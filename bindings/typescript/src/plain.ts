// The types of values that arrive without a shape.

import type { Rejected } from "./rejected.js";

/** `Time` is what a Date becomes: itself in a message, and text in a view. */
export type Plain<Value, Time = Date> = unknown extends Value ? Value
  : Value extends bigint ? number | bigint
  : Value extends string | number | boolean | Rejected ? Value
  : Value extends Date ? Time
  : Value extends Uint8Array ? Uint8Array
  : Value extends ReadonlyMap<infer Key, infer Item>
    ? Record<string, Plain<Item, Time>>
      | (Key extends string | number ? never : Map<Plain<Key, Time>, Plain<Item, Time>>)
  : Value extends ReadonlySet<infer Item> ? Plain<Item, Time>[]
  : Value extends readonly [unknown, ...unknown[]] ? Parts<Value, Time>
  : Value extends readonly (infer Item)[] ? Plain<Item, Time>[]
  : Value extends object ? Parts<Value, Time> : Value;

type Parts<Value, Time> = { [Key in keyof Value]: Plain<Value[Key], Time> };

type PlainReplies<Methods, Shapes> = {
  [Name in keyof Methods]: Name extends keyof Shapes ? Methods[Name]
    : Methods[Name] extends (...rest: infer Rest) => infer Result
      ? (...rest: Rest) => Plain<Awaited<Result>> : never;
};

/** A definition that 0.2.0 accepted keeps its handlers' types, so that its callers compile. */
export type AsCalled<Methods, StateShape, Strict, Shapes> =
  [unknown, false] extends [StateShape, Strict] ? Methods : PlainReplies<Methods, Shapes>;
