// The forms in which other languages store events. The argument is the file of the vectors.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Client, pack, shape, type ShardbusError } from "shardbus";
import { Kind, PATIENT, ScriptedNode } from "./scripted-node.js";

const VECTORS = JSON.parse(readFileSync(process.argv[2]!, "utf8")) as
  { name: string; hex: string; read: string }[];
const KINDS = {
  Paid: { amount: 0 }, Moved: { row: 0, column: 0 }, Stamped: { at: new Date(0) },
  Opened: { owner: "" }, Closed: { owner: "" }, Cleared: {},
};

function show(event: Record<string, unknown>): string {
  const kind = (event.$type ?? "Paid") as keyof typeof KINDS;
  return [kind, ...Object.keys(KINDS[kind]).map((key) => event[key]!.valueOf() as string)]
    .join(" ");
}

await test("each vector is read as its kind, or refused", async (t) => {
  const node = await ScriptedNode.start(t);
  const [client, peer] = await Promise.all([Client.connect(node.address, PATIENT), node.accept()]);
  t.after(() => client.close({ timeoutMs: 1 }).catch(() => undefined));
  assert.ok(VECTORS.length);
  for (const { name, hex, read } of VECTORS) {
    const shapes: unknown[] = [shape.variant(KINDS), ...read === "Paid 5" ? [KINDS.Paid] : []];
    for (const eventShape of shapes) {
      const found = client.entity("t", "").history({ ...PATIENT, eventShape }).then(
        ([item]) => show(item!.event as Record<string, unknown>),
        (error: ShardbusError) => error.code);
      const page = pack(["1", [[1, "1", 0, 1, Buffer.from(hex, "hex")]]]);
      peer.send([Kind.reply, 0, (await peer.take(Kind.ask))[2], pack([Buffer.of(1), page])]);
      assert.equal(await found, read, name);
    }
  }
});
