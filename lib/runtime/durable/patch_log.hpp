// The patches of one entity's state (lib/wire/DURABLE.md).
#pragma once

#include "base/model/changes.hpp"

namespace shardbus::runtime {

// The patches in memory and in the store never outweigh the state, so recovery time and stored
// bytes stay in proportion to it.
class PatchLog {
 public:
  // Deleting patches deletes all older events, so a journal that has real ones is not used.
  enum class Journal : std::uint8_t { unknown, asked, usable, has_history };

  // Merges the patches of a loaded entity into its state.
  void load(store::StoredEntity& stored);
  [[nodiscard]] bool fits(const store::State& state, const Changes& changes) const;
  // Whether the state would get too large to be written whole. The patch must fit.
  [[nodiscard]] bool outgrows(const store::State& state, const std::string& patch) const;
  // The patch must fit. If it is not worth storing, or may not be, `changes` gets the whole state.
  void add(Recovery& stored, Changes& changes, bool may_store);
  // Brings the state in memory up to date.
  void merge(store::State& state);
  // The state is written whole. Returns the revision up to which to delete the journal, or 0.
  std::uint64_t end();
  void shed() { unmerged_ = {}; }
  [[nodiscard]] bool any_stored() const { return last_stored_ != 0; }
  // Whether one of those removes an entry that is still in the store.
  [[nodiscard]] bool hides_removal() const { return removes_; }
  [[nodiscard]] std::size_t unmerged() const { return unmerged_.size(); }

  // Rewriting a state of this size costs the database no more than adding and deleting a row.
  static constexpr std::size_t kSmallState = 1024;
  Journal journal = Journal::unknown;

 private:
  std::vector<std::string> unmerged_;  // those after the state in memory
  std::size_t stored_bytes_ = 0;
  std::uint64_t last_stored_ = 0;
  bool removes_ = false;
};

}  // namespace shardbus::runtime
