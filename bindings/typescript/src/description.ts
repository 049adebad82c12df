// What a type tells the node about its code (lib/wire/RELEASES.md).

import { invalid } from "./checks.js";
import { describedShape, type Json, UNKNOWN } from "./described-shapes.js";
import { byName, type EntityType } from "./entity-type.js";
import { encode } from "./wire.js";

const DESCRIPTION_BYTES = 64 << 10;
const ALL_DESCRIPTIONS_BYTES = 512 << 10; // HELLO must fit one frame

export type Description = Record<string, Json>;

function stateOf({ codec, durable, defined, definition }: EntityType): Json {
  // The `state` of a type in memory may have side effects, so it is not called without an entity.
  if (!durable || !codec.stateRules.strict) {
    return definition.stateShape === undefined ? "any" : describedShape(codec.stateRules, UNKNOWN);
  }
  try {
    const { rules, saved } = codec.specimen();
    return describedShape(rules, saved);
  } catch (error) {
    if (defined) throw error;
    return "any"; // it may need something that the program sets up later
  }
}

function eventsOf({ codec, definition }: EntityType): Json {
  const shape = definition.apply ? describedShape(codec.eventRules) : "any";
  return shape === "any" || codec.eventRules.form.kind === "variant" ? shape : ["union", shape];
}

function descriptionOf(type: EntityType): Description {
  const { persistence = "none", coalesce = [], storedView } = type.definition;
  const methods = [...type.handlers.keys()].sort().map((name): [string, Json] => [name, {
    parameters: describedShape(type.payloads.get(name)),
    reply: describedShape(type.replies.get(name)),
    flags: [...coalesce.includes(name) ? ["coalesce"] : [],
      ...type.handlers.get(name)!.readOnly ? ["read_only"] : []],
  }]);
  const upgrade = type.definition[persistence === "events" ? "upgradeEvent" : "upgradeState"];
  const subscriptions = structuredClone(Object.fromEntries(type.subscriber.described));
  return {
    version: type.version, persistence, defined: type.defined, open: !type.behaviour.handlers,
    ...type.defined && type.version > 1 && upgrade === undefined ? { upgrades: false } : {},
    state: stateOf(type), events: eventsOf(type),
    view: storedView ? describedShape(type.viewRules) : "any",
    ...type.indexes.length ? { indexes: structuredClone(type.indexes) } : {},
    ...type.subscribes ? { subscriptions } : {},
    methods: Object.fromEntries(methods),
  };
}

/**
 * Returns what a worker would tell its node about these types, by name. As JSON, it is the file
 * that `shardbusctl releases check` takes.
 */
export function describe(...types: EntityType[]): Record<string, Description> {
  return Object.fromEntries([...byName(types)].map(([name, type]) => [name, descriptionOf(type)]));
}

/** Returns `behaviours` of HELLO. A description that is not needed is left out unless it fits. */
export function behavioursOf(types: readonly EntityType[]): Record<string, object> {
  let room = ALL_DESCRIPTIONS_BYTES;
  const needsIt = (type: EntityType) => type.defined || type.subscribes;
  const neededFirst = [...types].sort((a, b) => Number(needsIt(b)) - Number(needsIt(a)));
  return Object.fromEntries(neededFirst.map((type) => {
    const description = encode(descriptionOf(type));
    if (description.length <= Math.min(DESCRIPTION_BYTES, room)) {
      room -= description.length;
      return [type.name, { ...type.behaviour, description }];
    }
    if (!needsIt(type)) return [type.name, type.behaviour];
    throw invalid(`the size of the description of ${type.name}`, description.length,
      "a type may have 64 KiB and a worker 512 KiB, so split it or use shape.any for a part");
  }));
}
