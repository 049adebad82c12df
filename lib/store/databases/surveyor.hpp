// The autopilot's access to a cluster's databases, apart from the pools that serve entities.
#pragma once

#include "base/model/census.hpp"
#include "store/drivers.hpp"

namespace shardbus::store::databases {

// Threads: one at a time. Every call blocks, and fails promptly once a stop is requested.
// Errors: thrown as ResultError; the object stays usable.
class Surveyor {
 public:
  virtual ~Surveyor() = default;
  // Reads the directory, and checks that its databases answer. Call it before each `count`.
  virtual void connect() = 0;
  // Reads every id, because SQL cannot tell an id's shard. Takes no lock.
  virtual Census count() = 0;
  virtual DatabaseAdmin& admin() = 0;
};

// Neither connects. The second exists only with the PostgreSQL driver.
std::unique_ptr<Surveyor> open_surveyor(const StoreOptions& options, const std::string& cluster,
                                        const std::stop_token& stop);
std::unique_ptr<Surveyor> make_surveyor(DriverOptions options);

}  // namespace shardbus::store::databases
