// `define` is a preset: it turns a declaration into a definition with the safe settings.

import { Builder } from "./builder.js";
import * as check from "./checks.js";
import type {
  DataOf, Declaration, EventOf, ShapedHandlers, ShapedMethods,
} from "./declaration.js";
import { type AnyDefinition, EntityType, type Known } from "./entity-type.js";
import type { Fields } from "./kinds.js";
import type { Plain } from "./plain.js";
import { rulesFor } from "./rules.js";
import { formOf, hasDefault, Shape, shape } from "./shape.js";

const IDLE_MS = 300_000;
// Unlike `{}`, this is not open to any fields. So the node can see that a release adds the first.
const NO_FIELDS = new Shape({ kind: "record", fields: new Map() });
const NO_PAYLOAD = shape.optional(NO_FIELDS);

const OPTIONS: Record<keyof Declaration, 0> = {
  state: 0, initial: 0, events: 0, apply: 0, handlers: 0, queries: 0, payloadShapes: 0,
  replyShapes: 0, storedView: 0, viewShape: 0, save: 0, load: 0, version: 0, upgradeState: 0,
  upgradeEvent: 0, onActivate: 0, onDeactivate: 0, onDeadLetter: 0, shards: 0, persistence: 0,
  snapshotEvery: 0, keepEvents: 0, reads: 0, remember: 0, idleTimeoutMs: 0, maxActive: 0,
  onFailure: 0, mailboxMessages: 0, maxConcurrency: 0, cancellable: 0, coalesce: 0, singletons: 0,
  redelivery: 0, methodRedelivery: 0, roles: 0, spreadZones: 0, indexes: 0, subscribes: 0,
};

function checkOptions(name: string, declaration: Declaration): void {
  for (const key of Object.keys(check.record(`the declaration of ${name}`, declaration))) {
    if (Object.hasOwn(OPTIONS, key)) continue;
    throw check.invalid(`an option of ${name}`, key, `use ${Object.keys(OPTIONS).join(", ")}`);
  }
  const { state, initial, events, apply, persistence } = declaration;
  if (typeof state === "function" || initial && state === undefined) {
    throw check.invalid(`state of ${name}`, state,
      "use a shape such as { total: 0 }, and initial for a function that makes the first state");
  }
  if (events === undefined ? apply ?? persistence === "events" : !apply) {
    throw check.invalid(`events of ${name}`, events, "declare both events and apply, or neither");
  }
}

function closed(declared: unknown): unknown {
  const form = formOf(declared);
  return form.kind === "record" && form.rest?.kind === "undeclared" ? NO_FIELDS : declared;
}

/** Returns the function that makes a state from the examples of its shape. */
function fromExamples(name: string, stateShape: unknown, load: Declaration["load"]): () => unknown {
  const rules = rulesFor("state", "stored", stateShape, true, true);
  if (!hasDefault(rules.form)) {
    throw check.invalid(`initial of ${name}`, undefined,
      "the state has a variant, which has no default, so define initial or use shape.optional");
  }
  const make = () => new Builder(rules, true).defaultOf(rules.form);
  return load ? () => load(make() as never) : make;
}

function payloadShapesOf(name: string, declaration: Declaration): Fields {
  const shapes = new Map(Object.entries(declaration.payloadShapes ?? {})
    .map(([method, declared]) => [method, closed(declared)]));
  const { handlers = {}, queries = {} } = declaration as AnyDefinition;
  for (const [method, run] of Object.entries({ ...handlers, ...queries })) {
    if (shapes.has(method)) continue;
    if (typeof run === "function" && run.length > 1) {
      throw check.invalid(`payloadShapes.${method} of ${name}`, undefined,
        "its handler takes a payload, so give it a shape, or shape.any to leave it unchecked");
    }
    shapes.set(method, NO_PAYLOAD);
  }
  return Object.fromEntries(shapes);
}

function definitionOf(name: string, declaration: Declaration): AnyDefinition {
  checkOptions(name, declaration);
  const { state, initial, events, ...options } = declaration;
  const { persistence = events === undefined ? "state" : "events", remember } = options;
  const stateShape = closed(state ?? {});
  // Passivation would forget a remembered entity, and lose a state that is only in memory.
  const stays = remember || persistence === "none" && state !== undefined;
  return {
    ...options as AnyDefinition, persistence, stateShape, strictState: true,
    state: persistence === "none" && state === undefined ? undefined
      : initial ?? fromExamples(name, stateShape, options.load),
    eventShape: events === undefined || events instanceof Shape ? events
      : shape.variant(check.record(`events of ${name}`, events)),
    payloadShapes: payloadShapesOf(name, declaration),
    idleTimeoutMs: options.idleTimeoutMs ?? (stays ? 0 : IDLE_MS),
  };
}

/**
 * Declares an entity type that is durable, checks its messages and stored data by their shapes, and
 * leaves memory when idle. Throws `invalid_argument` for a declaration that cannot work.
 */
export function define<
  StateShape = unknown, State = DataOf<StateShape>, Events = unknown, Payloads = unknown,
  Replies = unknown,
  Writes extends ShapedHandlers<State, EventOf<Events>, Payloads, Replies>
    = ShapedHandlers<State, EventOf<Events>, Payloads, Replies>,
  Reads extends ShapedHandlers<State, EventOf<Events>, Payloads, Replies>
    = ShapedHandlers<State, EventOf<Events>, Payloads, Replies>,
  View = unknown, ViewShape = unknown, Sources = unknown,
>(name: string, declaration: Declaration<StateShape, State, Events, Payloads, Replies, Writes,
                                         Reads, View, ViewShape, Sources>):
    EntityType<ShapedMethods<Known<Writes> & Known<Reads>, Payloads, Replies>,
               unknown extends ViewShape ? Plain<View, string> : View, EventOf<Events>> {
  return new EntityType(name, definitionOf(name, declaration as unknown as Declaration), true);
}
