// Reads stored data through a node, or directly from the database.
#pragma once

#include <memory>
#include <optional>
#include <shardbus/store.hpp>
#include <string>

#include "ctl/session.hpp"

namespace shardbusctl {

struct StoreSource {
  std::optional<std::string> url;  // none: through a node
  std::string cluster = shardbus::NodeOptions().cluster;
};

// Decodes a result of `query_store`, or the part of one that is under `key`.
Json record_json(const msgpack::object& value, std::string_view key = "");

// An entity with its own `save` may store any bytes. Those that do not decode are shown in hex.
Json stored_value(std::string_view bytes);

// An empty result is also what a forgotten --cluster gives.
void hint_at_cluster(const Globals& globals, const StoreSource& source);

// Errors end the command.
std::shared_ptr<shardbus::Store> open_store_or_fail(const std::string& url,
                                                    const std::string& cluster,
                                                    shardbus::StoreAccess access,
                                                    milliseconds timeout);

// Methods and results are those of `query_store`, with states, events and payloads decoded.
//
// Errors: all calls end the command by a Failure, except the try_ ones.
class StoreReader {
 public:
  StoreReader(const Globals& globals, const StoreSource& source);

  Json query(std::string_view method, const Json& arguments);
  shardbus::Result<Json> try_query(std::string_view method, const Json& arguments);

  shardbus::Result<std::string> try_bytes(std::string_view method, const Json& arguments);
  // The result with its states, events and payloads as they are stored.
  msgpack::object_handle query_packed(std::string_view method, const Json& arguments);
  // Warns if the store has other types but not this one, and no node hosts it.
  void warn_if_unknown(const std::string& type);

 private:
  shardbus::Result<std::string> through_node(std::string_view method, std::string_view payload);

  // Exactly one is set.
  std::optional<Session> session_;
  std::shared_ptr<shardbus::Store> store_;
};

}  // namespace shardbusctl
