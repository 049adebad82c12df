// The types of `define`, which derive a handler's state, events and payloads from the shapes.

import type { Context } from "./context.js";
import type { Definition, Handlers } from "./entity-type.js";
import type { Plain } from "./plain.js";
import type { Rejected } from "./rejected.js";
import type { Shape, ValueOf } from "./shape.js";
import type { TrackedMap } from "./tracked-map.js";

type Flat<Fields> = { [Key in keyof Fields]: Fields[Key] } & {};
type KeysWith<Fields, None> = {
  [Key in keyof Fields]: unknown extends Fields[Key] ? never
    : [Extract<Fields[Key], None>] extends [never] ? never : Key
}[keyof Fields];

/** Lets each field that can be `None` be left out. */
type Unset<Value, None> = unknown extends Value ? Value
  : Value extends Date | Uint8Array ? Value
  : Value extends TrackedMap<infer Key, infer Item> ? TrackedMap<Key, Unset<Item, None>>
  : Value extends Map<infer Key, infer Item> ? Map<Key, Unset<Item, None>>
  : Value extends Set<infer Item> ? Set<Unset<Item, None>>
  : Value extends unknown[] ? Parts<Value, None>
  : Value extends object ? string extends keyof Value ? Parts<Value, None>
    : Flat<Parts<Omit<Value, KeysWith<Value, None>>, None>
      & Partial<Parts<Pick<Value, KeysWith<Value, None>>, None>>>
  : Value;
type Parts<Value, None> = { [Key in keyof Value]: Unset<Value[Key], None> };

/** The type of a state or event with this shape, in a type made by `define`. */
export type DataOf<Declared> = Unset<ValueOf<Declared>, undefined>;
/** The type of a payload or reply with this shape. Here a nullable field may be unset too. */
export type MessageOf<Declared> = Unset<ValueOf<Declared>, undefined | null>;

export type EventOf<Events> = unknown extends Events ? never
  : Events extends Shape ? DataOf<Events>
  : { [Name in keyof Events]: Flat<{ $type: Name } & DataOf<Events[Name]>> }[keyof Events];

type Result<Replies, Name> = Name extends keyof Replies
  ? MessageOf<Replies[Name]> | Rejected | Promise<MessageOf<Replies[Name]> | Rejected> : unknown;

export type ShapedHandlers<State, Event, Payloads, Replies> = Handlers<State, Event> & {
  [Name in keyof Payloads | keyof Replies]?: (context: Context<State, Event>,
    payload: Name extends keyof Payloads ? MessageOf<Payloads[Name]> : never,
  ) => Result<Replies, Name>;
};

/** A record whose fields may all be unset need not be sent. */
type Sent<Payload> = Record<string, never> extends Payload
  ? string extends keyof Payload ? Payload : Payload | undefined : Payload;

/** The condition removes this name from the result, which a user's declaration files must spell. */
export type ShapedMethods<Table, Payloads, Replies> = Table extends unknown ? {
  [Name in keyof Table]: (
    payload: Name extends keyof Payloads ? Sent<MessageOf<Payloads[Name]>> : undefined,
  ) => Name extends keyof Replies ? MessageOf<Replies[Name]>
    : Table[Name] extends (...rest: never) => infer Reply ? Plain<Awaited<Reply>> : never;
} : never;

type Literal = "" | 0 | [Literal] | { [key: string]: Literal };
/** No value has this type. It stops TypeScript from widening a result before it knows the state. */
type KeepsLiterals = Record<string, Literal> & { impossible: never };

type Replaced = "state" | "stateShape" | "eventShape" | "payloadShapes" | "replyShapes" | "load"
  | "strictState" | "persistence" | "idleTimeoutMs";

export interface Declaration<StateShape = unknown, State = unknown, Events = unknown,
  Payloads = unknown, Replies = unknown, Writes = unknown, Reads = unknown, View = unknown,
  ViewShape = unknown, Sources = unknown,
> extends Omit<Definition<State, NoInfer<EventOf<Events>>, Writes, Reads, View, unknown, boolean,
                          unknown, ViewShape, Sources>, Replaced> {
  /** The shape of the state, or of what `save` returns. Its examples are the initial values. */
  state?: StateShape;
  /** Returns a new entity's state, if the examples will not do. */
  initial?: () => NoInfer<State> | KeepsLiterals;
  /** With `save`, this lets the state be an instance of a class. */
  load?: (saved: NoInfer<DataOf<StateShape>>) => State;
  /** The fields of each kind of event, by the name that it has under `$type`; or one shape. */
  events?: Events;
  /** The shape of each method's payload. A method that is not listed takes none. */
  payloadShapes?: Payloads;
  /** The shape of each method's reply. Others arrive as plain data. */
  replyShapes?: Replies;
  /** Default: `"events"` if there are `events`, and otherwise `"state"`. */
  persistence?: "none" | "state" | "events";
  /** 0: never. Default: 5 minutes, unless the type is remembered or keeps state only in memory. */
  idleTimeoutMs?: number;
}
