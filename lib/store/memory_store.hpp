// A Store on a MemoryDatabase, without threads, with injected delays and failures.
#pragma once

#include "store/memory_database.hpp"
#include "store/session_store.hpp"

namespace shardbus::store {

enum class Failure : std::uint8_t {
  none,
  refused,        // no effect; store_unavailable
  lost_request,   // no effect; unknown_outcome
  lost_response,  // takes effect; unknown_outcome
  late_request,   // unknown_outcome after response_delay alone; takes effect after request_delay
};

// What happens to one call. A read always fails with store_unavailable.
struct Fate {
  std::chrono::microseconds request_delay{0};   // until the database runs it
  std::chrono::microseconds response_delay{0};  // from then until `done`
  Failure failure = Failure::none;
};

struct MemoryFaults {
  // Asked once for each call; empty: no faults.
  std::function<Fate(CallKind)> fate{};
  // Runs a step after a delay, which may be zero; empty: calls finish before they return.
  // A step may run after the store is gone, like a request that outlives its sender.
  std::function<void(std::chrono::microseconds, std::function<void()>)> schedule{};
};

// Several stores may share one database. The calls of remember_store() may fail but never wait.
class MemoryStore : public SessionStore {
 public:
  explicit MemoryStore(std::shared_ptr<MemoryDatabase> database, MemoryFaults faults = {});
  ~MemoryStore() override;
  MemoryStore(const MemoryStore&) = delete;
  MemoryStore& operator=(const MemoryStore&) = delete;

  // Its partitions are the current ones, so that a restarted node can use the same store.
  [[nodiscard]] Description describe() const override;
  [[nodiscard]] Timeline timeline() const override;
  std::shared_ptr<RememberStore> remember_store() override;

 private:
  class Link;
  void submit(std::shared_ptr<Call> call) override;

  std::string identity_;
  std::shared_ptr<Link> link_;
};

}  // namespace shardbus::store
