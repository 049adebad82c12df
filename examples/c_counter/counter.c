// A durable counter in C: hosts it on a node, adds 3 through a client, and prints the total.
// The argument is the store, such as sqlite:counters.db; each run with it prints 3 more.
#include <inttypes.h>
#include <shardbus/c/shardbus.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Payloads are any bytes. These are decimal text; use MessagePack to talk to other languages.
static shardbus_errc parse(shardbus_context* context, shardbus_bytes text, uint64_t* number) {
  *number = 0;
  for (size_t i = 0; i < text.size; ++i) {
    if (text.data[i] < '0' || text.data[i] > '9')
      return shardbus_fail(context, shardbus_errc_decode_failed, "expected digits");
    *number = *number * 10 + (uint64_t)(text.data[i] - '0');
  }
  return shardbus_ok;
}

static shardbus_errc create(void* user, shardbus_context* context, void** total) {
  (void)user;
  *total = calloc(1, sizeof(uint64_t));
  return *total != NULL ? shardbus_ok : shardbus_fail(context, shardbus_errc_exhausted, NULL);
}

static shardbus_errc save(void* total, shardbus_context* context) {
  char text[24];
  const int size = snprintf(text, sizeof text, "%" PRIu64, *(uint64_t*)total);
  return shardbus_set_result(context, (shardbus_bytes){text, (size_t)size});
}

static shardbus_errc load(void* total, shardbus_context* context, shardbus_bytes state) {
  return parse(context, state, total);
}

static shardbus_errc handle(void* total, shardbus_context* context, const char* method,
                            shardbus_bytes payload) {
  if (strcmp(method, "add") != 0) return shardbus_errc_no_such_method;
  uint64_t amount = 0;
  const shardbus_errc code = parse(context, payload, &amount);
  if (code != shardbus_ok) return code;
  *(uint64_t*)total += amount;
  return save(total, context);  // the reply is the new total, sent once it is committed
}

static void check(shardbus_errc code) {
  if (code == shardbus_ok) return;
  (void)fprintf(stderr, "%s\n", shardbus_last_error());
  exit(EXIT_FAILURE);
}

int main(int count, char** arguments) {
  const shardbus_node_options node_options = {.size = sizeof node_options,
                                              .name = "only",
                                              .listen = "127.0.0.1:0",
                                              .store = count > 1 ? arguments[1] : "memory"};
  shardbus_node* node = NULL;
  check(shardbus_node_start(&node_options, &node));
  const shardbus_entity_type counter = {.size = sizeof counter,
                                        .name = "counter",
                                        .persistence = shardbus_persist_state,
                                        .create = create,
                                        .destroy = free,
                                        .handle = handle,
                                        .save = save,
                                        .load = load};
  check(shardbus_node_host(node, &counter));

  const shardbus_client_options client_options = {.size = sizeof client_options,
                                                  .nodes = shardbus_node_address(node)};
  shardbus_client* client = NULL;
  check(shardbus_client_connect(&client_options, &client));
  const shardbus_message add = {.size = sizeof add,
                                .type = "counter",
                                .id = {"cart-42", 7},
                                .method = "add",
                                .payload = {"3", 1},
                                .retry = 1};
  shardbus_buffer* reply = NULL;
  check(shardbus_ask(shardbus_client_caller(client), &add, &reply));
  const shardbus_bytes total = shardbus_buffer_bytes(reply);
  printf("%.*s\n", (int)total.size, total.data);

  shardbus_buffer_free(reply);
  check(shardbus_client_close(client));
  check(shardbus_node_leave(node, 10000));
  check(shardbus_node_close(node));
  return EXIT_SUCCESS;
}
