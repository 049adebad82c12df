// Written by bindings/generate_errors.py; do not edit.

/** By name: the number, when a retry may help, and whether the call may have taken effect. */
export const ERRORS = {
  /** No reply came before the deadline. */
  timeout: [1, "same_call", true],
  /** The owner or the connection to it was lost after the message was sent. */
  unknown_outcome: [2, "same_call", true],
  /** The entity has no handler for this method. */
  no_such_method: [3, "no", false],
  /** No node of the cluster hosts this entity type. */
  no_such_type: [4, "after_refresh", false],
  /** The entity's handler threw or answered with an error. */
  handler_failed: [5, "no", true],
  /** A bounded buffer or a credit on the way was used up. */
  overloaded: [6, "same_call", false],
  /** The entity's mailbox is full. */
  mailbox_full: [7, "same_call", false],
  /** The message is larger than the limit agreed for the session. */
  too_large: [8, "no", false],
  /** The bytes are not a valid envelope. */
  malformed: [9, "no", false],
  /** The message has more frames than the protocol allows. */
  bad_frame: [10, "no", false],
  /** The envelope's kind is not known here. */
  unknown_kind: [11, "no", false],
  /** The sender has no session here and must send HELLO again. */
  no_session: [12, "after_refresh", false],
  /** The socket has a fixed identity, which is not allowed. */
  identity_set: [13, "no", false],
  /** The protocol versions do not fit together. */
  version_mismatch: [14, "no", false],
  /** The peer belongs to another cluster. */
  cluster_mismatch: [15, "no", false],
  /** The settings of the two sides do not fit together. */
  config_mismatch: [16, "no", false],
  /** The session has no right to do this. */
  not_authorised: [17, "no", false],
  /** A living node of this name is already in the cluster. */
  duplicate_node: [18, "no", false],
  /** A newer incarnation of this node is known. */
  stale_incarnation: [19, "no", false],
  /** The node takes no more sessions now. */
  busy: [20, "same_call", false],
  /** The node is not part of a deciding cluster yet or any more. */
  not_ready: [21, "same_call", false],
  /** The deadline passed while the message still waited to be sent. */
  expired: [22, "same_call", false],
  /** The node or client is stopping or stopped. */
  stopped: [23, "no", false],
  /** A blocking ask was made on a thread that has to carry its reply. */
  would_deadlock: [24, "no", false],
  /** The payload does not have the shape that was asked for. */
  decode_failed: [25, "no", true],
  /** A value handed in is outside its documented range. */
  invalid_argument: [26, "no", false],
  /** Another process listens on this address. */
  address_in_use: [27, "no", false],
  /** The message carries an older generation than this owner has seen. */
  stale_owner: [28, "after_refresh", false],
  /** The message was forwarded more often than allowed. */
  too_many_hops: [29, "same_call", false],
  /** No member of the cluster has this name. */
  no_such_node: [30, "after_refresh", false],
  /** No connection to the node could be used. */
  unreachable: [31, "same_call", false],
  /** The process has too few descriptors or too little memory for this. */
  exhausted: [32, "no", false],
  /** The handler ended without answering and gave its reply port to nobody. */
  no_reply: [33, "no", true],
  /** The address cannot be used as an endpoint. */
  bad_address: [34, "no", false],
  /** A fault of shardbus itself; please report it with the text. */
  internal: [35, "no", true],
  /** The cluster has changed since the plan was made. */
  stale_plan: [36, "after_refresh", false],
  /** The ask is queued behind a handler that is waiting for it. */
  call_cycle: [37, "no", false],
  /** The operation id was already used for a different message. */
  operation_conflict: [38, "no", false],
  /** The operation ran before, but its reply is no longer cached. */
  reply_evicted: [39, "no", true],
  /** The store cannot be reached, refused the write, or has leased the shard to another node. */
  store_unavailable: [40, "same_call", false],
  /** The stored data is damaged. */
  store_corrupt: [41, "no", false],
  /** The entity could not be rebuilt from its stored data, which is unchanged. */
  recovery_failed: [42, "no", false],
  /** The entity's revision is not the expected one. */
  revision_conflict: [43, "no", false],
  /** The entity rejected the call. */
  rejected: [44, "no", false],
  /** The caller cancelled the ask. */
  cancelled: [45, "no", true],
  /** The events at this position were trimmed or erased. */
  history_expired: [46, "no", false],
  /** The position is not part of the entity's history. */
  history_changed: [47, "no", false],
} as const;
