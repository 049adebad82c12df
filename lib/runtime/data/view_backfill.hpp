// Writes a type's stored views again after a rollout, if an earlier release has left them outdated.
#pragma once

#include "core/release/outdated_views.hpp"
#include "runtime/data/release_keeper.hpp"

namespace shardbus::runtime {

// The owner of a type's first shard does the work, and stores its progress in the history of
// releases, so that a successor continues there. It starts only after every hosting node has read
// that it will. An earlier release then cannot serve again without resetting that progress.
class ViewBackfill {
 public:
  struct Parts {
    ShardTable& shards;
    EntityTable& entities;
    AskTable& asks;
    Router& router;
    ReleaseKeeper& keeper;
  };
  ViewBackfill(DataContext& context, Parts parts) : context_(context), parts_(parts) {}

  // An activation must leave no trace, so only an operator may reindex the other types.
  static bool suits(const EntityKind& kind) {
    return !kind.behaviour.hooks && !kind.worker_hooks && !kind.worker_activation_hook &&
           !kind.behaviour.remember;
  }

  void tick() {
    if (next_look_ <= context_.now) look();
  }
  // Without work it has none, because the renewal of any lease causes a pass.
  [[nodiscard]] Time next_deadline() const { return working_ ? next_look_ : kNever; }

 private:
  struct Job {
    std::string type;
    release::BackfillPlan plan;
    release::Backfill scanned{};
    std::set<std::string> failed{};  // no stored progress passes these
    std::size_t open = 0;            // calls to the store or to entities
    std::uint32_t retries = 0;
    Time not_before{}, retry_at{}, save_at{};
  };
  struct OfType {
    std::uint64_t generation = 0;  // of its releases
    std::shared_ptr<Job> job;
    Time announce_at{};
  };

  void look();
  void plan(const TypeInfo& type, OfType& state) const;
  void advance(const TypeInfo& type, OfType& state);
  void read_page(const std::shared_ptr<Job>& job);
  void write_view(const std::shared_ptr<Job>& job, const std::string& id);
  void save(const std::shared_ptr<Job>& job);

  DataContext& context_;
  Parts parts_;
  std::map<std::uint32_t, OfType> types_;  // by TypeInfo::index
  Time next_look_{};
  bool working_ = false;
};

}  // namespace shardbus::runtime
