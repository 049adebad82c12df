// Decides when a ready entity's next turn goes to its host.
#pragma once

#include <deque>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// A turn needs room in its host, under its type's max_concurrency, and in the next commit. Until it
// has all three, its entity waits in the host's fair queue and its messages stay in their mailbox.
// An entity that a handler waits for needs only the second, because that handler may hold the rest.
class Dispatcher {
 public:
  Dispatcher(DataContext& context, EntityTable& table) : context_(context), table_(table) {}

  // Whether the turn for `letter` may open now. If not, `next` will return the entity.
  bool admit(Work& work, Letter& letter, Host& host, Turn::Kind kind) {
    if (host.slots.bounded() || host.contended || stores_limit_ ||
        work.shard->kind.options().max_concurrency > 0)
      return contend(work, letter, host, kind);
    return true;
  }
  // Whether the call may be sent behind the entity's turns, to a host that has declared its slots.
  bool admit_follower(Work& work, Letter& letter, Host& host);

  // For a turn that was admitted because of `cause`.
  void on_opened(Work& work, Turn& turn, Letter& cause, Host& host) {
    if (host.slots.bounded() || granted_ != nullptr || work.shard->kind.nested.running() > 0)
      claim(work, turn, cause, host);
  }
  // The turn has begun to wait after `held`, and others can use its slot.
  void on_released(Turn& turn, Duration held);
  // Its host has reported that its handler took so long.
  void on_timed(Turn& turn, Duration elapsed);
  // `heir` followed it and is the entity's first turn now, or is null.
  void on_closed(Work& work, Turn& turn, Turn* heir) {
    if (turn.claim.host != nullptr || work.shard->kind.nested.running() > 0)
      release(work, turn, heir);
  }

  // Whether `next` may have something.
  [[nodiscard]] bool has_news() const { return news_; }
  void review() { news_ = !hosts_.empty() || !nesting_.empty(); }
  // The entity that is admitted until `end_grant`, or null.
  Work* next();
  void end_grant() { granted_ = nullptr; }
  // Everything for the host takes its place in the queue, until that is empty.
  void congest(Host& host);
  // The host is about to be destroyed. Its waiting entities look for another.
  void remove(Host& host);

  // Takes back the calls that were sent ahead, if the entity's first one is far from quick.
  void recall_overdue(Work& work);
  core::CommitWindow& commit_window(std::uint32_t database);
  // Call it after a window has changed.
  void on_commits_changed();
  void review_commit_windows();

 private:
  bool contend(Work& work, Letter& letter, Host& host, Turn::Kind kind);
  void claim(Work& work, Turn& turn, Letter& cause, Host& host);
  void release(Work& work, Turn& turn, Turn* heir);
  void leave_slot(Turn& turn, Duration held);
  bool may_go(core::Flow flow);
  bool has_rival(const Host& host, EntityKind& kind);
  void wait(Work& work, Host& host, core::Flow flow);
  Work* next_nested();

  DataContext& context_;
  EntityTable& table_;
  Host awaited_;                            // where awaited entities wait for their type's limit
  std::deque<Host*> hosts_;                 // those that are contended, in rotation
  std::vector<EntityKind*> nesting_;        // those that may have NestedCalls::awaited
  std::deque<core::CommitWindow> windows_;  // by database
  const Work* granted_ = nullptr;
  Host* grantor_ = nullptr;  // null for a nested call
  bool grant_used_ = false;  // by a turn that leads
  bool stores_limit_ = false;
  bool news_ = false;
};

}  // namespace shardbus::runtime
