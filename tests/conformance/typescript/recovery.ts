// Stores and recovers a state as a worker does, but without a node.

import { defineEntity, type EntityType } from "shardbus";

export type Options = EntityType["definition"];

export function codecOf(options: Options): EntityType["codec"] {
  const { codec } = defineEntity("t",
    { persistence: "state", state: () => null, ...options } as object);
  codec.newState();
  return codec;
}

export function load(data: Uint8Array, options: Options): unknown {
  const codec = codecOf(options);
  return codec.unpackState(1, data, codec.newState());
}

export function recover(state: unknown, writer: Options = {}, reader = writer): unknown {
  return load(codecOf(writer).packState(state), reader);
}
