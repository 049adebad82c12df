// The database that takes the place of a lost one. Errors are thrown as ResultError.
#pragma once

#include "base/model/epoch_floor.hpp"
#include "store/databases/direct_link.hpp"

namespace shardbus::store::databases {

// Until `publish`, starting nodes refuse it for its mark, and running ones for its identity.
class Replacement {
 public:
  // Refuses a database that is in use, and changes nothing. `identity` is the one it will have.
  Replacement(DriverOptions options, std::string identity);

  // Creates the schema, sets the mark, and removes what an interrupted restore has loaded.
  void prepare();
  // Once it has its rows, makes it database `number` of the directory, in one transaction.
  // `lapses` is the result of load_share.
  void publish(DirectoryRecord directory, std::uint32_t number,
               const std::optional<Lapses>& lapses);

 private:
  void require_vacant();
  void refuse_other_shards(const Directory& directory, std::uint32_t number);
  [[nodiscard]] const std::string& cluster() const { return link_.options().cluster; }

  DirectLink link_;
  std::string identity_;
};

}  // namespace shardbus::store::databases
