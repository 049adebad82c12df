// Runs the balancer of databases on the coordinator's node, with a thread and connections of its
// own.
//
// A move is the one that `store move` makes: it holds the tools' lock, and is on record before it
// touches a shard. So an operator or a second coordinator cannot work beside it, and it may be cut
// off at any moment. The next coordinator resumes it.
#pragma once

#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <thread>

#include "observe/log.hpp"
#include "runtime/node/database_report.hpp"
#include "shardbus/options.hpp"
#include "store/databases/surveyor.hpp"

namespace shardbus::runtime {

// Threads: safe from any. Only the destructor waits, and not for a database.
class DatabasePilot {
 public:
  enum class Role : std::uint8_t { none, suspended, deciding };

  // Null unless the autopilot is on, and the node has opened PostgreSQL by its URL.
  static std::unique_ptr<DatabasePilot> start(const NodeOptions& options, observe::Log& log);
  DatabasePilot(const NodeOptions& options, observe::Log& log);
  ~DatabasePilot();

  // A change interrupts the census or move in progress.
  void set_role(Role role);
  // A packed DatabaseReport.
  [[nodiscard]] std::string report();

 private:
  using Surveyor = store::databases::Surveyor;

  void run();
  void serve(Role role, const std::stop_token& stop);
  void publish(const Census& census, const balancing::Advice& advice);
  bool carry_out(DatabaseAdmin& admin, const store::Directory& directory,
                 const balancing::Advice& advice, const std::stop_token& stop);
  bool attempt(const std::stop_token& stop, const std::function<void()>& work);

  const StoreOptions store_;
  const std::string cluster_;
  const AutopilotOptions options_;
  observe::Log& log_;
  std::string logged_;  // the subject of the last decision; of the thread only
  std::mutex mutex_;    // guards the rest
  std::condition_variable changed_;
  Role role_ = Role::none;
  std::stop_source role_ended_;
  bool ending_ = false;
  DatabaseReport report_;
  std::thread thread_;
};

}  // namespace shardbus::runtime
