// The asks `query` and `stored_ids`. They take turns on one thread, which starts with the first.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

#include "runtime/node/link.hpp"
#include "runtime/views/view_index.hpp"

namespace shardbus::runtime {

class QueryRunner;

// Threads: any. Lifetime: ends before its link.
class AdminViews {
 public:
  explicit AdminViews(Link& link) : link_(link) {}
  ~AdminViews() { stop(); }
  AdminViews(const AdminViews&) = delete;
  AdminViews& operator=(const AdminViews&) = delete;

  static bool answers(std::string_view method) {
    return method == "query" || method == "stored_ids";
  }
  void answer(AdminCall call);
  // The store is not used afterwards. It does not wait for the database.
  void stop();

 private:
  struct Job {
    AdminCall call;
    Store* store;
    NodeKey node;
    Time arrived;
    DeclaredView declared;
    ViewIndexes indexes;
  };

  Status admit(const AdminCall& call, DataPlane& plane);
  void work();
  void run(QueryRunner& runner, const Job& job);

  Link& link_;
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;  // guards the rest
  std::condition_variable changed_;
  std::deque<Job> waiting_;
  std::thread thread_;
};

}  // namespace shardbus::runtime
