// The list of the archives that `store backup` has written into a folder;
// lib/docs/database/backup.md has its format. Errors end the command.
#pragma once

#include <filesystem>

#include "ctl/session.hpp"

namespace shardbusctl {

struct CatalogueEntry {
  std::string file;  // within the folder
  std::string cluster;
  std::string store;              // its URL, without a password
  std::uint64_t time_ms = 0;      // of the snapshot
  std::uint64_t verified_ms = 0;  // when it was read back
  std::uint64_t bytes = 0;
  std::uint64_t entities = 0;
  std::uint64_t damaged = 0;
};
// In the order of writing, which a clock that was set back does not change.
using Catalogue = std::vector<CatalogueEntry>;

// Empty if the folder has none.
Catalogue read_catalogue(const std::filesystem::path& folder);
// Replaces it atomically. The caller holds the folder's lock.
void write_catalogue(const std::filesystem::path& folder, const Catalogue& catalogue);
Json catalogue_json(const Catalogue& catalogue);
std::string archive_name(std::uint64_t unix_ms);

}  // namespace shardbusctl
