import { Audit } from "./audit.js";
import * as check from "./checks.js";
import { Codec } from "./codec.js";
import type { Context } from "./context.js";
import { DEAD_LETTER_METHOD, DeadLetter, NOTICE } from "./dead-letter.js";
import type { EntityId } from "./entity-ref.js";
import { checkHooks } from "./hooks.js";
import type { AsCalled, Plain } from "./plain.js";
import { encodePolicy, type Redelivery } from "./redelivery.js";
import { type Rules, rulesFor } from "./rules.js";
import { Subscriber, type Subscriptions } from "./subscriptions.js";

const LISTED_METHODS = 1024; // the most that HELLO takes

export const REASONS = ["moved", "idle", "evicted", "requested", "failed"] as const;
export type DeactivationReason = (typeof REASONS)[number];

/** The payload's type is the handler's own claim; nothing checks it at run time. */
export type Handlers<State, Event> =
  Record<string, (context: Context<State, Event>, payload: never) => unknown>;

export interface Definition<State, Event, Writes, Reads, View = unknown, StateShape = unknown,
                            Strict = boolean, Replies = unknown, ViewShape = unknown,
                            Sources = unknown> {
  /** Returns the state of a new entity. */
  state?: () => State;
  /** An entity runs one of these at a time, even while it awaits. The result is the reply. */
  handlers?: Writes;
  /** Handlers that change nothing. They may overlap with each other, and nothing is saved. */
  queries?: Reads;
  /** Applies an event by changing the state or returning a new one. It may run again later. */
  apply?: (state: NoInfer<State>, event: Event) => NoInfer<State> | void;
  /** Convert the state to and from plain data, if it is not that already. */
  save?: (state: NoInfer<State>) => unknown;
  load?: (saved: never) => NoInfer<State>;
  /** Return the current form of what an older `version` has stored. */
  upgradeState?: (saved: never, version: number) => unknown;
  upgradeEvent?: (event: never, version: number) => unknown;
  onActivate?: (context: Context<NoInfer<State>, NoInfer<Event>>) => unknown;
  onDeactivate?: (context: Context<NoInfer<State>, NoInfer<Event>>,
                  reason: DeactivationReason) => unknown;
  /** A handler that runs when one of this durable entity's tells or reminders is given up. */
  onDeadLetter?: (context: Context<NoInfer<State>, NoInfer<Event>>, letter: DeadLetter) => unknown;
  /** The subscriptions of this durable type, by the name of the type whose events it gets. */
  subscribes?: Subscriptions<NoInfer<State>, NoInfer<Event>, Sources>;
  /**
   * Returns the small object that `Client.query` finds for a durable entity, or null for none. It
   * is committed with each change, and must change nothing itself.
   */
  storedView?: (state: NoInfer<State>) => View | null;

  /** Declares the state, or what `save` returns, with `shape`. Default: the initial state. */
  stateShape?: StateShape;
  /** Declares the events, usually with `shape.variant`. */
  eventShape?: unknown;
  /** Declare the payloads and replies of methods, by name. Others arrive as plain data. */
  payloadShapes?: Record<string, unknown>;
  replyShapes?: Replies & Record<string, unknown>;
  /** Declares the stored view. Without it, a query gives plain data, with dates as text. */
  viewShape?: ViewShape;
  /** Each index on the stored view is a field or an array of fields. The field `a.b` is nested. */
  indexes?: readonly (string | readonly string[])[];
  /**
   * Treats the initial state as a shape: an added field gets its default, and a removed or retyped
   * one is refused. Also checks at each write that `load` restores the state. Default: false.
   */
  strictState?: Strict;

  /** Fixed for the life of the cluster. Default: 256. */
  shards?: number;
  /** What the node stores. With `"none"` (default), state survives moves but not passivation. */
  persistence?: "none" | "state" | "events";
  /** Stored with each state and event. Default: 1. */
  version?: number;
  /** Events between snapshots; 0: none. Default: 100. */
  snapshotEvery?: number;
  /** How many of the events that a snapshot covers are kept. Default: all. */
  keepEvents?: number;
  /** `"leased"` answers queries without asking the store. Default: `"checked"`. */
  reads?: "checked" | "leased";
  /** Restarts active entities without a message after a move or crash. */
  remember?: boolean;
  /** Passivates an entity that got no message for this long. */
  idleTimeoutMs?: number;
  /** Passivates the least recently used entities beyond this number, on each node. */
  maxActive?: number;
  /** After a handler throws, keep the state (`"resume"`, default) or start anew. */
  onFailure?: "resume" | "restart";
  /** The queue length at which senders are slowed. Default: 1000. */
  mailboxMessages?: number;
  /** The most handlers of this type that run at once on each node. Default: no limit. */
  maxConcurrency?: number;
  /** The methods whose `signal` aborts when their caller cancels. */
  cancellable?: readonly string[];
  /** The queries that run once for identical asks that are queued together. */
  coalesce?: readonly string[];
  /** Up to 256 ids that start without a message and are kept alive. */
  singletons?: readonly EntityId[];
  /** For the stored messages that this type receives. `{}` has the defaults. Default: none. */
  redelivery?: Redelivery;
  /** Replaces `redelivery` for the methods that it names. */
  methodRedelivery?: Record<string, Redelivery>;
  /** Only a node with all of these roles runs the type. All its hosts must agree. */
  roles?: readonly string[];
  /** Spreads the shards evenly over the nodes' zones. All its hosts must agree. */
  spreadZones?: boolean;
}

type AnyHandlers = Handlers<unknown, unknown>;
export type AnyDefinition = Definition<unknown, unknown, AnyHandlers, AnyHandlers>;
export type MethodsOf<Table> = {
  [Name in keyof Table]: Table[Name] extends (context: never, ...rest: infer Rest) => infer Result
    ? (...rest: Rest) => Result : never;
};

/** The result of `define`. Pass it to a worker to host it, or to `entity` for typed calls. */
export class EntityType<Methods = unknown, View = unknown, Event = unknown> {
  /** These three exist only for the type checker. */
  declare readonly methods?: Methods;
  declare readonly view?: View;
  declare readonly event?: Event;
  readonly shards: number;
  readonly durable: boolean;
  readonly version: number;
  readonly snapshotEvery: number;
  readonly handlers = new Map<string, { run: AnyHandlers[string]; readOnly: boolean }>();
  readonly cancellable: ReadonlySet<string>;
  readonly codec: Codec;
  readonly audit = new Audit();
  readonly payloads: ReadonlyMap<string, Rules>;
  readonly replies: ReadonlyMap<string, Rules>;
  readonly viewRules: Rules;
  readonly indexes: string[][];
  readonly subscriber: Subscriber;
  /** The type's entry under `behaviours` in HELLO. */
  readonly behaviour: { deactivation_hook?: boolean; [key: string]: unknown };
  /** Its entry under `types`. */
  readonly hosted: unknown[];
  /** The features without which a node would ignore part of the definition. */
  readonly needs: string[] = [];

  constructor(readonly name: string, readonly definition: AnyDefinition, readonly defined = false) {
    check.text("the type", name, 1, 64);
    if (name.startsWith("$")) throw check.invalid("the type", name, "names with $ are reserved");
    checkHooks(name, definition);
    const { persistence = "none" } = definition;
    this.durable = persistence !== "none";
    this.shards = check.integer("shards", definition.shards ?? 256, 1, 65_536);
    this.version = check.integer("version", definition.version ?? 1, 1, 2 ** 31 - 1);
    this.snapshotEvery = check.integer("snapshotEvery", definition.snapshotEvery ?? 100, 0, 1e9);
    if (this.durable && !definition.state || persistence === "events" && !definition.apply) {
      throw check.invalid("persistence", persistence, "define state, and apply for events");
    }
    if (definition.storedView && !this.durable) {
      throw check.invalid("persistence", persistence, "storedView needs state or events");
    }
    this.#addHandlers(definition.handlers, false);
    this.#addHandlers(definition.queries, true);
    this.subscriber = new Subscriber(name, definition.subscribes, defined);
    if (this.subscribes && !this.durable) {
      throw check.invalid("persistence", persistence, "subscribes needs state or events");
    }
    this.#addHandlers(this.subscriber.handlers, false);
    const hookShape = this.#addDeadLetterHook();
    this.cancellable = this.#listed("cancellable", "method");
    const redelivery = this.#policies();
    this.behaviour = {
      ...behaviourOf(definition, this.#listed("coalesce", "query")),
      version: this.version,
      handlers: this.handlers.size <= LISTED_METHODS ? [...this.handlers.keys()] : undefined,
      redelivery,
      on_dead_letter: hookShape && DEAD_LETTER_METHOD,
      activation_hook: definition.onActivate && true,
      deactivation_hook: definition.onDeactivate && true,
    };
    this.hosted = [name, this.shards, ...placementOf(definition)];
    this.codec = new Codec(definition, this.version, this.durable, defined);
    this.payloads = this.#rulesByMethod("payload", { ...definition.payloadShapes, ...hookShape });
    this.replies = this.#rulesByMethod("reply", definition.replyShapes);
    this.viewRules = rulesFor("view", "sent", definition.viewShape);
    this.indexes = indexesOf(name, definition, defined);
    if (definition.storedView) this.needs.push("views");
    if (this.durable || definition.remember) this.needs.push("durable");
    if (definition.maxConcurrency) this.needs.push("calls");
    if (redelivery.length || hookShape) this.needs.push("workers");
  }

  get subscribes(): boolean {
    return this.subscriber.described.size > 0;
  }

  /** A program may add the hook to its definition after `defineEntity` has returned. */
  get hasUndeclaredHook(): boolean {
    return !!this.definition.onDeactivate && !this.behaviour.deactivation_hook;
  }

  /** Returns the hook's entry among the payload shapes, if there is a hook. */
  #addDeadLetterHook(): object | undefined {
    const { definition } = this;
    if (!definition.onDeadLetter) return undefined;
    if (!this.durable) {
      throw check.invalid("persistence", "none", "onDeadLetter needs state or events");
    }
    this.#addHandlers({
      [DEAD_LETTER_METHOD]: (self, sent) => definition.onDeadLetter?.(self, new DeadLetter(sent)),
    }, false);
    return { [DEAD_LETTER_METHOD]: NOTICE };
  }

  #policies(): unknown[] {
    const { redelivery, methodRedelivery = {} } = this.definition;
    const policies = redelivery === undefined ? [] : [encodePolicy("", redelivery)];
    const byMethod = check.record("methodRedelivery", methodRedelivery);
    for (const [method, policy] of Object.entries(byMethod)) {
      if (!method || !this.handlers.has(method)) {
        throw check.invalid("a key of methodRedelivery", method, `name a method of ${this.name}`);
      }
      policies.push(encodePolicy(method, policy));
    }
    check.integer("the number of redelivery policies", policies.length, 0, LISTED_METHODS);
    return policies;
  }

  #listed(key: "cancellable" | "coalesce", kind: "method" | "query"): Set<string> {
    const given: unknown = this.definition[key] ?? [];
    if (!Array.isArray(given)) throw check.invalid(key, given, "use an array of names");
    return new Set(given.map((method: string) => {
      const handler = this.handlers.get(method);
      if (kind === "query" ? handler?.readOnly : handler) return method;
      throw check.invalid(`an item of ${key}`, method, `name a ${kind} of ${this.name}`);
    }));
  }

  #rulesByMethod(root: string, shapes: Record<string, unknown> = {}): Map<string, Rules> {
    return new Map(Object.entries(shapes).map(([method, shape]) => {
      if (!this.handlers.has(method)) {
        throw check.invalid(`a key of ${root}Shapes`, method, `name a method of ${this.name}`);
      }
      return [method, rulesFor(root, "sent", shape, false, this.defined)];
    }));
  }

  #addHandlers(table: AnyHandlers = {}, readOnly: boolean): void {
    for (const [method, run] of Object.entries(table)) {
      check.text("a method", method, 0, 128);
      if (typeof run !== "function" || method.startsWith("$") || this.handlers.has(method)) {
        throw check.invalid(`a method of ${this.name}`, method,
          "each must be a function, with a name of its own that does not start with $");
      }
      this.handlers.set(method, { run: run.bind(table), readOnly });
    }
  }
}

/** Checks the types that a program has listed. */
export function byName(types: readonly EntityType[]): Map<string, EntityType> {
  const found = new Map<string, EntityType>();
  for (const type of Array.isArray(types) ? types as unknown[] : []) {
    if (type instanceof EntityType) found.set(type.name, type as EntityType);
  }
  if (found.size && found.size === new Set(types).size) return found;
  throw check.invalid("types", types, "list results of define, with distinct names");
}

/** Returns the fields of each index. The node checks them against the view. */
function indexesOf(name: string, { indexes = [] }: AnyDefinition, defined: boolean): string[][] {
  const isIndex = (index: unknown) => [index].flat().every((field) => typeof field === "string");
  const given: unknown = indexes;
  if (Array.isArray(given) && Array.from(given).every(isIndex)) {
    return indexes.map((index) => [index].flat());
  }
  if (!defined) return []; // an older program may keep its own data under this key
  throw check.invalid(`indexes of ${name}`, indexes,
    'use an array such as ["total", ["owner", "created"]]');
}

function placementOf({ roles = [], spreadZones = false }: AnyDefinition): unknown[] {
  const isName = (role: unknown) => typeof role === "string" && /^[\w.:-]+$/.test(role);
  if (!Array.isArray(roles) || !Array.from(roles).every(isName)) {
    throw check.invalid("roles", roles, "use an array of names made of A-Z a-z 0-9 . _ : -");
  }
  if (typeof spreadZones !== "boolean") {
    throw check.invalid("spreadZones", spreadZones, "use true or false");
  }
  const joined = [...new Set(roles)].sort().join(",");
  return ["least-shards", check.text("the list of roles", joined, 0, 64), spreadZones];
}

function behaviourOf(given: AnyDefinition, coalesced: Set<string>): object {
  const count = (name: "keepEvents" | "maxActive" | "mailboxMessages", least: number) =>
    given[name] === undefined ? undefined : check.integer(name, given[name], least, 1e9);
  return {
    persistence: check.choice("persistence", given.persistence ?? "none",
      ["none", "state", "events"]),
    reads: check.choice("reads", given.reads ?? "checked", ["checked", "leased"]),
    on_failure: check.choice("onFailure", given.onFailure ?? "resume", ["resume", "restart"]),
    idle_timeout_ms: check.duration("idleTimeoutMs", given.idleTimeoutMs ?? 0, 0, check.YEAR_MS),
    keep_events: count("keepEvents", 0),
    max_active: count("maxActive", 0),
    mailbox_messages: count("mailboxMessages", 1),
    max_concurrency: check.integer("maxConcurrency", given.maxConcurrency ?? 0, 0, 1e6),
    remember: Boolean(given.remember),
    view: given.storedView ? true : undefined,
    singletons: given.singletons?.map((id) => check.bytes("a singleton's id", id, 256)),
    methods: Object.keys(given.queries ?? {}).map((name) => [name, 1, 0, coalesced.has(name)]),
  };
}

/** Declares a type with the defaults of releases 0.1 to 0.3. A new type should use `define`. */
export function defineEntity<
  State = undefined, Event = never,
  Writes extends Handlers<State, Event> = Handlers<State, Event>,
  Reads extends Handlers<State, Event> = Handlers<State, Event>,
  View = unknown,
  StateShape = unknown, Strict extends boolean = false, Replies = unknown, ViewShape = unknown,
  Sources = unknown,
>(name: string, definition: Definition<State, Event, Writes, Reads, View, StateShape, Strict,
                                       Replies, ViewShape, Sources>):
    EntityType<AsCalled<MethodsOf<Known<Writes> & Known<Reads>>, StateShape, Strict, Replies>,
               unknown extends ViewShape ? Plain<View, string> : View> {
  return new EntityType(name, definition as unknown as AnyDefinition);
}

/** A table that was left out has no methods, rather than all. */
export type Known<Table> = string extends keyof Table ? unknown : Table;
