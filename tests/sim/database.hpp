// The database that all machines share, and the unreliable way to it from each.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/random.hpp"
#include "sim/breaks.hpp"
#include "sim/events.hpp"
#include "sim/ledger.hpp"
#include "store/memory_store.hpp"

namespace shardbus::sim {

struct StoreWeather {
  enum class Outage : std::uint8_t { none, refuses, silent };
  Outage outage = Outage::none;
  Duration delay{};     // added to each direction, at most
  double failures = 0;  // share of calls that are refused, lost, unacknowledged or late
  friend bool operator==(const StoreWeather&, const StoreWeather&) = default;
};

// Checks by its own account of the leases that no write lands under a stale epoch.
class Database {
 public:
  static constexpr const char* kIdentity = "sim";
  static constexpr int kAllMachines = -1;
  struct Config {
    int machines = 0;
    std::uint64_t seed = 1;
    Duration timeout{};
    Breaks breaks;
    std::function<void(const std::string& line)> trace{};
  };
  using Observer = std::function<void(const store::Fence&, const store::EntityWrite&)>;
  using Constraint = std::function<bool(const store::Fence&, const store::EntityWrite&)>;

  Database(Config config, Events& events, Ledger& ledger);

  [[nodiscard]] std::shared_ptr<Store> store_of(int machine) const {
    return stores_[static_cast<std::size_t>(machine)];
  }
  [[nodiscard]] store::MemoryDatabase& data() const { return *data_; }
  // Sees each write at the moment it lands.
  void observe(Observer observer) { observer_ = std::move(observer); }
  // A write for which this is true fails its whole commit.
  void refuse_if(Constraint violates) { violates_ = std::move(violates); }
  // The machine, which has not started yet, gets another database with the same identity.
  // `echoes`: its proof only reads what the members have written, which a replica has too.
  store::MemoryDatabase& misdirect(int machine, bool same_system, bool echoes);
  void set_weather(int machine, const StoreWeather& weather);
  // True in the callback of a call: in a real node, that is a thread of the store.
  [[nodiscard]] bool answering() const { return answering_; }

 private:
  class Audited;
  class HastyStore;

  store::Fate fate(const StoreWeather& weather, store::CallKind kind);
  void schedule(Duration delay, std::function<void()> step);
  [[nodiscard]] std::int64_t now_ms() const;

  Config config_;
  Events& events_;
  Ledger& ledger_;
  Random random_;
  Duration latency_;
  Observer observer_;
  Constraint violates_;
  bool answering_ = false;
  std::vector<StoreWeather> weather_;
  std::shared_ptr<store::MemoryDatabase> data_;
  std::vector<std::shared_ptr<Store>> stores_;
};

}  // namespace shardbus::sim
