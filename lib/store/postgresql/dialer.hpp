// Opens libpq connections within a time limit.
#pragma once

#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// Each attempt has a thread of its own: a name lookup cannot be interrupted, and only libpq's
// blocking call moves on to the next host after a timeout. An attempt that outlasts its caller is
// taken over by the next one, so there are never more attempts than callers at once.
//
// Threads: safe from any.
class Dialer {
 public:
  // libpq's keywords, with values that override those of the URL.
  using Overrides = std::map<std::string, std::string>;

  // Telling wrong credentials from an outage costs a second login, which a reconnect can spare.
  enum class Refusals : std::uint8_t { classified, unclassified };

  Dialer(const DriverOptions& options, Overrides overrides);

  // Throws ResultError (not_authorised, store_unavailable).
  Handle dial(milliseconds limit, Refusals refusals);
  // Whether no server answers, or it lacks the database. Blocks, and cannot be interrupted.
  [[nodiscard]] bool is_absent() const;
  // Long enough to try every host.
  [[nodiscard]] milliseconds time_for_all_hosts() const;
  void interrupt();

 private:
  struct Attempt;
  struct Shared;

  std::shared_ptr<Attempt> start(Refusals refusals);

  std::shared_ptr<Shared> shared_;
};

}  // namespace shardbus::store::postgresql
