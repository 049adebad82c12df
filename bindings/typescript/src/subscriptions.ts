// What a subscriber declares, and what its handlers get (lib/wire/SUBSCRIPTIONS.md).

import * as check from "./checks.js";
import type { Context } from "./context.js";
import type { EventOf } from "./declaration.js";
import type { EntityType } from "./entity-type.js";
import { ShardbusError } from "./errors.js";
import {
  type CommittedEvent, type EventReader, eventReader, type Packed, type SourceCodec,
} from "./follower.js";
import { type Fields, kindOf } from "./kinds.js";
import { type Rules, rulesFor } from "./rules.js";
import { Shape, shape } from "./shape.js";

interface FromSource {
  /** The id of the entity that has the events. */
  source: string;
  sourceBytes: Uint8Array;
}

export interface SubscribedEvent<Event = unknown> extends CommittedEvent<Event>, FromSource {}

/** Says that the events of a source do not continue from the last one that was handled. */
export interface SubscriptionNotice extends FromSource {
  kind: "erased" | "expired" | "changed" | "replayed";
  revision: number;
}

type EventIn<Events> = unknown extends Events ? unknown
  : Events extends EntityType<unknown, unknown, infer Event> ? Event : EventOf<Events>;

export interface Subscription<State = unknown, OwnEvent = unknown, Events = unknown> {
  /** The source's type, or its events as `define` takes them. Default: they are plain data. */
  events?: Events;
  /** Where each source begins. Default: 0. */
  after?: 0 | "oldest" | "now";
  /** The id of the one receiver. By default, the receiver has the id of the source. */
  to?: string;
  /** Instead of `to`: a number of receivers, whose ids are "0", "1" and so on. */
  buckets?: number;
  /** Gets each event once, in order. If it fails, that source waits until a retry succeeds. */
  onEvent: (context: Context<State, OwnEvent>,
            item: SubscribedEvent<NoInfer<EventIn<Events>>>) => unknown;
  onNotice?: (context: Context<State, OwnEvent>, notice: SubscriptionNotice) => unknown;
}

export type Subscriptions<State, OwnEvent, Sources> =
  { [Source in keyof Sources]: Subscription<State, OwnEvent, Sources[Source]> };

const OPTIONS: Record<keyof Subscription, 0> =
  { events: 0, after: 0, to: 0, buckets: 0, onEvent: 0, onNotice: 0 };

function misdirected(what: string): ShardbusError {
  return new ShardbusError("decode_failed",
    `the payload is not ${what} of a subscription; leave this method to the node`);
}

function fromSource(id: unknown, what: string): FromSource {
  if (typeof id !== "string" && !(id instanceof Uint8Array)) throw misdirected(what);
  const bytes = Buffer.from(id);
  return { source: bytes.toString(), sourceBytes: new Uint8Array(bytes) };
}

function decodeItem(row: unknown, decode: EventReader): SubscribedEvent {
  if (!Array.isArray(row) || !(row[4] instanceof Uint8Array)) throw misdirected("an event");
  return { ...decode(row as Packed), ...fromSource(row[5], "an event") };
}

function decodeNotice(payload: unknown): SubscriptionNotice {
  const { kind, source, revision } = (payload ?? {}) as SubscriptionNotice;
  if (typeof kind !== "string" || typeof revision !== "number") throw misdirected("a notice");
  return { kind, revision, ...fromSource(source, "a notice") };
}

function eventForm(place: string, source: string, events: unknown): SourceCodec | Rules {
  if (events === undefined || events instanceof Shape || kindOf(events) === "record") {
    const declared = !events || events instanceof Shape ? events : shape.variant(events as Fields);
    return rulesFor("event", "stored", declared, false, true);
  }
  const type: Partial<EntityType> | null = events;
  if (type?.name === source && type.definition?.persistence === "events") {
    return type.codec!;
  }
  throw check.invalid(`${place}.events`, type?.name ?? events,
    `use a type named ${source} that stores events, or the shapes of those events`);
}

function optionsOf(place: string, given: Subscription): Record<string, string | number> {
  for (const key of Object.keys(check.record(place, given))) {
    if (Object.hasOwn(OPTIONS, key)) continue;
    throw check.invalid(`an option of ${place}`, key, `use ${Object.keys(OPTIONS).join(", ")}`);
  }
  const { after = 0, to, buckets } = given;
  check.choice(`${place}.after`, String(after), ["0", "oldest", "now"]);
  if (to !== undefined && buckets !== undefined) {
    throw check.invalid(`${place}.to`, to, "buckets also chooses the receiver, so remove one");
  }
  const options: Record<string, string | number> = { after: String(after) };
  if (to !== undefined) options.to = check.text(`${place}.to`, to, 0, 256);
  if (buckets !== undefined) {
    options.buckets = check.integer(`${place}.buckets`, buckets, 1, 65_536);
  }
  return options;
}

/** A program for `defineEntity` may keep its own data under the key `subscribes`. */
function isOwnData(given: unknown): boolean {
  return !Object.values(given ?? {}).some((one) => "onEvent" in Object(one));
}

/** The checked subscriptions of one type. */
export class Subscriber {
  /** By source type, as in the description. */
  readonly described = new Map<string, Record<string, string | number>>();
  /** These two are by method. A decoder takes the plain payload, and throws `decode_failed`. */
  readonly handlers: Record<string, Subscription["onEvent"]> = {};
  readonly decoders = new Map<string, (payload: unknown) => unknown>();

  constructor(type: string, given: unknown, defined: boolean) {
    if (given === undefined) return;
    if (!defined && isOwnData(given)) {
      process.emitWarning(`subscribes of ${type} is ignored; give each source an onEvent`);
      return;
    }
    const bySource = check.record(`subscribes of ${type}`, given);
    for (const source of Object.keys(bySource).sort()) {
      check.text(`a source of ${type}`, source, 1, 64);
      this.#add(`${type}.subscribes.${source}`, source, bySource[source] as Subscription);
    }
  }

  #add(place: string, source: string, given: Subscription): void {
    const options = optionsOf(place, given);
    const reader = eventReader(eventForm(place, source, given.events));
    const handle = (key: keyof Subscription, method: string, decode: (of: unknown) => unknown) => {
      const run = given[key];
      if (typeof run !== "function") throw check.invalid(`${place}.${key}`, run, "use a function");
      this.handlers[method] = (run as Subscription["onEvent"]).bind(given);
      this.decoders.set(method, decode);
      return method;
    };
    options.method = handle("onEvent", `on_${source}_event`, (row) => decodeItem(row, reader));
    if (given.onNotice !== undefined) {
      options.on_notice = handle("onNotice", `on_${source}_notice`, decodeNotice);
    }
    this.described.set(source, options);
  }
}
