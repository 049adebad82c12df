// The rows of the table `operation_log`; see version_5/operation_log.sql.
#pragma once

#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// The slot ids of one commit. Numbers are big-endian, and have 4 bytes unless stated otherwise.
class OperationLogRow {
 public:
  // Whether the commit has enough of them for a row to be cheaper.
  static bool pays_for(const Commit& commit);
  static bool takes(const Operation& operation);

  void add(std::size_t part, std::int64_t type, const std::string& id, const Operation& operation,
           milliseconds retention);

  // For each operation: its id of 18 bytes, and the offset of its record.
  [[nodiscard]] const std::string& ids() const { return ids_; }
  // For each: the commit's part, the type, the milliseconds to keep it, the code, the fingerprint
  // of 8 bytes, the lengths of the entity's id and of the reply, and these two.
  [[nodiscard]] const std::string& records() const { return records_; }

 private:
  std::string ids_, records_;
};

// Afterwards `operations` has every id that was committed before and is still needed.
void settle_operation_log(Connection& db);

}  // namespace shardbus::store::postgresql
