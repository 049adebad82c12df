// Ties an added database to one first database, so that a copy of the first cannot use it.
//
// A copy has the same identity and directory. So the added database records which server it last
// worked with, and nodes advance a mark in both every second. Errors are thrown as ResultError.
#pragma once

#include "store/databases/directory_table.hpp"

namespace shardbus::store::databases {

// A first database, as an added one knows it. See History::Server for `run` and `system`.
struct Pairing {
  std::int64_t mark_ms = 0;  // by the first database's clock; 0: none is stored
  std::uint64_t run = 0;
  std::uint64_t system = 0;
  std::string url{};
  bool fresh = false;  // nodes have advanced it within the last seconds
};

// These take the added database's identity, and the options of the first.
Pairing read_pairing(Connection& db, const std::string& added, const DriverOptions& first);
// In the first database. Nothing: it has no such table, or another node has just done it.
std::optional<Pairing> advance_pairing(Connection& db, const std::string& added,
                                       const DriverOptions& first, bool always = false);
// In the added database.
void record_pairing(Connection& db, const std::string& added, const DriverOptions& first,
                    const Pairing& pairing);

// Whether `url` leads to the same database on the same running server. `options` are those of `db`.
bool leads_to(const std::string& url, Connection& db, const DriverOptions& options);

// Fails unless the first database that `added` last worked with, of this identity, is gone.
void require_first_lost(Connection& added, const Database& database, const std::string& identity,
                        const DriverOptions& replacement);

// Decides whether this first database may use the added one. It may wait a few seconds, or
// without marks about a lease time, to see whether nodes of another are at work.
class PairingCheck {
 public:
  PairingCheck(Connection& first, Connection& added, const Database& database,
               const DriverOptions& options);

  // Fails with config_mismatch. Unless the options are read-only, a success is recorded.
  void require();

 private:
  bool shares_running_node();
  bool is_accepted();
  void require_unused();
  void require_former_retired();
  void require_last_mark();
  void record();
  [[noreturn]] void refuse(const std::string& why) const;

  Connection& first_;
  Connection& added_;
  const Database& database_;
  const DriverOptions& options_;
  std::uint64_t run_;
  Pairing known_;
};

}  // namespace shardbus::store::databases
