// Hosts the types of ../halls.py, with the same stored form. The argument is a node's address.

import { defineEntity, Map as Tracked, Rejected, Worker } from "shardbus";

type Seat = string | { owner: string };
let starts = 0;

const hall = (name: string, make: () => Map<string, Seat>) => defineEntity(name, {
  persistence: "state",
  shards: 1,
  state: () => (starts++, { seats: make() }),
  handlers: {
    put({ state: { seats } }, changes: [string, Seat | null][]) {
      for (const [key, seat] of changes) {
        if (!key) throw new Rejected("no_key", "");
        if (seat === null) seats.delete(key);
        else seats.set(key, seat);
      }
    },
  },
  queries: {
    get: ({ state }) => [...state.seats],
    progress: ({ revision }) => [revision, starts],
  },
});

await Worker.start(process.argv[2]!,
  [hall("map", () => new Tracked<string, Seat>()), hall("dict", () => new Map())]);
