// Administrative asks about a node's recent past: `events` and `deduplicates`.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "observe/event_journal.hpp"
#include "runtime/node/readiness.hpp"

namespace shardbus::runtime {

// Threads: the control thread, except `on_entity` and `on_remember`.
class AdminHistory {
 public:
  struct Hosting {
    std::span<const HostedType> types;  // of the whole cluster, as far as is known
    bool has_store = false;
  };

  // Before the first `answer`, and after each round of the control loop.
  void observe(Time now, std::shared_ptr<const ClusterView> view);
  // From any thread.
  void on_entity(ClusterEvent event) { entities_.add(std::move(event)); }
  void on_remember(ClusterEvent event) { remember_.add(std::move(event)); }

  [[nodiscard]] static bool answers(std::string_view method) {
    return method == "events" || method == "deduplicates";
  }
  // Errors: decode_failed, invalid_argument, not_ready.
  Result<std::string> answer(Time now, std::string_view method, std::string_view payload,
                             const Hosting& hosting);
  // Until when subscribers want entity events.
  [[nodiscard]] Time traced_until() const { return traced_until_; }

 private:
  Result<std::string> events(Time now, std::string_view payload);
  [[nodiscard]] Result<std::string> deduplicates(Time now, std::string_view payload,
                                                 const Hosting& hosting) const;

  std::shared_ptr<const ClusterView> view_;
  observe::EventJournal cluster_;
  observe::EventJournal entities_;
  observe::EventJournal remember_;
  Time traced_until_{};
  bool members_known_ = false;   // the features of all of them
  bool has_old_member_ = false;  // one lacks the lifecycle feature
  Time old_member_at_ = kNever;  // when there may last have been such a member
};

}  // namespace shardbus::runtime
