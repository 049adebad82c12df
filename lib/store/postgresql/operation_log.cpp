#include "store/postgresql/operation_log.hpp"

#include "store/postgresql/schema.hpp"
#include "wire/slot_id.hpp"

namespace shardbus::store::postgresql {
namespace {

void append_word(std::string& out, std::uint64_t value) {
  const std::array bytes{static_cast<char>(value >> 24U), static_cast<char>(value >> 16U),
                         static_cast<char>(value >> 8U), static_cast<char>(value)};
  out.append(bytes.data(), bytes.size());
}

}  // namespace

bool OperationLogRow::takes(const Operation& operation) {
  constexpr std::size_t kReplyBytesMax = 4096;  // larger ones gain more from compression
  return operation.keep_ms > 0 && operation.keep_ms <= INT32_MAX &&
         wire::is_slot_id(operation.id) && operation.reply.size() <= kReplyBytesMax;
}

bool OperationLogRow::pays_for(const Commit& commit) {
  std::ptrdiff_t missing = 4;
  for (const ShardCommit& shard : commit.shards) {
    for (const EntityWrite& write : shard.writes) {
      missing -= std::ranges::count_if(write.operations, takes);
      if (missing <= 0) return true;
    }
  }
  return false;
}

void OperationLogRow::add(std::size_t part, std::int64_t type, const std::string& id,
                          const Operation& operation, milliseconds retention) {
  ids_ += operation.id;
  append_word(ids_, records_.size());
  append_word(records_, part);
  append_word(records_, static_cast<std::uint64_t>(type));
  append_word(records_, static_cast<std::uint64_t>(retention_of(operation, retention)));
  append_word(records_, static_cast<std::uint64_t>(operation.code));
  append_word(records_, operation.fingerprint >> 32U);
  append_word(records_, operation.fingerprint);
  append_word(records_, id.size());
  append_word(records_, operation.reply.size());
  records_.append(id).append(operation.reply);
}

void settle_operation_log(Connection& db) {
  if (schema_version(db) < kOperationLogVersion) return;
  db.script("SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SELECT shardbus.settle_operations()");
}

}  // namespace shardbus::store::postgresql
