// Pages through the views and the stored ids of a durable type.

import { isUtf8 } from "node:buffer";
import { Builder } from "./builder.js";
import * as check from "./checks.js";
import { type EntityId, packPayload } from "./entity-ref.js";
import type { EntityType } from "./entity-type.js";
import { ShardbusError } from "./errors.js";
import type { Reads } from "./reads.js";
import { rulesFor } from "./rules.js";
import { unpack } from "./values.js";

type Scalar = string | number | bigint | boolean | Date | null;
type Operator = "=" | "!=" | "<" | "<=" | ">" | ">=" | "contains" | "starts_with";

/** The field `a.b` is nested. */
export type Comparison =
  | readonly [field: string, operator: Operator, value: Scalar]
  | readonly [field: string, operator: "in", values: readonly Scalar[]];

export interface PageOptions {
  /** The most items that are fetched at once, from 1 to 1000. Default: 1000. */
  pageSize?: number;
  /** The most items in all. Default: no limit. */
  limit?: number;
  /** For each page. Default: 5000. */
  timeoutMs?: number;
  /** Rejects the iteration with the signal's reason. */
  signal?: AbortSignal;
}

export interface QueryOptions extends PageOptions {
  /** All of these must hold. An object compares each of its fields with `=`. */
  where?: Readonly<Record<string, Scalar>> | readonly Comparison[];
  orderBy?: string;
  descending?: boolean;
  /** Rebuilds each view by this shape. Default: the definition's `viewShape`. */
  viewShape?: unknown;
}

export interface Row<View> {
  /** The id as text. Use `idBytes` for ids that are not UTF-8. */
  id: string;
  idBytes: Uint8Array;
  view: View;
}

interface Page<Item> {
  rows?: Item[];
  ids?: Item[];
  next?: Uint8Array | null;
}

function comparisons(where: unknown): unknown[] {
  const list: unknown[] = Array.isArray(where) ? where
    : Object.entries(check.record("where", where)).map(([field, value]) => [field, "=", value]);
  for (const item of list) {
    if (!Array.isArray(item) || item[2] === undefined) { // which would be sent as null
      throw check.invalid("an item of where", item, "give a field, an operator and a value");
    }
  }
  return list;
}

function explain(error: unknown): never {
  if (!(error instanceof ShardbusError) || error.code !== "no_such_method") throw error;
  throw new ShardbusError("version_mismatch", "the node has no queries; upgrade it to 0.3.0");
}

async function* paged<Item>(reads: Reads, method: string, type: string | EntityType, fields: object,
                            { pageSize, limit, timeoutMs = 5000, signal }: PageOptions) {
  const request = { ...fields,
    type: check.text("the type", typeof type === "object" ? type?.name : type, 1, 64) };
  const size = pageSize === undefined ? 1000 : check.integer("pageSize", pageSize, 1, 1000);
  let left = check.integer("limit", limit ?? Number.MAX_SAFE_INTEGER, 0, Number.MAX_SAFE_INTEGER);
  if (left === 0) return;
  let page: Page<Item> = {};
  do {
    const message = { type: "$node", id: new Uint8Array(), method, headers: null,
      payload: packPayload({ ...request, limit: Math.min(size, left), after: page.next }) };
    page = unpack(await reads.ask(message, check.duration("timeoutMs", timeoutMs), signal)
      .catch(explain)) as Page<Item>;
    for (const item of page.rows ?? page.ids ?? []) {
      signal?.throwIfAborted();
      yield item;
      left -= 1;
    }
  } while (page.next && left > 0);
}

export async function* query<View>(reads: Reads, type: string | EntityType,
                                   options: QueryOptions): AsyncGenerator<Row<View>, void> {
  const { where = [], orderBy, descending, viewShape } = options;
  const rules = viewShape === undefined && typeof type === "object" ? type?.viewRules
    : rulesFor("view", "sent", viewShape);
  const rows = paged<[Uint8Array, unknown]>(reads, "query", type,
    { where: comparisons(where), order_by: orderBy, descending }, options);
  for await (const [idBytes, view] of rows) {
    yield { id: Buffer.from(idBytes).toString(), idBytes,
      view: new Builder(rules, true).build(view, rules.form) as View };
  }
}

export async function* storedIds(reads: Reads, type: string | EntityType,
                                 options: PageOptions): AsyncGenerator<EntityId, void> {
  for await (const id of paged<Uint8Array>(reads, "stored_ids", type, {}, options)) {
    yield isUtf8(id) ? Buffer.from(id).toString() : id;
  }
}
