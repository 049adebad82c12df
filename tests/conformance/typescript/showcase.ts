// The types with which the conformance suite checks the value model.

import { isDeepStrictEqual } from "node:util";
import { defineEntity, shape, type ValueOf } from "shardbus";

enum Stage { Open = "OPEN", Paid = "PAID" }
enum Level { Low = 1, High = 2 }

const Showcase = {
  smallest: 0n, largest: 0n, ratio: shape.float, whole: shape.float, flag: false, text: "",
  blob: new Uint8Array(), at: new Date(0), day: "", wait: 0n, price: "", key: shape.uuid,
  stage: shape.enum(Stage.Open, Stage.Paid), level: shape.enum(Level.Low, Level.High),
  seats: shape.set(""), pair: shape.tuple(0, ""), lines: shape.map(0, { qty: 0 }),
  note: shape.optional(""), coupon: shape.optional(""),
  payments: shape.list(shape.variant({ Card: { last4: "" }, Cash: { amount: 0 } })),
};
type Showcase = ValueOf<typeof Showcase>;

export const sample = (): Showcase => ({
  smallest: -(2n ** 63n), largest: 2n ** 64n - 1n, ratio: 2.5, whole: 2, flag: true, text: "größer",
  blob: Uint8Array.of(0, 255), at: new Date("2027-03-01T18:30:00.123Z"), day: "2027-03-01",
  wait: 90_500_000_000n, price: "12.50", key: "123e4567-e89b-12d3-a456-426614174000",
  stage: Stage.Paid, level: Level.High, seats: new Set(["A1", "B2"]), pair: [7, "x"],
  lines: new Map([[3, { qty: 7 }]]), note: undefined, coupon: "c",
  payments: [{ $type: "Card", last4: "4242" }, { $type: "Cash", amount: 5 }],
});

export const showcase = defineEntity("showcase", {
  shards: 16,
  persistence: "state",
  state: (): Showcase => ({
    smallest: 0n, largest: 0n, ratio: 0, whole: 0, flag: false, text: "", blob: new Uint8Array(),
    at: new Date(0), day: "1970-01-01", wait: 0n, price: "0",
    key: "00000000-0000-0000-0000-000000000000", stage: Stage.Open, level: Level.Low,
    seats: new Set(), pair: [0, ""], lines: new Map(), note: undefined, coupon: undefined,
    payments: [],
  }),
  stateShape: Showcase,
  payloadShapes: { put: Showcase },
  replyShapes: { get: Showcase },
  handlers: {
    fill(self) { self.state = sample(); },
    put(self, state: Showcase) { self.state = state; },
  },
  queries: {
    get: ({ state }) => state,
    check: ({ state }) => (Object.keys(Showcase) as (keyof Showcase)[])
      .filter((name) => !isDeepStrictEqual(state[name], sample()[name])),
  },
});

const Booking = shape.variant({ Deposited: { amount: 0n }, Withdrawn: { amount: 0n } });

export const account = defineEntity("account", {
  shards: 16,
  persistence: "events",
  snapshotEvery: 0,
  state: () => ({ balance: 0n }),
  eventShape: Booking,
  payloadShapes: { deposit: 0n, withdraw: 0n },
  replyShapes: { deposit: 0n, withdraw: 0n, get: 0n },
  apply(state, { $type, amount }: ValueOf<typeof Booking>) {
    state.balance += $type === "Deposited" ? amount : -amount;
  },
  handlers: {
    deposit(self, amount: bigint) {
      self.emit({ $type: "Deposited", amount });
      return self.state.balance;
    },
    withdraw(self, amount: bigint) {
      self.emit({ $type: "Withdrawn", amount });
      return self.state.balance;
    },
  },
  queries: { get: ({ state }) => state.balance },
});
