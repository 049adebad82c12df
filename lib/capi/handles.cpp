// Nodes and clients of the C API, from their options to their end.
#include <stdexcept>

#include "capi/hosting.hpp"
#include "shardbus/client.hpp"
#include "shardbus/node.hpp"

// NOLINTBEGIN(readability-identifier-naming): declared by the C header
struct shardbus_client {
  shardbus::Client running;
  shardbus_caller caller{running.messenger()};
};
struct shardbus_node {
  shardbus::Node running;
  shardbus_caller caller{running.messenger()};
  std::string address = running.listen_address();
};
// NOLINTEND(readability-identifier-naming)

namespace shardbus::capi {
namespace {

LogSink sink_of(shardbus_log_callback log, void* user) {
  if (log == nullptr) return {};
  return [log, user](LogLevel level, std::string_view event, std::string_view text) {
    log(user, static_cast<int>(level), std::string(event).c_str(), std::string(text).c_str());
  };
}

ClientOptions options_of(const shardbus_client_options& given) {
  ClientOptions options;
  set_given(options.nodes.front(), given.nodes);
  set_given(options.cluster, given.cluster);
  set_given(options.security.client_key, given.client_key);
  set_given(options.security.server_key, given.server_key);
  set_given(options.connect_timeout, std::min<std::uint64_t>(given.connect_timeout_ms, UINT32_MAX));
  options.log = sink_of(given.log, given.log_user);
  return options;
}

NodeOptions options_of(const shardbus_node_options& given) {
  NodeOptions options;
  set_given(options.cluster, given.cluster);
  set_given(options.name, given.name);
  set_given(options.listen, given.listen);
  set_given(options.advertise, given.advertise);
  if (given.seeds != nullptr && *given.seeds != '\0') options.seeds = {given.seeds};
  set_given(options.store.url, given.store);
  set_given(options.security.node_key, given.node_key);
  set_given(options.security.access_file, given.access_file);
  options.security.require_auth = given.require_auth != 0;
  options.bootstrap = given.bootstrap != 0;
  set_given(options.min_members, given.min_members);
  options.workers = given.workers;
  options.log = sink_of(given.log, given.log_user);
  return options;
}

// The destructor alone would abort inside a callback.
template <class Handle>
shardbus_errc close_handle(Handle* handle) {
  return guarded([handle] {
    try {
      if (handle != nullptr) handle->running.stop();
    } catch (const std::logic_error&) {
      return Status(Errc::would_deadlock, "close it outside callbacks and handlers");
    }
    delete handle;
    return Status();
  });
}

}  // namespace
}  // namespace shardbus::capi

namespace capi = shardbus::capi;

shardbus_errc shardbus_client_connect(const shardbus_client_options* options,
                                      shardbus_client** out) {
  return capi::guarded([&] {
    *capi::required(out, "out") = nullptr;
    auto client = shardbus::Client::connect(capi::options_of(capi::read_sized(options, "options")));
    *out = new shardbus_client{std::move(client).value()};
    return shardbus::Status();
  });
}

shardbus_caller* shardbus_client_caller(shardbus_client* client) {
  return client == nullptr ? nullptr : &client->caller;
}

shardbus_errc shardbus_client_flush(shardbus_client* client, uint32_t timeout_ms) {
  return capi::guarded([&] {
    return capi::required(client, "client")->running.flush(shardbus::milliseconds(timeout_ms));
  });
}

shardbus_errc shardbus_client_close(shardbus_client* client) {
  return capi::close_handle(client);
}

shardbus_errc shardbus_node_start(const shardbus_node_options* options, shardbus_node** out) {
  return capi::guarded([&] {
    *capi::required(out, "out") = nullptr;
    auto node = shardbus::Node::start(capi::options_of(capi::read_sized(options, "options")));
    *out = new shardbus_node{std::move(node).value()};
    return shardbus::Status();
  });
}

shardbus_caller* shardbus_node_caller(shardbus_node* node) {
  return node == nullptr ? nullptr : &node->caller;
}

const char* shardbus_node_address(const shardbus_node* node) {
  return node == nullptr ? nullptr : node->address.c_str();
}

shardbus_errc shardbus_node_host(shardbus_node* node, const shardbus_entity_type* type) {
  return capi::guarded(
      [&] { return capi::required(node, "node")->running.host(capi::entity_type_of(type)); });
}

shardbus_errc shardbus_node_ensure_hosted(shardbus_node* node, const shardbus_entity_type* type) {
  return capi::guarded([&] {
    return capi::required(node, "node")->running.ensure_hosted(capi::entity_type_of(type));
  });
}

shardbus_errc shardbus_node_wait_ready(shardbus_node* node, uint32_t timeout_ms, uint32_t members) {
  return capi::guarded([&] {
    return capi::required(node, "node")
        ->running.wait_ready(shardbus::milliseconds(timeout_ms), members);
  });
}

shardbus_errc shardbus_node_reload_access(shardbus_node* node) {
  return capi::guarded([&] { return capi::required(node, "node")->running.reload_access(); });
}

shardbus_errc shardbus_node_leave(shardbus_node* node, uint32_t timeout_ms) {
  return capi::guarded([&] {
    return capi::required(node, "node")->running.leave(shardbus::milliseconds(timeout_ms));
  });
}

shardbus_errc shardbus_node_close(shardbus_node* node) {
  return capi::close_handle(node);
}
