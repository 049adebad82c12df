#include "base/hash.hpp"
#include "shardbus/databases.hpp"

namespace shardbus::store {

std::uint32_t Directory::home(std::string_view type, std::uint32_t shard) const {
  const auto found = types.find(type);
  if (found == types.end() || root_of(shard) >= found->second.size()) return 0;
  return found->second[root_of(shard)];
}

std::uint32_t Directory::home_of(std::string_view type, std::string_view id) const {
  const auto found = types.find(type);
  if (found == types.end() || found->second.empty()) return 0;
  return found->second[shard_of(id, static_cast<std::uint32_t>(found->second.size())).value];
}

}  // namespace shardbus::store

void shardbus::DatabaseAdmin::remove(const std::string& name, bool /*lost*/) {
  throw ResultError(
      Status(Errc::invalid_argument, "this DatabaseAdmin cannot remove '" + name + "'"));
}

void shardbus::DatabaseAdmin::configure(const std::string& name,
                                        const store::DatabaseChange& /*change*/) {
  throw ResultError(
      Status(Errc::invalid_argument, "this DatabaseAdmin cannot configure '" + name + "'"));
}

void shardbus::DatabaseAdmin::confine(const std::string& type, const store::Tags& /*tags*/) {
  throw ResultError(
      Status(Errc::invalid_argument, "this DatabaseAdmin cannot confine '" + type + "'"));
}
