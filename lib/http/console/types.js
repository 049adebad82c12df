// The replies of /api, as far as the console reads them. Only the type checker loads this file.

/**
 * @typedef {string | {$bin: string}} Bytes Hexadecimal if it is not UTF-8.
 * @typedef {"good" | "warn" | "bad" | "plain"} Tone
 * @typedef {{topic: string, tone: Tone, text: string}} Notice
 *
 * @typedef {{node: string, cluster: Bytes, coordinator: string | null, members: number,
 *   up: number, unreachable: number, entities: number, uptime_ms: number, ready: boolean,
 *   why: Bytes, counters: Record<string, number>}} Status
 *
 * @typedef {{name: string, incarnation: number, state: string, reachable: boolean, front: Bytes,
 *   coordinator: boolean, zone: string, roles: string[], version: Bytes, cordoned: boolean,
 *   draining: boolean}} Member
 *
 * @typedef {{nodes: string[], types: {type: Bytes, owners: (number | null)[],
 *   unused?: number[]}[]}} Owners
 *
 * @typedef {{node: string, rate: number, share: number, queued: number}} NodeLoad
 * @typedef {NodeLoad & {type: Bytes, shard: number}} ShardLoad
 * @typedef {{type: Bytes, id: Bytes, shard: number, node: string, rate: number, share: number,
 *   reads: number, method: Bytes, remedy: string, advice: Bytes}} HotKey
 * @typedef {{rate: number, missing: string[], mean_node_rate: number, mean_shard_rate: number,
 *   nodes: NodeLoad[], shards: ShardLoad[], keys: HotKey[]}} Traffic
 * @typedef {{type: Bytes, shard: number, asks: number, samples: number, p50_us: number,
 *   p95_us: number, p99_us: number}} Latency
 *
 * @typedef {{type: Bytes, shard: number, from: string | null, to: string | null, why: string,
 *   actor: Bytes}} Move
 * @typedef {Move & {for_ms: number, progress_ms?: number | null}} OpenMove
 * @typedef {Move & {ago_ms: number, generation: unknown}} PastMove
 * @typedef {{order: string, type: Bytes, shard: number, busy: number, level: number,
 *   waits: string}} Decision
 * @typedef {{type: Bytes, from: string, to: string, why: string, load: number, mean: number,
 *   shards: number[]}} DatabaseMove
 * @typedef {{open: OpenMove[], waiting: number, suspended: boolean, pins: unknown[],
 *   databases?: {note: Bytes, error: Bytes, moves: DatabaseMove[]} | null,
 *   autopilot?: {mode: string, paused: string, decisions: Decision[]}}} Moves
 *
 * @typedef {{kind: string, location: Bytes, available: boolean, last_error: Bytes,
 *   connections: number, queued: number}} StoreStatus
 *
 * @typedef {{hash: string, tag: Bytes, why: Bytes, shard?: number, shard_count?: number,
 *   owner?: string | null}} Where
 * @typedef {{active: boolean, queued: number, running: number}} Entity
 * @typedef {{revision: number, state_revision: number, state_version: number, state: string | null,
 *   has_later_events: boolean, outbox: number, reminders: number}} Stored
 *
 * @typedef {{session: number, name: Bytes, id: Bytes | null, language: Bytes | null,
 *   package: Bytes | null, state: string, uptime_ms: number, entities: number, running: number,
 *   errors: number, rate: number, slots?: [number, number][],
 *   types: {type: Bytes, version: number | null, shards: number}[]}} Worker
 * @typedef {{workers: Worker[], unhosted: Bytes[], failures: unknown[], dead_letters: number,
 *   waiting: {type: Bytes, entities: number, why: Bytes, needs?: Bytes, release?: number | null}[],
 *   outbox_oldest_ms: number | null, methods?: MethodLoad[],
 *   subscriptions?: Subscription[]}} Workers
 * @typedef {{type: Bytes, method: Bytes, calls: number, wait_seconds: number,
 *   slot_seconds: number, refusals: number}} MethodLoad
 * @typedef {{type: Bytes, method: Bytes, count: number, ago_ms: number,
 *   latest: {id: Bytes, ago_ms: number, text?: Bytes}[]}} Failure
 * @typedef {{number: string, time_ms: number, sender_type: Bytes, sender_id: Bytes, type: Bytes,
 *   id: Bytes, method: Bytes, error: string, text?: Bytes, payload?: string}} Letter
 * @typedef {{letters: Letter[], next: string | null}} LetterPage
 * @typedef {{id: Bytes, view: string}} EntityRow
 * @typedef {{rows: EntityRow[], next: string | null}} EntityPage
 *
 * @typedef {{text: Bytes, effect: string}} Difference
 * @typedef {{number: number, release: string, version: number, since_ms: number, retired: boolean,
 *   running: boolean, hosts: number, differences?: Difference[],
 *   more_differences?: number}} Release
 * @typedef {{type: Bytes, stored: boolean, releases: Release[],
 *   waiting: {needs: Bytes, number: number | null, entities: number}[]}} TypeReleases
 *
 * @typedef {{id: Bytes, revision: number, attempts: number, error: Bytes,
 *   skipped: boolean, notice: string}} ParkedSource
 * @typedef {{receiver: Bytes, source: Bytes, method: Bytes, state: string, sources: number,
 *   events: number, lag_ms: number, more: boolean, parked: number,
 *   failures: ParkedSource[]}} Subscription
 *
 * @typedef {{status: Status, members: Member[], owners: Owners, traffic: Traffic, moves: Moves,
 *   history: PastMove[], store_status: StoreStatus, where: Where, entity: Entity, state: Stored,
 *   workers: Workers, failures: Failure[], dead_letters: LetterPage, latency: Latency[],
 *   access: {admin: boolean, changes: boolean}, change_subscription: null,
 *   database_plan: Moves["databases"], entities: EntityPage,
 *   releases: {types: TypeReleases[]}, subscriptions: Subscription[]}} Replies
 */

export {};
