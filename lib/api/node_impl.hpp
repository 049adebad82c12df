// What a Node holds.
#pragma once

#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "api/inside.hpp"
#include "runtime/node/node_core.hpp"
#include "shardbus/node.hpp"

namespace shardbus {

class Node::Impl {
 public:
  explicit Impl(std::shared_ptr<runtime::NodeCore> node) : core(std::move(node)), messenger(core) {}
  ~Impl() {
    if (!core->stopped() && runtime::NodeCore::inside_callback()) die_inside_callback("a Node");
    core->stop();
    std::unique_lock lock(mutex);
    std::vector<std::thread> threads = std::move(leaves);
    lock.unlock();
    for (std::thread& thread : threads)
      thread.get_id() == std::this_thread::get_id() ? thread.detach() : thread.join();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  [[nodiscard]] bool inherited() const { return core->inherited(); }

  std::shared_ptr<runtime::NodeCore> core;
  std::shared_ptr<Messenger> messenger;
  std::mutex mutex;
  std::vector<std::thread> leaves;  // guarded by mutex
};

}  // namespace shardbus
