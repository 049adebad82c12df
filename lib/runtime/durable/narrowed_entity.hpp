// A durable entity as its host sees it, when that host lacks part of another release.
#pragma once

#include "runtime/catalog/type_releases.hpp"
#include "runtime/views/view_json.hpp"

namespace shardbus::runtime {

// Lasts for one activation. The states that it lets through are complete again.
class NarrowedEntity {
 public:
  // Removes from `stored` what the host does not know.
  NarrowedEntity(const release::Gaps& gaps, Recovery& stored)
      : hidden_(gaps.narrow(stored)), shown_(stored.state) {}
  // For an activation from which nothing was hidden.
  explicit NarrowedEntity(store::State shown) : shown_(std::move(shown)) {}

  // The last state that the host has loaded or reported.
  [[nodiscard]] const store::State& shown() const { return shown_; }

  // Before the patch is checked against the stored state.
  void widen_patch(std::string& patch) const {
    if (!hidden_.empty()) patch = release::restore_in_patch(patch, hidden_);
  }

  // `view` is packed, and `former` is JSON.
  void widen_view(std::string& view, std::string_view former) const {
    if (hidden_.empty()) return;
    if (const Result<std::string> packed = view_from_json(former))
      view = release::restore_in_view(view, *packed, hidden_);
  }

  // For changes that bring the entity to `revision`.
  void widen(Changes& changes, std::uint64_t revision, bool stores_events) {
    if (changes.erase || (changes.state && !*changes.state)) hidden_ = {};
    if (changes.state) shown_ = {revision, changes.version, *changes.state};
    // After a patch, the next whole state must not be taken for unchanged.
    if (!stores_events && !changes.events.empty()) shown_.data = nullptr;
    if (changes.state && !hidden_.empty())
      changes.state =
          std::make_shared<const std::string>(release::restore(**changes.state, hidden_));
  }

 private:
  release::HiddenFields hidden_;
  store::State shown_;
};

// Which of the running releases cannot load an entity.
struct UnableReleases {
  std::uint64_t generation = 0, revision = 0;      // for which this holds
  std::map<std::uint64_t, release::Lack> lacks{};  // by digest
};

}  // namespace shardbus::runtime
