// The queries of JournalReader and BacklogReader. Errors are thrown as ResultError.
#pragma once

#include <functional>

#include "store/postgresql/connection.hpp"
#include "store/postgresql/row_array.hpp"

namespace shardbus::store::postgresql {

// One query for each direction. `number_of` gives the number of a type.
std::vector<JournalSlice> read_journal_slices(
    Connection& db, const RowTypes& row_types, const std::vector<JournalRange>& ranges,
    const std::function<std::int64_t(const std::string&)>& number_of);

std::int64_t read_commit_time(Connection& db, const std::string& cluster, const Commit& commit,
                              const std::vector<Outcome>& outcomes, TimeWanted wanted,
                              const std::function<std::int64_t(const std::string&)>& number_of);
std::vector<BacklogRow> read_backlog_page(Connection& db, std::int64_t type,
                                          const BacklogQuery& query);

}  // namespace shardbus::store::postgresql
