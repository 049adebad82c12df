// The types and actions of "Reads" in ../README.md.

import {
  type Client, type Comparison, type Context, define, defineEntity, type EntityType,
  Map as Tracked, shape, type Watch,
} from "shardbus";

export interface Reading {
  action: "watch" | "next" | "close" | "abort" | "query" | "ids"; tallies?: string; views?: boolean;
  name?: string; type: string; id?: string; method: string; count: number;
  where?: Comparison[]; order_by?: string; descending?: boolean; page_size?: number;
  limit?: number; orders?: string;
}

const summary = (total: number) => ({ total, at: new Date(total * 1000) });
type Summary = ReturnType<typeof summary>;
const itemOf = ({ total, at }: Summary) => [total, at.getTime() / 1000];

type State = { totals: Map<string, number> };
const totalOf = ({ totals }: State) => totals.get("total") ?? 0;
const apply = (state: State, amount: number) =>
  void state.totals.set("total", totalOf(state) + amount);

function storedView(state: State): Summary | null {
  if (totalOf(state) === 13) throw new Error("unlucky");
  return totalOf(state) ? summary(totalOf(state)) : null;
}

const tally = (name: string, views = true) => defineEntity(name, {
  ...{ view: () => "a program may keep its own data under this key" },
  shards: 4,
  persistence: name.endsWith("events") ? "events" : "state",
  state: (): State => ({ totals: !name.endsWith("map") ? new Map<string, number>()
    : new Tracked<string, number>([["large enough to be patched".repeat(100), 0]]) }),
  apply,
  storedView: views ? storedView : undefined,
  viewShape: summary(0),
  replyShapes: { view: summary(0) },
  handlers: {
    add: (self: Context<State, number>, amount: number) =>
      name.endsWith("events") ? self.emit(amount) : apply(self.state, amount),
    erase: (self) => self.erase(),
  },
  queries: { view: ({ state }, more: number) => summary(totalOf(state) + more) },
});

export const tallyTypes = (prefix: string, views = false): EntityType[] =>
  ["state", "events", "map"].map((kind) => tally(`${prefix}_${kind}`, views));

const Details = { owner: "", total: 0, tags: shape.list("") };

export const orderType = (name: string): EntityType => define(name, {
  shards: 4,
  state: Details,
  storedView: (state) => ({ ...state, ...summary(state.total) }),
  viewShape: { ...Details, ...summary(0) },
  indexes: [["owner", "at"]],
  payloadShapes: { put: Details },
  handlers: { put: ({ state }, details) => void Object.assign(state, details) },
});

const groups = new Map<unknown, { controller: AbortController; watches: Watch<Summary>[] }>();

export const readActions = {
  watch({ name, type, id, method, count }: Reading, client: Client) {
    const controller = new AbortController();
    const options = { signal: controller.signal, operation: "unused", retry: true };
    const entity = client.entity(tally(type), id!);
    groups.set(name, { controller,
      watches: Array.from({ length: count }, () => entity.watch(method as "view", 100, options)) });
  },
  async next({ name }: Reading) {
    const results = await Promise.all(groups.get(name)!.watches.map((watch) => watch.next()));
    return { items: results.map(({ done, value }) => done ? null : itemOf(value)) };
  },
  async close({ name }: Reading) {
    await Promise.all(groups.get(name)!.watches.map((watch) => watch.return()));
  },
  abort: ({ name }: Reading) => groups.get(name)!.controller.abort(),
  async query(command: Reading, client: Client) {
    const list = command.where?.map(([field, operator, value]) =>
      [field, operator, field === "at" ? summary(value as number).at : value] as Comparison);
    const where = list?.every(([, operator]) => operator === "=")
      ? Object.fromEntries(list.map(([field, , value]) => [field, value as number])) : list;
    const items = [];
    for await (const { id, view } of client.query(tally(command.type), { where, timeoutMs: 60_000,
      limit: command.limit,
      orderBy: command.order_by, descending: command.descending, pageSize: command.page_size })) {
      if (items.push([id, itemOf(view)]) === command.count) break;
    }
    return { items };
  },
  async ids({ type }: Reading, client: Client) {
    const items = [];
    for await (const id of client.storedIds(type, { timeoutMs: 60_000 })) {
      items.push(Buffer.from(id).toString("hex"));
    }
    return { items };
  },
};
