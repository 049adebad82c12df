// The C API: nodes, clients and entities, with payloads as bytes. lib/docs/cpp/c-api.md is the
// guide.
//
// Errors: a function returns shardbus_ok or an error's number, and shardbus_last_error has the
// details. A null argument that is not described as optional is invalid_argument. No C++ exception
// leaves a function, and none may enter from a callback.
// Ownership: arguments are read during the call only, unless stated otherwise. A handle that a
// function writes to `out` belongs to the caller, and is null after an error.
// Threads: any, unless stated otherwise. Functions that wait fail with would_deadlock inside a
// callback or an inline handler.
// Structs with a `size`: set it to their sizeof and zero the rest first, as in
// `shardbus_node_options options = {.size = sizeof options};`. Zero and null are the defaults.
// Later releases only append fields.
#ifndef SHARDBUS_C_SHARDBUS_H
#define SHARDBUS_C_SHARDBUS_H

// NOLINTBEGIN(modernize-*,readability-identifier-naming): this is C
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

typedef struct shardbus_bytes {
  const char* data;  // may be null if size is 0
  size_t size;
} shardbus_bytes;

// --- errors ---

// A newer node may send numbers that this header lacks.
typedef int shardbus_errc;
enum {
  shardbus_ok = 0,
#define SHARDBUS_ERROR(number, name, retry, may_have_happened, sentence) \
  shardbus_errc_##name = (number),
#include "shardbus/errors.def"
#undef SHARDBUS_ERROR
};

// Such as "timeout"; static.
const char* shardbus_error_name(shardbus_errc code);
// 1 if a message that ended in this error may have had its effect, otherwise 0.
int shardbus_error_may_have_happened(shardbus_errc code);
// "name: details" of this thread's last failed call; valid until its next one.
const char* shardbus_last_error(void);
// The cause of that error, such as "no_worker", or "" (lib/wire/CAUSES.md); valid for as long.
const char* shardbus_last_error_cause(void);
// Within a shardbus_reply_callback, the cause of its error, or ""; valid during the callback.
const char* shardbus_reply_cause(void);
// If this thread's last failed call was `rejected`: the rejection's name, and its details as one
// MessagePack value. Otherwise both are empty. Valid until the thread's next failed call.
const char* shardbus_last_rejection(void);
shardbus_bytes shardbus_last_rejection_details(void);
// Those details within a shardbus_reply_callback, whose `result` is the name.
shardbus_bytes shardbus_reply_details(void);

// --- calling entities ---

// Sends messages. It is borrowed from a node, a client or a context, and valid as long as that.
typedef struct shardbus_caller shardbus_caller;
// The payload of a reply.
typedef struct shardbus_buffer shardbus_buffer;

typedef struct shardbus_message {
  size_t size;
  const char* type;
  shardbus_bytes id;
  const char* method;
  shardbus_bytes payload;  // by convention one MessagePack value
  // For an ask, 5000 by default. For a tell, how long to wait for capacity; by default not at all.
  uint32_t timeout_ms;
  uint32_t retry;           // 1: repeat an ask after retryable errors, under one operation id
  const char* operation;    // an id of 1 to 64 bytes with which the message is handled once
  const char* traceparent;  // W3C trace context
  const char* tracestate;
} shardbus_message;

// Called exactly once, on a thread of the library or within the call; must not block. `result` is
// the reply or the error's text, and valid during the callback.
typedef void (*shardbus_reply_callback)(void* user, shardbus_errc code, shardbus_bytes result);

// Errors: overloaded (it had no effect), too_large, stopped.
shardbus_errc shardbus_tell(shardbus_caller* caller, const shardbus_message* message);
// Waits for the reply. `out` is optional.
shardbus_errc shardbus_ask(shardbus_caller* caller, const shardbus_message* message,
                           shardbus_buffer** out);
// If this returns an error, `done` is not called.
shardbus_errc shardbus_ask_async(shardbus_caller* caller, const shardbus_message* message,
                                 shardbus_reply_callback done, void* user);
// Waits until the message is stored. It is then handled once, or becomes a dead letter.
// Errors: those of an ask; mailbox_full (its queue is full), config_mismatch (there is no store).
shardbus_errc shardbus_enqueue(shardbus_caller* caller, const shardbus_message* message);
// Calls `done` instead of waiting, unless it returns an error.
shardbus_errc shardbus_enqueue_async(shardbus_caller* caller, const shardbus_message* message,
                                     shardbus_reply_callback done, void* user);
// Valid until the buffer is freed. Both take null.
shardbus_bytes shardbus_buffer_bytes(const shardbus_buffer* buffer);
void shardbus_buffer_free(shardbus_buffer* buffer);

// --- watches and queries; both may outlive their node or client ---

// Follows the result of a read-only method (lib/docs/frontend/watches.md).
typedef struct shardbus_watch shardbus_watch;

// Copies the type, id, method and payload. Nothing is sent before the first `next`.
shardbus_errc shardbus_watch_open(shardbus_caller* caller, const shardbus_message* read,
                                  shardbus_watch** out);
// Gives the current value the first time, and then waits for one that differs. Only one call may
// wait at a time. `timeout_ms` 0 is no limit. Errors: timeout and would_deadlock leave the watch
// usable; all others end it, such as invalid_argument for a method that is not read-only.
shardbus_errc shardbus_watch_next(shardbus_watch* watch, uint32_t timeout_ms,
                                  shardbus_buffer** out);
// Calls `done` instead of waiting, unless it returns an error.
shardbus_errc shardbus_watch_next_async(shardbus_watch* watch, shardbus_reply_callback done,
                                        void* user);
// Ends the watch, and a `next` that waits, with `cancelled`.
shardbus_errc shardbus_watch_cancel(shardbus_watch* watch);
// Cancels and frees it. No other thread may be using it. Takes null.
void shardbus_watch_free(shardbus_watch* watch);

typedef struct shardbus_condition {
  const char* field;     // such as "seats.free"
  const char* op;        // = != < <= > >= in contains starts_with
  shardbus_bytes value;  // one MessagePack scalar, or for `in` an array of them
} shardbus_condition;

// Of the stored views of a durable type (lib/docs/frontend/views.md). Only `type` is required.
typedef struct shardbus_query {
  size_t size;
  const char* type;
  const shardbus_condition* where;  // all must hold
  size_t where_count;
  const char* order_by;  // a field; by default the id
  uint32_t descending;
  uint32_t page_size;   // 1 to 1000 rows; default 1000
  uint64_t timeout_ms;  // for each page; default 5000
  uint64_t limit;       // of all pages together; 0: none
} shardbus_query;

typedef struct shardbus_row {
  shardbus_bytes id;
  shardbus_bytes view;  // a MessagePack map
} shardbus_row;

// The result of a query. Threads: one at a time.
typedef struct shardbus_rows shardbus_rows;

// Nothing is sent before the first row is read.
shardbus_errc shardbus_rows_open(shardbus_caller* caller, const shardbus_query* query,
                                 shardbus_rows** out);
// Waits for the next row, which is null after the last one. It belongs to `rows`, and is valid
// until the next call. Errors: those of an ask, invalid_argument (also if the type has no view).
// After an error, the next call tries the same page again.
shardbus_errc shardbus_rows_next(shardbus_rows* rows, const shardbus_row** row);
// Takes null.
void shardbus_rows_free(shardbus_rows* rows);

// --- clients ---

enum { shardbus_log_debug, shardbus_log_info, shardbus_log_warn, shardbus_log_error };
// Called from threads of the library; must not call back into it. Without one, warnings and errors
// go to stderr.
typedef void (*shardbus_log_callback)(void* user, int level, const char* event, const char* text);

typedef struct shardbus_client shardbus_client;

typedef struct shardbus_client_options {
  size_t size;
  const char* nodes;  // comma-separated addresses; default 127.0.0.1:7400
  const char* cluster;
  const char* client_key;  // paths, as in lib/docs/deploy/security.md
  const char* server_key;
  uint64_t connect_timeout_ms;  // default 5000
  shardbus_log_callback log;
  void* log_user;  // kept until the client is closed
} shardbus_client_options;

// Errors: unreachable, not_authorised, cluster_mismatch, bad_address.
shardbus_errc shardbus_client_connect(const shardbus_client_options* options,
                                      shardbus_client** out);
shardbus_caller* shardbus_client_caller(shardbus_client* client);
// Waits until nodes have confirmed the earlier tells. Errors: timeout, unknown_outcome,
// not_authorised.
shardbus_errc shardbus_client_flush(shardbus_client* client, uint32_t timeout_ms);
// Flushes, ends open asks, and frees the client unless it fails. No other thread may be using it.
// Takes null.
shardbus_errc shardbus_client_close(shardbus_client* client);

// --- nodes ---

typedef struct shardbus_node shardbus_node;

// The fields are those of lib/docs/deploy/configuration.md.
typedef struct shardbus_node_options {
  size_t size;
  const char* cluster;
  const char* name;
  const char* listen;  // default 127.0.0.1:7400; port 0 takes a free one
  const char* advertise;
  const char* seeds;  // comma-separated
  const char* store;
  const char* node_key;
  const char* access_file;
  uint32_t require_auth;
  uint32_t bootstrap;
  uint32_t min_members;
  uint32_t workers;  // threads for handlers; by default they run inline, and must not block
  shardbus_log_callback log;
  void* log_user;  // kept until the node is closed
} shardbus_node_options;

// Binds the addresses and begins to join. Errors: bad_address, address_in_use, exhausted,
// store_unavailable.
shardbus_errc shardbus_node_start(const shardbus_node_options* options, shardbus_node** out);
shardbus_caller* shardbus_node_caller(shardbus_node* node);
// The listen address with its real port; valid until the node is closed.
const char* shardbus_node_address(const shardbus_node* node);
// Waits until the cluster has `members` nodes and every shard has an owner.
// Errors: timeout, stopped, would_deadlock.
shardbus_errc shardbus_node_wait_ready(shardbus_node* node, uint32_t timeout_ms, uint32_t members);
// Reads the access file again. After an error the old rules stay.
shardbus_errc shardbus_node_reload_access(shardbus_node* node);
// Hands the shards to other nodes and stops; close it afterwards. Errors: timeout.
shardbus_errc shardbus_node_leave(shardbus_node* node, uint32_t timeout_ms);
// Stops without a handoff, destroys the entities, and frees the node unless it fails. No other
// thread may be using it. Takes null.
shardbus_errc shardbus_node_close(shardbus_node* node);

// --- hosting entities ---

// One call of an entity's callback. Valid during that call, on its thread.
typedef struct shardbus_context shardbus_context;
// The right to answer one ask later.
typedef struct shardbus_port shardbus_port;

enum { shardbus_persist_none, shardbus_persist_state, shardbus_persist_events };
enum {
  shardbus_stop_moved,
  shardbus_stop_idle,
  shardbus_stop_evicted,
  shardbus_stop_requested,
  shardbus_stop_failed
};

// An entity's callbacks run one at a time, but not always on the same thread. One that fails
// returns the result of shardbus_fail. Only `name` and `handle` are required.
typedef struct shardbus_entity_type {
  size_t size;
  const char* name;
  uint32_t shard_count;     // default 256
  uint32_t persistence;     // shardbus_persist_*: `state` needs save and load, `events` apply
  uint32_t version;         // of the stored data; default 1
  uint32_t snapshot_every;  // events; default 100
  uint32_t idle_timeout_ms;
  uint32_t max_active;
  void* user;  // for `create`, or the entity itself without it; kept until the node is closed

  shardbus_errc (*create)(void* user, shardbus_context* context, void** entity);
  void (*destroy)(void* entity);  // for each successful `create`
  // Answers by shardbus_set_result or shardbus_keep_port, and otherwise with nil. The errors
  // no_such_method, decode_failed, invalid_argument, not_authorised and revision_conflict refuse
  // the message: return them before changing anything. Any other is handler_failed, and rolls a
  // durable entity back.
  shardbus_errc (*handle)(void* entity, shardbus_context* context, const char* method,
                          shardbus_bytes payload);
  // Gives the state to shardbus_set_result.
  shardbus_errc (*save)(void* entity, shardbus_context* context);
  shardbus_errc (*load)(void* entity, shardbus_context* context, shardbus_bytes state);
  // Changes the state by one emitted or stored event, and does nothing else.
  shardbus_errc (*apply)(void* entity, shardbus_context* context, shardbus_bytes event);
  // After `load`; and before `save`, with a shardbus_stop_* reason.
  shardbus_errc (*on_activate)(void* entity, shardbus_context* context);
  shardbus_errc (*on_deactivate)(void* entity, shardbus_context* context, int reason);

  // The methods that change nothing, and can be watched; a null pointer ends the list.
  const char* const* read_only_methods;
  // Gives what queries see of a durable entity to shardbus_set_result, as a MessagePack map.
  // Without a result, they do not see the entity.
  shardbus_errc (*view)(void* entity, shardbus_context* context);
  // How long a move or stop waits for a port that a durable entity has kept; -1: not at all.
  // lib/docs/deploy/restarts.md describes the default.
  int64_t port_wait_ms;
} shardbus_entity_type;

// Errors: config_mismatch (the cluster has other settings for the type), exhausted, stopped.
shardbus_errc shardbus_node_host(shardbus_node* node, const shardbus_entity_type* type);
// The same, but a type that the node hosts already with the same settings is no error. The first
// callbacks and their `user` stay in use. Errors: also config_mismatch if the settings differ.
shardbus_errc shardbus_node_ensure_hosted(shardbus_node* node, const shardbus_entity_type* type);

// Notes why the callback fails, and returns `code`. `text` is optional.
shardbus_errc shardbus_fail(shardbus_context* context, shardbus_errc code, const char* text);
// In `handle`, return its result to refuse the message with `rejected`, and roll a durable entity
// back. `name` has 1 to 128 bytes of UTF-8, and `details` is empty or one MessagePack value of at
// most 64 KiB. Otherwise the result is handler_failed.
shardbus_errc shardbus_reject(shardbus_context* context, const char* name, shardbus_bytes details);
// Copies the reply or the saved state, which counts if the callback succeeds.
shardbus_errc shardbus_set_result(shardbus_context* context, shardbus_bytes result);

// The rest gives nothing, or invalid_argument, in `save`, `load`, `apply` and `view`.
shardbus_bytes shardbus_entity_id(const shardbus_context* context);
shardbus_caller* shardbus_context_caller(shardbus_context* context);
// Deactivates the entity after this handler.
shardbus_errc shardbus_passivate(shardbus_context* context);

// In `handle`: the handler gives no answer itself.
shardbus_errc shardbus_keep_port(shardbus_context* context, shardbus_port** out);
// Answers with a reply, or with an error and its text, and frees the port in any case.
shardbus_errc shardbus_port_answer(shardbus_port* port, shardbus_errc code, shardbus_bytes result);
// The same with a rejection, which rolls nothing back once the handler has returned.
shardbus_errc shardbus_port_reject(shardbus_port* port, const char* name, shardbus_bytes details);

// Tells the entity `method` after a delay, and replaces its timer of the same name.
typedef struct shardbus_timer {
  size_t size;
  const char* name;
  uint64_t delay_ms;
  uint32_t periodic;  // 1: every `delay_ms`
  uint32_t stored;    // 1: a reminder, which survives restarts; for durable types
  const char* method;
  shardbus_bytes payload;  // one MessagePack value; default nil
} shardbus_timer;
shardbus_errc shardbus_set_timer(shardbus_context* context, const shardbus_timer* timer);
// Reads only `name` and `stored`.
shardbus_errc shardbus_cancel_timer(shardbus_context* context, const shardbus_timer* timer);

// For durable types. What these change is committed when the handler succeeds.
shardbus_errc shardbus_emit(shardbus_context* context, shardbus_bytes event);  // calls `apply`
shardbus_errc shardbus_revision(shardbus_context* context, uint64_t* out);
shardbus_errc shardbus_erase(shardbus_context* context);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif
// NOLINTEND(modernize-*,readability-identifier-naming)

#endif
