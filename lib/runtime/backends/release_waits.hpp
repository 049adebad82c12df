// Holds the entities that wait for a host of another release, and reports them.
#pragma once

#include "runtime/backends/release_needs.hpp"
#include "runtime/entity/entity_runtime.hpp"

namespace shardbus::runtime {

// A message that lacks its host holds up only the later messages of its own sender. A stored one
// waits in its outbox instead, and a caller hears the reason before its own timeout.
class ReleaseWaits {
 public:
  struct Waiting {
    std::uint32_t release = 0;
    bool of_data = false;
    std::map<std::string, Time> entities{};  // until when each counts
  };
  using Reasons = std::map<std::string, Waiting>;  // by Missing::what

  ReleaseWaits(DataContext& context, Catalog& catalog, EntityRuntime& entities)
      : context_(context), catalog_(catalog), entities_(entities) {}

  // `letter`: the one that was to run, if any. It may be refused. `host`: the release that lacks
  // what is missing. The entity will be scheduled again.
  void wait(Work& work, Letter* letter, const Missing& missing, std::uint64_t host);
  // Tells the coordinator of the shards that a host of another node could serve.
  void tick();
  [[nodiscard]] const Reasons& reasons(const TypeInfo& type) const {
    static const Reasons kNone;
    const auto found = types_.find(type.index);
    return found == types_.end() ? kNone : found->second.reasons;
  }

 private:
  struct Unmet {
    Need need;
    Time until;
    Time since = kNever;
  };
  struct OfType {
    std::map<ShardId, Unmet> shards;
    Reasons reasons;
    std::vector<Profile> running;  // when the reasons were noted
    std::uint64_t revision = 0;    // likewise
  };

  bool settles_positions(Work& work);
  void note(const Work& work, const Missing& missing);
  bool ends_tell(Work& work, Letter& letter, const Missing& missing, bool yields);
  bool lets_others_pass(Work& work, Letter& letter);
  void refuse(Work& work, Letters late, const Missing& missing);
  void forget_outdated(OfType& waits, const TypeReleases& releases) const;
  bool report(TypeInfo& type, OfType& waits);

  DataContext& context_;
  Catalog& catalog_;
  EntityRuntime& entities_;
  std::map<std::uint32_t, OfType> types_;  // by TypeInfo::index
  Time next_cleanup_{}, next_doubt_{};
};

}  // namespace shardbus::runtime
