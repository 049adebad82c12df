// JournalReader for one entity. Errors are thrown as ResultError.
#pragma once

#include "base/model/journal.hpp"
#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

JournalSlice read_journal_slice(Connection& db, std::int64_t type, const JournalRange& range);

}  // namespace shardbus::store::postgresql
