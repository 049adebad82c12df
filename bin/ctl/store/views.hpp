// The commands that go through all stored entities of a type. None keeps more than a page in
// memory.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

struct StoredIds {
  std::vector<std::string> ids;
  std::optional<std::string> next;
  MSGPACK_DEFINE_MAP(ids, next)
};
// Empty only at the end.
StoredIds read_stored_ids(Session& session, const std::string& type,
                          std::optional<std::string> after, std::uint32_t limit);
void print_stored_ids(Session& session, const std::string& type, std::optional<std::string> after,
                      std::uint32_t limit, bool all);

void add_query(CLI::App& app, const Globals& globals);
void add_reindex(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
