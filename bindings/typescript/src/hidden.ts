// Reads private fields and the variables of closures, which only V8's inspector can see. Its
// session is synchronous and within this thread; no port is opened.

import type * as inspector from "node:inspector";
import { dataOf } from "./trees.js";

interface Property { name: string; value?: inspector.Runtime.RemoteObject }
interface Properties {
  result: Property[];
  privateProperties?: Property[];
  internalProperties?: Property[];
}

const NAME = "shardbus.hidden";
/** Objects pass through this in both directions. */
const tray: { value?: unknown } = {};
let link: { session: inspector.Session; trayId?: string } | undefined;
let Session: typeof inspector.Session | undefined;

/** Call this before `hiddenOf`. Node.js can be built without an inspector. */
export async function loadInspector(): Promise<void> {
  if (process.features.inspector) ({ Session } = await import("node:inspector"));
}

function post<Result = { result: { objectId?: string } }>(method: string, params: object): Result {
  let outcome: [Error | null, unknown] | undefined;
  link!.session.post(`Runtime.${method}`, params, (error, result) => outcome = [error, result]);
  if (outcome![0]) throw outcome![0];
  return outcome![1] as Result;
}

function connect(): void {
  const session = new Session!();
  session.connect();
  link = { session };
  Reflect.set(globalThis, NAME, tray);
  link.trayId = post("evaluate", { expression: `globalThis["${NAME}"]` }).result.objectId;
  Reflect.deleteProperty(globalThis, NAME);
}

function idOf(value: unknown): string | undefined {
  tray.value = value;
  return post("callFunctionOn", { objectId: link!.trayId, objectGroup: NAME,
    functionDeclaration: "function () { return this.value; }" }).result.objectId;
}

function objectOf(objectId?: string): unknown {
  post("callFunctionOn", { objectId: link!.trayId, arguments: [{ objectId }],
    functionDeclaration: "function (value) { this.value = value; }" });
  return tray.value;
}

const propertiesOf = (objectId?: string) =>
  post<Properties>("getProperties", { objectId, ownProperties: true });

/** Outer scopes come first. */
function variablesOf(closure: unknown): Property[] {
  const scopes = propertiesOf(idOf(closure)).internalProperties
    ?.find(({ name }) => name === "[[Scopes]]");
  return !scopes ? [] : propertiesOf(scopes.value?.objectId).result.reverse()
    .filter(({ value }) => /^(Closure|Block)/.test(value?.description ?? ""))
    .flatMap(({ value }) => propertiesOf(value?.objectId).result)
    .map(({ name, value }) => ({ name: `(${name})`, value }));
}

/** Returns the object and its prototypes, apart from that of all objects. */
export function chainOf(value: object | null): object[] {
  return !value || value === Object.prototype ? []
    : [value, ...chainOf(Object.getPrototypeOf(value) as object | null)];
}

/**
 * Returns the objects in the private fields of `owner`, by `#name`, and those that its own
 * functions have captured, by `(name)`. It finds none where the inspector is not allowed.
 */
export function hiddenOf(owner: object): Map<string, unknown> {
  const closures = dataOf(owner).filter(([, item]) => typeof item === "function");
  const hasPrivate = chainOf(owner).slice(1).some((each) => String(each.constructor).includes("#"));
  if (!closures.length && !hasPrivate) return new Map();
  try {
    if (!link) connect();
    const found = new Map([...propertiesOf(idOf(owner)).privateProperties ?? [],
      ...closures.flatMap(([, closure]) => variablesOf(closure))]
      .filter(({ value }) => value?.type === "object" && value.objectId)
      .map(({ name, value }) => [name, value?.objectId]));
    const objects = new Map([...found].map(([name, id]) => [name, objectOf(id)]));
    post("releaseObjectGroup", { objectGroup: NAME });
    return objects;
  } catch {
    return new Map();
  } finally {
    tray.value = undefined;
  }
}
