// Administrative asks for HTTP requests. They end in time even while a handler blocks the node.
#pragma once

#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "shardbus/control.hpp"

namespace shardbus::http {

using Json = nlohmann::json;

// Threads: any.
class NodeQueries {
 public:
  explicit NodeQueries(std::shared_ptr<Messenger> via);

  // An empty `node` is this one. Strings in the reply may be invalid UTF-8, and ids are binary.
  Result<Json> ask(const std::string& node, const std::string& method, const Json& arguments = {},
                   milliseconds timeout = kTimeout) const;
  // The same for this node, with a packed payload and reply.
  Result<std::string> ask_packed(std::string_view method, std::string_view payload) const {
    return via_->ask_and_wait({"$node", "", method, payload}, kTimeout);
  }
  // The packed result of a `store_` method, from all its parts. Errors: also too_large.
  Result<std::string> read_store(const std::string& node, const std::string& method,
                                 const Json& arguments) const;
  // Errors: config_mismatch without a store.
  Result<Json> store_status(const std::string& node) const;
  Result<ClusterTraffic> traffic(const TrafficQuery& query) const;

 private:
  static constexpr milliseconds kTimeout{3000};

  Result<std::string> ask_bytes(const std::string& node, const std::string& method,
                                const Json& arguments, milliseconds timeout) const;

  std::shared_ptr<Messenger> via_;
};

}  // namespace shardbus::http
