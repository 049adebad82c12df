// Brings work from store and handler threads to a point of the pass at which nothing else is
// running.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "runtime/entity/node_messenger.hpp"

namespace shardbus::runtime {

// Bounded by the calls that are open. Threads: `post` from any, the rest within a pass.
class Completions : public std::enable_shared_from_this<Completions> {
 public:
  using Work = UniqueFunction<void()>;

  explicit Completions(std::weak_ptr<NodeMessenger> node) : node_(std::move(node)) {}

  // After `close`, the work is destroyed without running.
  void post(Work work);
  // A callback for any thread that passes its argument to `handle` within a pass.
  template <class Handle>
  auto into_pass(Handle handle) {
    return [self = shared_from_this(), handle = std::move(handle)](auto result) mutable {
      self->post([handle = std::move(handle), result = std::move(result)]() mutable {
        handle(std::move(result));
      });
    };
  }

  [[nodiscard]] bool any() const { return any_.load(); }
  void run();
  void close();

 private:
  std::vector<Work> take();

  // Held while the node is woken, so that no store thread has the last reference to a stopped node.
  // The simulator runs the pass within that call.
  std::recursive_mutex mutex_;
  std::weak_ptr<NodeMessenger> node_;
  std::vector<Work> queue_;
  bool closed_ = false;
  std::atomic<bool> any_{false};
};

}  // namespace shardbus::runtime
