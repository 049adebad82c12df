// What this node knows about the releases of one type.
#pragma once

#include <map>
#include <set>

#include "base/model/workforce.hpp"
#include "core/release/gaps.hpp"

namespace shardbus::runtime {

// The history is the stored one, followed by the releases that this node has accepted and not yet
// stored, in the order of their arrival. A durable type's host runs nothing until its release is
// stored and the other hosting nodes have read that, so none is surprised by its data or messages.
class TypeReleases {
 public:
  struct Stored {
    release::History history;
    std::uint64_t revision = 0;
  };
  // From gossip.
  struct Others {
    std::vector<Profile> profiles;
    std::uint64_t oldest_revision = 0, newest_revision = 0;  // 0: no node has named one
    friend bool operator==(const Others&, const Others&) = default;
  };

  // --- inputs; each returns whether anything has changed ---
  // The profiles of this node's hosts. The descriptions include those of the hosts that are
  // leaving, because they still run turns.
  bool set_own(std::vector<Profile> profiles, std::vector<release::DescriptionPtr> descriptions,
               std::int64_t now_ms);
  bool set_durable(bool durable);
  bool set_others(Others others);
  // `current`: it was read just now. Otherwise it only serves to refuse hosts.
  bool set_stored(Stored stored, bool current);
  // The store may have a later history, although no node has named its revision.
  void doubt() { doubted_ = true; }
  // Reads of the store are numbered. This asks for one that has not begun, and gives its number.
  std::uint64_t demand_read() { return reads_.demanded = reads_.begun + 1; }
  void begin_read() {
    doubted_ = false;
    ++reads_.begun;
  }
  // Returns whether anything has waited for it.
  bool end_read(bool succeeded) {
    const bool awaited = awaits_read();
    (succeeded ? reads_.succeeded : reads_.failed) = reads_.begun;
    store_failed_ |= !succeeded;
    return awaited;
  }
  void on_written(Stored stored);
  void on_write_failed() { store_failed_ = true; }
  // For a history that is not stored: that of a type in memory, or one that the store cannot keep.
  void learn(release::DescriptionPtr description, std::int64_t now_ms);
  void keep_in_memory();
  void retire_in_memory(std::uint64_t digest);

  // --- for the keeper ---
  [[nodiscard]] bool is_durable() const { return durable_ && !in_memory_; }
  [[nodiscard]] bool is_hosted() const { return !own_.empty(); }
  [[nodiscard]] bool is_current() const { return current_ && is_durable(); }
  // Whether the store may have a history that differs from this node's.
  [[nodiscard]] bool is_outdated() const;
  [[nodiscard]] bool awaits_read() const {
    return is_durable() && reads_.demanded > reads_.succeeded;
  }
  [[nodiscard]] bool has_unstored() const { return unstored_; }
  // What the store has; null unless that has been read, and has lost no release.
  [[nodiscard]] const Stored* as_stored() const {
    return is_current() && lost_.empty() ? &stored_ : nullptr;
  }
  // Whether a new release has yet to get its place in the stored history. False if the store has
  // failed since it arrived, because an outage does not keep a node from being ready.
  [[nodiscard]] bool is_storing_arrivals() const {
    return is_durable() && !arrivals_.empty() && !store_failed_;
  }
  // 0 unless it has been read from the store.
  [[nodiscard]] std::uint64_t revision() const { return is_current() ? stored_.revision : 0; }
  // The latest that this node has read or hears of.
  [[nodiscard]] std::uint64_t newest_revision() const {
    return std::max(stored_.revision, others_.newest_revision);
  }
  // Whether the history is stored, and every hosting node has read it.
  [[nodiscard]] bool is_known_to_all() const {
    return is_current() && !unstored_ && !is_outdated();
  }
  // The running releases, and those of this node's leaving hosts.
  [[nodiscard]] std::set<std::uint64_t> in_use() const;
  // One that runs elsewhere, and that the history lacks; 0 if there is none.
  [[nodiscard]] std::uint64_t unknown_release() const;

  // --- for routing ---
  [[nodiscard]] bool has_read(std::uint64_t number) const { return reads_.succeeded >= number; }
  // Whether that read has failed, and no node has named a later history.
  [[nodiscard]] bool may_do_without(std::uint64_t number) const {
    return reads_.failed >= number && others_.newest_revision <= stored_.revision;
  }
  [[nodiscard]] const release::History& history() const { return history_; }
  // Why a host of this release is refused; empty if it is not.
  [[nodiscard]] std::string refusal(const release::Description& candidate) const {
    return candidate.defined ? history_.conflict(candidate) : "";
  }
  [[nodiscard]] bool may_serve(std::uint64_t digest) const {
    return held_back_.empty() || !held_back_.contains(digest);
  }
  [[nodiscard]] bool holds_any_back() const { return !held_back_.empty(); }
  // Whether one release runs, and no other has anything that it lacks.
  [[nodiscard]] bool is_sole() const { return sole_; }
  // Whether some running release lacks something of another one.
  [[nodiscard]] bool has_gaps() const { return !gaps_.empty(); }
  [[nodiscard]] const std::map<std::uint64_t, release::Gaps>& gaps() const { return gaps_; }
  // Null if it has none. The result is valid until the next input.
  [[nodiscard]] const release::Gaps* gaps_of(std::uint64_t digest) const {
    const auto found = gaps_.find(digest);
    return found == gaps_.end() ? nullptr : &found->second;
  }
  // Counts the changes of `gaps` and `running`.
  [[nodiscard]] std::uint64_t generation() const { return generation_; }
  // Anywhere in the cluster; distinct.
  [[nodiscard]] const std::vector<Profile>& running() const { return running_; }
  [[nodiscard]] bool runs(std::uint64_t digest) const;
  [[nodiscard]] bool runs_one_with(const Need& need) const;
  // Whether this node has seen it run beside another release, as a canary does.
  [[nodiscard]] bool ran_beside_another(std::uint64_t digest) const {
    return accompanied_.contains(digest);
  }

 private:
  struct Arrival {
    release::DescriptionPtr description;
    std::uint64_t revision = 0;  // of the stored history at that time
    [[nodiscard]] std::uint64_t digest() const { return description->digest; }
  };

  void rebuild();
  void extend_history(const std::set<std::uint64_t>& in_use);
  void add_arrivals(const std::set<std::uint64_t>& in_use);
  void find_gaps(const std::set<std::uint64_t>& in_use);

  Stored stored_;
  struct {
    std::uint64_t demanded = 0, begun = 0, succeeded = 0, failed = 0;
  } reads_;
  bool current_ = false, durable_ = false, in_memory_ = false, unstored_ = false, sole_ = true,
       doubted_ = false, store_failed_ = false;
  std::vector<Profile> own_profiles_;
  std::vector<release::DescriptionPtr> own_;
  std::vector<release::Release> lost_;  // by a database that went back in time
  // Those that are not live in the stored history. One stays although its hosts leave, or a later
  // release would be stored as the earlier one, and a rollback to this one would be refused.
  std::vector<Arrival> arrivals_;
  std::int64_t own_since_ms_ = 0;
  Others others_;
  release::History history_;
  std::vector<Profile> running_;
  std::set<std::uint64_t> held_back_, accompanied_;
  std::map<std::uint64_t, release::Gaps> gaps_;
  std::uint64_t generation_ = 1;
};

}  // namespace shardbus::runtime
