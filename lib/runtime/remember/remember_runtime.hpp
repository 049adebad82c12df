// Remember-entities on one node: keeps the store in step with the active entities. One round at a
// time writes every change, and then loads newly owned shards.
#pragma once

#include <deque>
#include <memory>
#include <set>

#include "runtime/entity/completions.hpp"
#include "runtime/remember/restarts.hpp"

namespace shardbus::runtime {

class RememberRuntime final : public RememberPort {
 public:
  RememberRuntime(EntityRuntime& entities, const std::weak_ptr<NodeMessenger>& node,
                  Restarts::Tell tell)
      : context_(entities.context),
        entities_(entities),
        node_(node),
        completions_(std::make_shared<Completions>(node)),
        restarts_(entities, std::move(tell)) {}
  ~RememberRuntime() override { completions_->close(); }
  RememberRuntime(const RememberRuntime&) = delete;
  RememberRuntime& operator=(const RememberRuntime&) = delete;

  // Before and after the handlers of a pass.
  void receive();
  void send();
  [[nodiscard]] Time next_deadline() const;

  // Calls `done` when the changes so far are stored, or an attempt has failed.
  void flush(UniqueFunction<void(Status)> done);
  [[nodiscard]] std::size_t unwritten() const { return ids_.unwritten() + writing_; }
  [[nodiscard]] bool is_restarting() const { return restarts_.next_deadline() != kNever; }
  // The node has left, and restarts nothing more.
  void close() { closing_ = true; }
  [[nodiscard]] bool closed() const { return unwritten() == 0 || !write_failure_.empty(); }
  void abandon();

  void set_owned(EntityShard& shard, bool owned) override;
  bool vacate(EntityShard& shard) override;
  bool may_activate(Work& work) override;
  void on_step(EntityShard& shard, std::string_view id, Step step) override;

 private:
  struct Load {
    RememberedIds::Shard* shard = nullptr;
    std::uint64_t stay = 0;
    std::string type;
    std::uint32_t number = 0;
    std::uint32_t shard_count = 0;
    Status outcome{};
    std::vector<RememberedId> ids{};
  };
  struct Round {
    // On the store's thread.
    void run(RememberStore& store);

    RememberedIds::Write write;
    Status written{};
    std::vector<Load> loads{};
    std::size_t flushes = 0;  // that it completes
  };

  [[nodiscard]] Time next_round() const;
  void on_round(Round round);
  void on_loaded(const Load& load);
  void report(const Status& outcome, std::string& failure);
  void announce_health();

  DataContext& context_;
  EntityRuntime& entities_;
  std::weak_ptr<NodeMessenger> node_;
  std::shared_ptr<Completions> completions_;
  RememberedIds ids_;
  Restarts restarts_;
  std::deque<Load> loads_;
  std::set<std::pair<std::uint64_t, std::string>> waiting_;  // entities with messages, by shard key
  std::deque<UniqueFunction<void(Status)>> flushes_;
  std::string write_failure_, load_failure_;  // of the last attempts
  Time write_at_{}, load_at_{};
  std::size_t writing_ = 0;
  bool failing_ = false;  // as last announced
  bool busy_ = false;
  bool closing_ = false;
};

}  // namespace shardbus::runtime
