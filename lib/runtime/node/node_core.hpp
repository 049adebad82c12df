// One node: context, sockets, threads and planes put together, and its life from start to stop.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "observe/log.hpp"
#include "runtime/driver/graceful_stop.hpp"
#include "runtime/durable/release_store.hpp"
#include "runtime/node/blocking_pool.hpp"
#include "runtime/node/control_loop.hpp"
#include "runtime/node/handler_threads.hpp"
#include "runtime/node/link.hpp"
#include "runtime/node/memory_watch.hpp"
#include "runtime/node/node_access.hpp"
#include "runtime/node/node_ports.hpp"
#include "runtime/node/readiness.hpp"
#include "shardbus/entity.hpp"
#include "shardbus/options.hpp"
#include "transport/context.hpp"
#include "transport/fork_guard.hpp"

namespace shardbus::runtime {

// Also the Messenger of everything that runs on the node. Make it with `start`.
class NodeCore final : public NodeMessenger, public std::enable_shared_from_this<NodeCore> {
 public:
  // Errors: as Node::start.
  static Result<std::shared_ptr<NodeCore>> start(NodeOptions options, PlainPorts ports = {});
  explicit NodeCore(NodeOptions options, PlainPorts ports = {});
  ~NodeCore() override;

  Status host(EntityType type, bool may_repeat = false);
  Status tell(const Outgoing& message) override;
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override;
  Status answer(const ReplyAddress& to, const ReplyView& reply) override;
  Status keep_tell(const Outgoing& message) override;
  Status answer_by_right(const ReplyAddress& to, const ReplyView& reply) override;
  void run_in_pass(UniqueFunction<void()> work) override {
    if (!stopped()) link_->post(std::move(work));
  }
  Status prepare_blocking() override { return blocking_.prepare(); }
  void run_blocking(UniqueFunction<void()> work) override { blocking_.post(std::move(work)); }
  void run_store_call(UniqueFunction<void()> work) override { store_calls_.post(std::move(work)); }
  [[nodiscard]] bool may_block() const override { return !transport::Reactor::inside_pass(); }
  [[nodiscard]] Status validate(const Outgoing& message) const override;
  [[nodiscard]] std::chrono::system_clock::time_point app_time() const override;

  // For TestCluster::deploy, which replaces a testing node by one with the same addresses and
  // stores. The options must be taken while it runs, and the successor started once it has stopped.
  [[nodiscard]] Status check_host(const EntityType& type);
  [[nodiscard]] std::vector<EntityType> hosted();
  [[nodiscard]] NodeOptions options_of_successor() const;
  [[nodiscard]] Result<std::shared_ptr<NodeCore>> start_successor(NodeOptions options) const;

  Status flush(milliseconds timeout);
  Status reload_access();
  Status wait_ready(milliseconds timeout, std::uint32_t members) const;
  [[nodiscard]] const NodeInfo& info() const { return info_; }
  [[nodiscard]] const PlainPorts& ports() const { return ports_.bound(); }
  Status leave(milliseconds deadline);
  // The thread keeps this node alive, and ends after `done`.
  std::thread leave_async(milliseconds deadline, UniqueFunction<void(Status)> done);
  // Throws std::logic_error within a callback or handler.
  void stop();
  [[nodiscard]] bool stopped() const { return stopped_.load(); }
  [[nodiscard]] bool inherited() const { return fork_.inherited(); }
  // True within a callback or handler: `stop` would wait for it.
  [[nodiscard]] static bool inside_callback() {
    return transport::Reactor::inside_pass() || HandlerThreads::inside() || BlockingPool::inside();
  }

 private:
  using Answering = void (DataPlane::*)(const ReplyAddress& to, const ReplyView& reply);
  Status answer_with(Answering how, const ReplyAddress& to, const ReplyView& reply);
  Status try_host(EntityType type, bool may_repeat);
  Status leave_by(Time deadline);
  // Returns the outcome of the leave that stopped the node, or `stopped` if none did.
  Status halt(const GracefulStop* leave = nullptr);
  [[nodiscard]] bool refuses_calls() const;
  [[nodiscard]] LogSink log_sink();
  Status open();
  Status open_stores();
  void close_stores();
  Status bind(std::string& front, std::string& peer, std::string& gossip,
              std::optional<transport::GossipSockets>& sockets);
  [[nodiscard]] NodeTraits traits() const;
  std::unique_ptr<DataPlane> make_plane(const NodeInfo& self);
  void renew(const NodeInfo& self);

  NodeOptions options_;
  TestMode test_;
  NodeInfo info_;
  observe::Log log_;
  // The planes only borrow them, so that `stop` closes them although references keep the node
  // alive.
  std::shared_ptr<Store> store_;
  std::shared_ptr<RememberStore> remembered_;
  ReleaseStore::Histories stored_releases_;  // when the node started or last rejoined
  Readiness readiness_;
  transport::ZmqContext context_;
  NodeAccess access_{options_, context_, log_};
  NodePorts ports_;
  MemoryWatch memory_{options_.limits.max_memory_bytes, log_};
  std::unique_ptr<Link> link_;
  std::unique_ptr<ControlLoop> control_;
  std::unique_ptr<HandlerThreads> pool_;
  BlockingPool blocking_{options_.blocking_threads};
  BlockingPool store_calls_{1};
  std::mutex hosted_mutex_;
  std::vector<EntityType> hosted_;  // guarded by hosted_mutex_; for a new incarnation
  GracefulStop graceful_;           // used within passes, and shared by leaves that overlap
  std::optional<StopNeeds> needs_;  // likewise; as last given to the control loop
  std::mutex halting_;
  Status halted_{Errc::stopped, "the node was stopped before its leave had ended"};  // by halting_
  std::atomic<bool> stopped_{false};
  transport::ForkGuard fork_{stopped_};
  std::atomic<Senders> senders_{Senders::all};
};

}  // namespace shardbus::runtime
