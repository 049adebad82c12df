// The conformance runner of the TypeScript package.

import { createInterface } from "node:readline";
import { Decoder, Encoder } from "@msgpack/msgpack";
import { Client, pack, Rejected, ShardbusError, UndeliveredError, unpack, Worker } from "shardbus";
import { Dealer } from "zeromq";
import { TYPES, write } from "./entities.js";
import { modelType, type Spec } from "./model.js";
import { orderType, type Reading, readActions, tallyTypes } from "./reads.js";
import { type Deployment, openGate, scriptedTypes } from "./scripted.js";
import { account, showcase } from "./showcase.js";

interface Command extends Deployment, Reading {
  n: number; do: keyof typeof ACTIONS; client: string; worker: string; timeout_ms: number;
  addresses: string[]; address: string; name?: string; client_key?: string; server_key?: string;
  type: string; id?: string; id_hex: string; method: string; payload?: string;
  operation?: string; retry?: boolean; traceparent?: string; tracestate?: string;
  cancel_after_ms?: number; count: number; entities: number; in_flight: number; values?: boolean;
  scripted?: string; max_pause_ms?: number; deadline_ms?: number; model?: Spec[];
}

const clients = new Map<string, Client>();
const workers = new Map<string, Worker>();
const groups = new Map<unknown, { controller: AbortController; results: Promise<object>[] }>();

const payloadOf = (command: Command) => unpack(Buffer.from(command.payload ?? "c0", "hex"));
const entityOf = (command: Command, id = command.id ?? Buffer.from(command.id_hex, "hex")) =>
  clients.get(command.client)!.entity(command.type, id);
const optionsOf = (command: Command) => ({
  timeoutMs: command.timeout_ms, name: command.name, clientKey: command.client_key,
  serverKey: command.server_key, operation: command.operation, retry: command.retry,
  traceparent: command.traceparent, tracestate: command.tracestate,
  maxPauseMs: command.max_pause_ms,
  signal: command.cancel_after_ms ? AbortSignal.timeout(command.cancel_after_ms) : undefined,
});

function failure(error: unknown): object {
  const text = String(error);
  if (error instanceof UndeliveredError) return { error: "undelivered", text };
  if (error instanceof ShardbusError) {
    const { code, number, mayHaveHappened } = error;
    const rejection = error instanceof Rejected
      && { reason: error.reason, details: Buffer.from(pack(error.details)).toString("hex") };
    return { error: code, code: number, may_have_happened: mayHaveHappened, text, ...rejection,
      ...error.causeCode === null ? {} : { cause: error.causeCode } };
  }
  return { error: error instanceof DOMException ? "cancelled" : "runner", text };
}

async function timed(work: () => Promise<unknown>): Promise<object> {
  const began = performance.now();
  await work();
  return { seconds: (performance.now() - began) / 1000 };
}

const ACTIONS = {
  async connect(command: Command) {
    clients.set(command.client, await Client.connect(command.addresses, optionsOf(command)));
  },
  close: (command: Command) => clients.get(command.client)!.close(),
  flush: (command: Command) => clients.get(command.client)!.flush(optionsOf(command)),
  async ask(command: Command) {
    const value = await entityOf(command).ask(command.method, payloadOf(command),
      optionsOf(command));
    return { value: Buffer.from(pack(value)).toString("hex") };
  },
  async enqueue(command: Command) {
    await entityOf(command).enqueue(command.method, payloadOf(command), optionsOf(command));
    return { value: "c0" };
  },
  begin(command: Command) {
    const controller = new AbortController();
    const options = { ...optionsOf(command), signal: controller.signal };
    const results = Array.from({ length: command.count }, () =>
      entityOf(command).ask(command.method, payloadOf(command), options).then(() => ({}), failure));
    groups.set(command.name, { controller, results });
  },
  async cancel(command: Command) {
    const { controller, results } = groups.get(command.name)!;
    controller.abort();
    return { results: await Promise.all(results) };
  },
  read: (command: Command): unknown =>
    readActions[command.action](command, clients.get(command.client)!),
  open: (command: Command) => openGate(command.name!),
  async tell(command: Command) {
    const [entity, payload, options] = [entityOf(command), payloadOf(command), optionsOf(command)];
    let accepted = 0;
    try {
      for (; accepted < command.count; accepted++) {
        await entity.tell(command.method, payload, options);
      }
    } catch (error) {
      return { accepted, ...failure(error) };
    }
    return { accepted };
  },
  load(command: Command) {
    const entities = Array.from({ length: command.entities },
      (_, index) => entityOf(command, `${command.id}${index}`));
    const [payload, options] = [payloadOf(command), optionsOf(command)];
    let next = 0;
    return timed(() => Promise.all(Array.from({ length: command.in_flight }, async () => {
      while (next < command.count) {
        await entities[next++ % entities.length]!.ask(command.method, payload, options);
      }
    })));
  },
  bare(command: Command) {
    const [encoder, decoder, socket] = [new Encoder(), new Decoder(), new Dealer()];
    const [payload, id] = [payloadOf(command), Buffer.from("e")];
    socket.connect(command.address);
    return timed(async () => {
      for (let number = 0; number < command.count + command.in_flight; number++) {
        if (number >= command.in_flight) {
          const [frame] = await socket.receive();
          decoder.decode((decoder.decode(frame!) as Uint8Array[])[11]!);
        }
        if (number < command.count) {
          await socket.send(encoder.encode([2, 1, number, "echo", id, "echo", null, null, 5000, 0,
            null, encoder.encode(payload)]));
        }
      }
    }).finally(() => socket.close());
  },
  async host(command: Command) {
    const types = command.scripted ? scriptedTypes(command.scripted, command)
      : command.model ? command.model.map(modelType)
      : command.orders ? [orderType(command.orders)]
      : command.tallies ? tallyTypes(command.tallies, command.views)
      : command.values ? [showcase, account] : TYPES;
    workers.set(command.worker, await Worker.start(command.addresses, types, optionsOf(command)));
  },
  stop: (command: Command) =>
    workers.get(command.worker)!.stop({ timeoutMs: command.deadline_ms ?? 30_000 }),
  lost: (command: Command) =>
    ({ lost: Object.fromEntries(workers.get(command.worker)!.lostStates) }),
  run(command: Command) {
    void workers.get(command.worker)!.runUntilSignal({ timeoutMs: command.deadline_ms })
      .then(() => process.exit(0));
  },
};

async function perform(command: Command): Promise<void> {
  try {
    write({ n: command.n, ...await ACTIONS[command.do](command) as object | undefined });
  } catch (error) {
    write({ n: command.n, ...failure(error) });
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  void perform(JSON.parse(line) as Command);
}
process.exit(0);
