#include "store/databases/settings.hpp"

#include <set>

#include "store/session.hpp"

namespace shardbus::store::databases {
namespace {

void check_tag_word(const std::string& word) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyz0123456789.-_";
  if (!word.empty() && word.size() <= 32 && word.find_first_not_of(kAllowed) == std::string::npos)
    return;
  fail(Errc::invalid_argument,
       "'" + word.substr(0, 80) +
           "' cannot be part of a tag; use 1 to 32 of a-z, 0-9, '.', '-' and '_'");
}

}  // namespace

void check_tags(const Tags& tags) {
  if (tags.size() > 16)
    fail(Errc::invalid_argument,
         "that makes " + std::to_string(tags.size()) + " tags; use at most 16");
  for (const auto& [key, value] : tags) {
    check_tag_word(key);
    check_tag_word(value);
  }
}

void change_database(Database& database, const DatabaseChange& change) {
  for (const std::string& key : change.untag) {
    check_tag_word(key);
    if (database.tags.erase(key) > 0) continue;
    fail(Errc::invalid_argument,
         "database '" + database.name + "' has no tag '" + key + "'; see `store databases`");
  }
  for (const auto& [key, value] : change.tag) database.tags[key] = value;
  check_tags(database.tags);
  database.connections = change.connections.value_or(database.connections);
  if (!is_pool_size(database.connections)) {
    fail(Errc::invalid_argument, "connections is " + std::to_string(database.connections) +
                                     "; use 3 to 64, or 0 for each node's --store-connections");
  }
}

void require_confinement(const Directory& directory, const Directory& before,
                         const std::string& type, const std::string& remedy) {
  std::set<std::uint32_t> used{directory.home(type, 0)};
  if (const auto homes = directory.types.find(type); homes != directory.types.end())
    used.insert(homes->second.begin(), homes->second.end());
  const auto move = directory.moves.find(type);
  if (move != directory.moves.end()) {
    used.insert(move->second.to);
    for (const auto& [root, from] : move->second.from) used.insert(from);
  }
  std::erase_if(used, [&](std::uint32_t number) { return directory.allows(type, number); });
  const bool enters_first =
      move != directory.moves.end() && move->second.to == 0 && !before.moves.contains(type);
  if (used.contains(0) && !before.allows(type, 0) && !enters_first &&
      before.confined.at(type) == directory.confined.at(type))
    used.erase(0);
  if (used.empty()) return;
  std::string tags;
  for (const auto& [key, value] : directory.confined.at(type))
    tags.append(tags.empty() ? "" : ",").append(key).append("=").append(value);
  fail(Errc::invalid_argument, "database '" + directory.databases[*used.begin()].name +
                                   "' would have rows of " + type + " without having " + tags +
                                   "; " + remedy);
}

}  // namespace shardbus::store::databases
