// The workload of durable seeds: callers that transfer money, read balances and set reminders.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/account.hpp"
#include "sim/followers.hpp"
#include "sim/stored_tells.hpp"
#include "sim/subscribers.hpp"
#include "sim/watchers.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {

// Create it before any node starts, and destroy it after the world.
class Bank {
 public:
  // `calls`: with rejections, cancellation, coalescing and max_concurrency.
  explicit Bank(World& world, bool calls = false, bool versions = false, bool watched = false);

  // It hosts the types that are attached.
  void add_worker();
  // Before the first worker. See account_releases.hpp.
  void start_releases();
  // Callers also send transfers as stored tells.
  void start_enqueueing() { enqueues_ = true; }
  // Some requests, and all poison tells, make changes that the database refuses.
  void start_refusals();
  void start_following() { followers_.emplace(world_, branch_, accounts_); }
  void start_subscribing() { subscribers_.emplace(world_, branch_); }
  void use_slot_ids() { attempted_slots_.emplace(); }
  // A standby stops following. The result promotes it.
  std::function<void()> detach_standby();
  // Every few seconds, a standby falls behind and is then promoted.
  void plan_failovers(Duration until);
  // No new requests; retries go on.
  void quiet() { branch_.quiet = true; }
  // What has not drained yet; empty if nothing.
  [[nodiscard]] std::string unfinished() const;
  // Once drained: checks the stored total, and reads every account until it answers.
  void audit();

 private:
  struct Attempt {
    std::size_t request = 0;
    Caller* via = nullptr;
    int tries = 0;
    std::uint64_t floor = 0;  // see Books::was_read
    std::string last_error{};
    bool patient = false;  // without a fault, it has to be answered
    Time cancelled_at = kNever;
    bool may_read_lost = false;
  };
  struct Origin {
    CancellingCaller& caller;
    std::uint64_t pick;  // see World::call_from
  };

  void add_canary_soon();
  void call_later();
  void call(Origin from);
  void enqueue_some(Origin from);
  BankRequest draw_request(std::size_t account);
  std::size_t any_account();
  std::string headers_of(std::size_t number);
  void send(Origin from, Attempt attempt);
  void duplicate_soon(std::size_t request);
  void cancel_soon(std::uint64_t pick, std::uint64_t key, std::uint64_t ask);
  void repeat_later(const Attempt& attempt);
  Duration moment();
  void note(const BankRequest& request, const std::string& what);
  void ended(std::uint64_t key, const ReplyView& reply);
  void failed(Attempt attempt, const ReplyView& reply);
  [[nodiscard]] std::string undrained_store() const;

  World& world_;
  std::size_t accounts_;
  Branch branch_;
  StoredTells stored_{branch_.books, branch_.ledger};
  bool enqueues_ = false;
  std::set<std::size_t> refused_;  // accounts that have had a write refused
  int floods_left_ = 0;
  std::optional<Watchers> watchers_;
  std::optional<EventFollowers> followers_;
  std::optional<Subscribers> subscribers_;
  std::map<std::uint64_t, Attempt> open_;
  std::vector<Attempt> retries_;
  std::uint64_t attempts_ = 0;
  Time old_leases_end_{};                                 // after the last failover
  std::optional<std::set<std::size_t>> attempted_slots_;  // by request
};

}  // namespace shardbus::sim
