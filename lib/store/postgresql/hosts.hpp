// Chooses among the hosts of a URL.
#pragma once

#include <atomic>

#include "store/postgresql/dialer.hpp"
#include "store/postgresql/server_facts.hpp"

namespace shardbus::store::postgresql {

// libpq takes the first host that accepts writes, and a former primary that has booted again does.
// This prefers the latest timeline instead, and the most commits where timelines give no order.
// Errors are thrown as ResultError.
//
// Threads: safe from any. `options` must outlive the connections.
class Hosts {
 public:
  struct Found {
    std::unique_ptr<Connection> connection;
    History::Server facts{};  // see `identify`
  };

  explicit Hosts(const DriverOptions& options, int stop_descriptor = -1);

  // Gives all that answer and at least one, latest timeline first; or only the one whose run is
  // `known`. With `patient`, each gets more than the timeout, as do the calls on its connection.
  std::vector<Found> connect(bool patient, const std::function<bool(std::uint64_t)>& known);
  // For those who remember nothing of the database. Fails if its copies have diverged.
  Found connect_to_newest();
  // See Dialer::is_absent.
  [[nodiscard]] bool all_absent() const;
  void interrupt();
  [[nodiscard]] std::size_t size() const { return dialers_.size(); }

 private:
  const DriverOptions& options_;
  int stop_descriptor_;
  std::vector<Dialer> dialers_;
  std::atomic<std::size_t> preferred_{0};
};

}  // namespace shardbus::store::postgresql
