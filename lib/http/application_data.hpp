// The console's queries that can reveal an application's data: states, payloads and error texts.
#pragma once

#include <string>

#include "http/node_queries.hpp"
#include "http/server/message.hpp"

namespace shardbus::http {

// Each includes those before it.
enum class Access { monitor, admin, change };

// Gives that data from `Access::admin` on. Other callers get a fixed list of keys, so a key that
// a later node adds is withheld too.
//
// Errors: a ResultError with that of the ask.
class ApplicationData {
 public:
  // An empty `member` is this node.
  ApplicationData(const NodeQueries& node, std::string member, Access access)
      : node_(node), member_(std::move(member)), access_(access) {}

  [[nodiscard]] Json failures() const;
  [[nodiscard]] Json dead_letters(std::uint64_t after) const;
  // Errors: also not_authorised.
  [[nodiscard]] Json state(const std::string& type, const std::string& id) const;
  // One page of views, or of ids if the type has no view and the query is plain. The parameters are
  // those of the gateway, with one condition on each line of `where`. Errors: also not_authorised.
  [[nodiscard]] Json entities(const Target& request) const;

 private:
  [[nodiscard]] Json read_store(const std::string& method, const Json& arguments) const;

  const NodeQueries& node_;
  std::string member_;
  Access access_;
};

}  // namespace shardbus::http
