// A program written against the C API of shardbus 0.2.0. Frozen: see ../README.md.
#include <shardbus/c/shardbus.h>

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <threads.h>

#define EXPECT(holds) expect(holds, __LINE__)
#define OK(call) EXPECT((call) == shardbus_ok)

enum { patience_ms = 60000 };

static void expect(int holds, int line) {
  if (holds) return;
  fprintf(stderr, "%s:%d: this held in 0.2.0: %s\n", __FILE__, line, shardbus_last_error());
  _Exit(1);
}

// Payloads, states and events are one byte, which MessagePack reads as a number below 128.
static shardbus_bytes byte_at(const char* value) {
  return (shardbus_bytes){value, 1};
}

static atomic_int stop_reason = -1;

static shardbus_errc create(void* user, shardbus_context* context, void** total) {
  EXPECT(user == &stop_reason && context != NULL);
  *total = calloc(1, 1);
  return shardbus_ok;
}

static shardbus_errc apply(void* total, shardbus_context* context, shardbus_bytes event) {
  (void)context;
  *(char*)total += event.data[0];
  return shardbus_ok;
}

static shardbus_errc save(void* total, shardbus_context* context) {
  return shardbus_set_result(context, byte_at(total));
}

static shardbus_errc started(void* total, shardbus_context* context) {
  (void)total;
  EXPECT(shardbus_entity_id(context).size == 3 && shardbus_context_caller(context) != NULL);
  return shardbus_ok;
}

static shardbus_errc stopping(void* total, shardbus_context* context, int reason) {
  (void)total, (void)context;
  stop_reason = reason;
  return shardbus_ok;
}

static shardbus_errc handle(void* total, shardbus_context* context, const char* method,
                            shardbus_bytes payload) {
  if (strcmp(method, "add") == 0) {
    OK(shardbus_emit(context, payload));
  } else if (strcmp(method, "later") == 0) {
    shardbus_timer timer = {sizeof timer, "cancelled", 1, 1, 1, "add", payload};
    OK(shardbus_set_timer(context, &timer));
    OK(shardbus_cancel_timer(context, &timer));
    timer.name = "once";
    timer.periodic = 0;
    OK(shardbus_set_timer(context, &timer));
  } else if (strcmp(method, "revision") == 0) {
    uint64_t revision = 0;
    shardbus_port* port = NULL;
    OK(shardbus_revision(context, &revision));
    OK(shardbus_keep_port(context, &port));
    return shardbus_port_answer(port, shardbus_ok, byte_at(&(char){(char)revision}));
  } else if (strcmp(method, "stop") == 0) {
    OK(shardbus_passivate(context));
  } else if (strcmp(method, "erase") == 0) {
    OK(shardbus_erase(context));
  } else if (strcmp(method, "get") != 0) {
    return shardbus_fail(context, shardbus_errc_no_such_method, method);
  }
  return save(total, context);
}

static shardbus_message message_of(const char* method, const char* amount, const char* operation) {
  return (shardbus_message){sizeof(shardbus_message),
                            "total",
                            {"ann", 3},
                            method,
                            byte_at(amount),
                            patience_ms,
                            1,
                            operation,
                            NULL,
                            NULL};
}

// Gives the reply, or the negated error.
static int ask(shardbus_caller* caller, const char* method, char amount, const char* operation) {
  const shardbus_message message = message_of(method, &amount, operation);
  shardbus_buffer* reply = NULL;
  const shardbus_errc code = shardbus_ask(caller, &message, &reply);
  const int result = code == shardbus_ok ? shardbus_buffer_bytes(reply).data[0] : -code;
  shardbus_buffer_free(reply);
  return result;
}

static void note_reply(void* user, shardbus_errc code, shardbus_bytes result) {
  OK(code);
  *(atomic_int*)user = result.data[0];
}

static void call(shardbus_client* client) {
  shardbus_caller* caller = shardbus_client_caller(client);
  EXPECT(ask(caller, "add", 3, "first") == 3 && ask(caller, "add", 3, "first") == 3);
  EXPECT(ask(caller, "add", 4, "first") == -38 && ask(caller, "missing", 0, NULL) == -3);
  EXPECT(strncmp(shardbus_last_error(), "no_such_method", 14) == 0);
  EXPECT(strcmp(shardbus_error_name(38), "operation_conflict") == 0);
  EXPECT(shardbus_error_may_have_happened(1) && !shardbus_error_may_have_happened(38));
  shardbus_message message = message_of("later", "\x02", NULL);
  message.retry = 0;
  OK(shardbus_tell(caller, &message));
  OK(shardbus_client_flush(client, patience_ms));
  const struct timespec moment = {.tv_nsec = 5000000};
  for (int tries = 0; ask(caller, "get", 0, NULL) != 5; ++tries) {
    EXPECT(tries < patience_ms / 5);
    thrd_sleep(&moment, NULL);
  }
  EXPECT(ask(caller, "stop", 0, NULL) == 5 && ask(caller, "revision", 0, NULL) == 2);
  EXPECT(stop_reason == shardbus_stop_requested);
  static atomic_int reply;
  message.method = "get";
  OK(shardbus_ask_async(caller, &message, note_reply, &reply));
  while (reply == 0) thrd_sleep(&moment, NULL);
  EXPECT(reply == 5);
}

int main(void) {
  const shardbus_node_options options = {
      .size = sizeof options, .name = "a", .listen = "127.0.0.1:0", .store = "memory"};
  const shardbus_entity_type type = {.size = sizeof type,
                                     .name = "total",
                                     .shard_count = 2,
                                     .persistence = shardbus_persist_events,
                                     .snapshot_every = 1,
                                     .user = &stop_reason,
                                     .create = create,
                                     .destroy = free,
                                     .handle = handle,
                                     .save = save,
                                     .load = apply,
                                     .apply = apply,
                                     .on_activate = started,
                                     .on_deactivate = stopping};
  shardbus_node* node = NULL;
  OK(shardbus_node_start(&options, &node));
  OK(shardbus_node_host(node, &type));
  OK(shardbus_node_wait_ready(node, patience_ms, 1));
  const shardbus_client_options connection = {.size = sizeof connection,
                                              .nodes = shardbus_node_address(node),
                                              .connect_timeout_ms = patience_ms};
  shardbus_client* client = NULL;
  OK(shardbus_client_connect(&connection, &client));
  call(client);
  OK(shardbus_client_close(client));
  EXPECT(ask(shardbus_node_caller(node), "erase", 0, NULL) >= 0);
  EXPECT(ask(shardbus_node_caller(node), "get", 0, NULL) == 0);
  OK(shardbus_node_leave(node, patience_ms));
  OK(shardbus_node_close(node));
  return 0;
}
