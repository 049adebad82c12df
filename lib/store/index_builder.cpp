#include "store/index_builder.hpp"

namespace shardbus::store {

void IndexBuilder::want(std::shared_ptr<const IndexesByType> wanted) {
  const std::lock_guard lock(mutex_);
  wanted_ = wanted->empty() ? nullptr : std::move(wanted);
}

std::shared_ptr<const IndexesByType> IndexBuilder::wanted() const {
  const std::lock_guard lock(mutex_);
  return wanted_;
}

bool IndexBuilder::wants_step() {
  if (rests_ == 0) return wanted() != nullptr;
  --rests_;
  return false;
}

// The indexes take turns, so that a large one does not hold up the others.
bool IndexBuilder::step(Session& session) {
  const std::shared_ptr<const IndexesByType> all = wanted();
  IndexTables* const tables = session.indexes();
  if (all == nullptr || tables == nullptr) return false;
  const std::vector<StoredIndex> stored = tables->list();
  if (add_missing(*tables, *all, stored)) return true;
  for (std::size_t left = stored.size(); left > 0; --left) {
    const StoredIndex& index = stored[turn_++ % stored.size()];
    const auto type = all->find(index.type);
    if (type == all->end()) continue;
    const auto& [revision, indexes] = type->second;
    const auto known = std::ranges::find(indexes, index.id, &WantedIndex::id);
    if (index.dropped || (known == indexes.end() && index.revision <= revision))
      return tables->drop(index.id);
    if (known != indexes.end() && (index.built_to || index.has_unkeyed))
      return fill(*tables, index, *known);
  }
  return false;
}

bool IndexBuilder::add_missing(IndexTables& tables, const IndexesByType& all,
                               const std::vector<StoredIndex>& stored) {
  for (const auto& [type, of_type] : all) {
    for (const WantedIndex& index : of_type.indexes) {
      const auto same = std::ranges::find(stored, index.id, &StoredIndex::id);
      if (same != stored.end() && same->type == type) continue;
      if (!tables.add(type, index.id, of_type.revision)) break;
      log("index.building", type, index);
      return true;
    }
  }
  return false;
}

bool IndexBuilder::fill(IndexTables& tables, const StoredIndex& index, const WantedIndex& wanted) {
  constexpr std::uint32_t kRowsPerStep = 1000;  // commits wait while they are written
  std::vector<PendingEntry> entries;
  std::optional<std::string> built_to;
  if (index.built_to) {
    ScanPage page = tables.unbuilt(index.id, {index.type, true, *index.built_to, kRowsPerStep});
    for (auto& [id, view] : page.entries) entries.push_back({std::move(id), std::move(view)});
    if (!page.next.empty()) built_to = std::move(page.next);
  } else {
    entries = tables.unkeyed(index.id, kRowsPerStep);
  }
  for (PendingEntry& entry : entries) entry.key = wanted.key_of(entry.id, entry.view);
  if (!tables.fill(index, entries, built_to)) return false;
  if (index.built_to && !built_to) log("index.built", index.type, wanted);
  return true;
}

void IndexBuilder::report(const Status& outcome) {
  failures_ = outcome ? 0 : failures_ + 1;
  rests_ = (1U << std::min(failures_, 5U)) / 2;
  if (failures_ != 1 || !log_) return;
  log_(LogLevel::warn, "index.delayed", "store=" + location_ + " error=" + outcome.message());
}

void IndexBuilder::log(std::string_view event, const std::string& type,
                       const WantedIndex& index) const {
  if (log_)
    log_(LogLevel::info, event, "type=" + type + " store=" + location_ + " index=" + index.name);
}

}  // namespace shardbus::store
