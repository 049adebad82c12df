#include "runtime/durable/operation_index.hpp"

#include "base/quick_hash.hpp"
#include "runtime/calls/call.hpp"

namespace shardbus::runtime {

OperationIndex::OperationIndex(Usage& hashes, std::uint64_t secret,
                               const std::vector<std::string>& loaded)
    : complete_(loaded.size() < store::kLoadedOperationsMax), secret_(secret), usage_(hashes) {
  hashes_.max_load_factor(0.8F);
  for (const std::string& id : loaded) add_hash(id);
}

std::uint32_t OperationIndex::hash_of(std::string_view id) const {
  return static_cast<std::uint32_t>(quick_hash(id, secret_));
}

void OperationIndex::add_hash(std::string_view id) {
  constexpr std::size_t kHashesPerNode = std::size_t{2} << 20;
  if (!complete_) return;
  if (usage_.total().items < kHashesPerNode) {
    if (hashes_.insert(hash_of(id)).second) usage_.add(1, 0);
    return;
  }
  complete_ = false;
  usage_.remove(hashes_.size(), 0);
  hashes_ = tsl::robin_set<std::uint32_t>();
}

bool OperationIndex::is_ruled_out(std::string_view id) const {
  return complete_ && (hashes_.empty() || !hashes_.contains(hash_of(id)));
}

const OperationIndex::Entry& OperationIndex::find(std::string_view id) const {
  static const Entry kUnknown;
  static const Entry kAbsent{State::absent};
  if (const auto found = entries_.find(id); found != entries_.end()) return found->second;
  return is_ruled_out(id) ? kAbsent : kUnknown;
}

OperationIndex::State OperationIndex::state_of_repeat(std::string_view id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? State::unknown : found->second.state;
}

void OperationIndex::set(std::string_view id, Entry entry) {
  entries_.insert_or_assign(Id(id), std::move(entry));
}

void OperationIndex::erase(std::string_view id) {
  if (const auto found = entries_.find(id); found != entries_.end()) entries_.erase(found);
}

// An id that the hashes do not rule out was looked up, and each lookup drops the older entries.
void OperationIndex::set_absent(std::string_view id) {
  is_ruled_out(id) ? erase(id) : set(id, {State::absent});
}

void OperationIndex::store_no_late_replies() {
  for (const auto& [id, entry] : entries_) {
    if (entry.call != nullptr) entry.call->reply_stored = true;
  }
}

void OperationIndex::drop_cache() {
  std::erase_if(entries_, [](const auto& one) {
    return one.second.state == State::absent || one.second.state == State::stored;
  });
}

}  // namespace shardbus::runtime
