export { Client, type ClientOptions, type WaitOptions } from "./client.js";
export type { Context, Schedule } from "./context.js";
export type { DeadLetter } from "./dead-letter.js";
export type { DataOf, Declaration, MessageOf } from "./declaration.js";
export { define } from "./define.js";
export { describe, type Description } from "./description.js";
export type { ConnectOptions } from "./dialer.js";
export type {
  AnyMethods, AskOptions, EnqueueOptions, EntityId, EntityRef, TellOptions, Trace,
} from "./entity-ref.js";
export {
  type DeactivationReason, defineEntity, type Definition, type EntityType,
} from "./entity-type.js";
export { type ErrorCode, Refusal, ShardbusError, UndeliveredError } from "./errors.js";
export type {
  CommittedEvent, EventPosition, Follower, FollowOptions, HistoryOptions,
} from "./follower.js";
export type { Caller } from "./provenance.js";
export type { Comparison, PageOptions, QueryOptions, Row } from "./queries.js";
export type { Redelivery } from "./redelivery.js";
export { Rejected } from "./rejected.js";
export type { RetryPolicy } from "./retry.js";
export { type Shape, shape, type ValueOf } from "./shape.js";
export type { SubscribedEvent, Subscription, SubscriptionNotice } from "./subscriptions.js";
export { TrackedMap as Map } from "./tracked-map.js";
export { pack, unpack } from "./values.js";
export type { Watch, WatchOptions } from "./watch.js";
export { Worker } from "./worker.js";
