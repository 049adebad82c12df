// The link of a node: its data sockets and its data plane, in passes of one reactor.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "runtime/data/data_plane.hpp"
#include "transport/context.hpp"
#include "transport/dealers.hpp"
#include "transport/reactor.hpp"
#include "transport/router.hpp"

namespace shardbus::runtime {

struct LinkOptions {
  std::string front;  // endpoints to bind
  std::string peer;
  ThreadPlacement placement = ThreadPlacement::follow;
  bool unix_sockets = false;
  transport::Guard* guard = nullptr;  // must outlive the link
  LogSink log{};
  bool run_on_caller = true;
};

class Link final : public WirePort, private transport::DealerHandler, private transport::PassHooks {
 public:
  using Work = UniqueFunction<void(DataPlane&)>;

  static constexpr std::string_view kCauseFront = "front";
  // Errors: address_in_use, bad_address, exhausted; with kCauseFront if they concern that port.
  static Result<std::unique_ptr<Link>> open(transport::ZmqContext& context,
                                            const LinkOptions& options);

  [[nodiscard]] std::string front_endpoint() const { return front_.endpoint(); }
  [[nodiscard]] std::string peer_endpoint() const { return peer_.endpoint(); }

  // Puts the first data plane behind the lock and starts the poller.
  void install(std::unique_ptr<DataPlane> plane);
  // Replaces the data plane within one pass: `fresh` takes over, then `retire` ends the old one.
  using Retire = UniqueFunction<void(std::unique_ptr<DataPlane>)>;
  void replace(std::unique_ptr<DataPlane> fresh, Retire retire);
  // Ends the poller and closes the sockets, so that others see the node gone.
  void stop();

  // Within a pass.
  [[nodiscard]] DataPlane& plane() { return *plane_; }
  // Within a pass, after the keyring has changed: ends the connections of removed keys.
  void close_revoked();
  // Runs `work` within a pass right now; false: there is none, see Reactor::try_pass.
  template <class Call>
  bool try_run(Call work) {
    return reactor_.try_run([this, &work] { work(*plane_); });
  }
  // See Reactor.
  template <class Call>
  bool insist(Call work) {
    return reactor_.insist([this, &work] { work(*plane_); });
  }
  // Runs `work` within a pass: now if the lock is free or held by this thread, else soon.
  void run(Work work);
  // See Reactor.
  void post(UniqueFunction<void()> work, std::size_t bytes = 0) {
    reactor_.post(std::move(work), bytes);
  }
  [[nodiscard]] bool inbox_crowded() const { return reactor_.inbox_crowded(); }
  // See DataConfig.
  [[nodiscard]] const std::atomic<Time>& pulse() const { return pulse_; }
  void set_pulse(Time now) { pulse_ = now; }
  // From the control loop, in every round. Advances the pulse, and while an inline handler holds up
  // the pass, timestamps the input so that asks expire on time.
  void watch(Time now);
  // Runs `work` within a pass and waits for it. Not from within a pass.
  void run_and_wait(Work work);
  // See Reactor.
  void start_and_wait(transport::Waiting& waiting, UniqueFunction<void()> start) {
    reactor_.start_and_wait(waiting, std::move(start));
  }
  // See Reactor.
  bool leave_message(const Outgoing& message, milliseconds timeout, ReplyCallback& done) {
    // As a deadline, so that the time in the inbox counts.
    if (done) timeout += std::chrono::floor<milliseconds>(transport::now().time_since_epoch());
    return reactor_.leave_message(message, timeout, done);
  }
  // See Reactor.
  bool leave_if_room(const Outgoing& tell) {
    return reactor_.leave_if_room(tell, [&] { return plane_->has_room(tell); });
  }
  // From now on, a burst of slow messages from the inbox is spread over several passes, so that
  // deadlines are seen to in between. It costs a look at the clock for each message.
  void slice_inbox() { slices_inbox_ = true; }
  static constexpr std::size_t kInboxMax = transport::Inbox::kMax;
  [[nodiscard]] std::size_t inbox_depth() const { return reactor_.inbox_depth(); }
  [[nodiscard]] std::uint64_t net_catches() const { return reactor_.net_catches(); }
  // Why the I/O thread does not follow the poller; empty while it does.
  [[nodiscard]] std::string placement_trouble() const { return reactor_.follower().trouble(); }

  // --- WirePort, within a pass ---
  bool send_front(std::uint32_t connection, bool delimited, std::string_view frame) override;
  bool send_peer(std::uint32_t connection, std::string_view frame) override;
  bool send_link(NodeKey node, std::string_view frame) override;
  void open_link(const NodeInfo& node) override;
  void close_link(NodeKey node) override;
  void kick_front(std::uint32_t connection) override;
  [[nodiscard]] bool front_is_gone(std::uint32_t connection) const override;
  [[nodiscard]] bool front_is_behind(std::uint32_t connection) const override;
  [[nodiscard]] std::string front_key(std::uint32_t connection) const override;

 private:
  class FrontHandler;
  class PeerHandler;
  Link(transport::ZmqContext& context, const LinkOptions& options, transport::Router front,
       transport::Router peer);

  void begin_pass(Time now) override;
  bool take(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  bool full() override { return plane_->full(); }
  transport::ReadOutcome read(const transport::Ready& ready) override;
  void end_pass() override;
  bool input_left() override;
  Time next_deadline() override;
  void on_dealer_frame(std::uint64_t peer, std::string_view frame) override;
  void on_dealer_connected(std::uint64_t peer) override;
  void on_dealer_disconnected(std::uint64_t peer) override;
  void on_dealer_refused(std::uint64_t peer, const std::string& why) override;

  LogSink log_;
  std::atomic<Time> pulse_{};
  std::atomic<bool> slices_inbox_{false};
  std::atomic<Time> pass_began_{kNever};

  // All of it is touched within passes only, or by stop().
  transport::Router front_;
  transport::Router peer_;
  std::unique_ptr<DataPlane> plane_;
  transport::Reactor reactor_;
  transport::Dealers dealers_;  // after reactor_: it watches their descriptors
};

}  // namespace shardbus::runtime
