#include "runtime/node/link.hpp"

#include <algorithm>
#include <utility>

#include "transport/now.hpp"
#include "wire/codec.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kReadBudget = 256;
constexpr std::size_t kFrameLimit = wire::kFrameBytesMax;

std::string identity_refusal() {
  std::string frame;
  wire::encode(frame, wire::Reply{{},
                                  static_cast<std::uint16_t>(Errc::identity_set),
                                  "leave the socket's identity unset",
                                  {}});
  return frame;
}

}  // namespace

class Link::FrontHandler final : public transport::RouterHandler {
 public:
  explicit FrontHandler(Link& link) : link_(link) {}
  void on_frame(std::uint32_t connection, bool delimited, std::string_view frame) override {
    link_.plane_->look(transport::now(), link_.front_.arrived());
    link_.plane_->front().on_frame(connection, delimited, frame);
  }
  void on_bad_frame(std::uint32_t connection, std::size_t frames) override {
    link_.plane_->front().on_bad_frame(connection, frames);
  }
  void on_new_connection(std::uint32_t connection) override {
    link_.plane_->front().on_new_connection(connection);
  }

 private:
  Link& link_;
};

class Link::PeerHandler final : public transport::RouterHandler {
 public:
  explicit PeerHandler(Link& link) : link_(link) {}
  void on_frame(std::uint32_t connection, bool delimited, std::string_view frame) override {
    link_.plane_->look(transport::now(), link_.peer_.arrived());
    if (!delimited) link_.plane_->peers().on_frame(connection, frame);
  }
  void on_bad_frame(std::uint32_t connection, std::size_t frames) override {
    (void)frames;
    link_.peer_.kick(connection);  // nodes never send such; whoever does is none
  }

 private:
  Link& link_;
};

Result<std::unique_ptr<Link>> Link::open(transport::ZmqContext& context,
                                         const LinkOptions& options) {
  auto front = transport::Router::bind(context, options.front, kFrameLimit, identity_refusal(),
                                       options.guard, transport::Port::front);
  if (!front) return front.error().with_cause(kCauseFront);
  auto peer = transport::Router::bind(context, options.peer, wire::kPeerFrameBytesMax,
                                      identity_refusal(), options.guard, transport::Port::peer);
  if (!peer) return peer.error();
  if (options.unix_sockets) {
    front->open_unix_socket();
    peer->open_unix_socket();
  }
  return std::unique_ptr<Link>(new Link(context, options, std::move(*front), std::move(*peer)));
}

Link::Link(transport::ZmqContext& context, const LinkOptions& options, transport::Router front,
           transport::Router peer)
    : log_(options.log),
      front_(std::move(front)),
      peer_(std::move(peer)),
      reactor_(*this, "sb-link",
               options.placement == ThreadPlacement::follow ? context.data_thread() : 0),
      dealers_(context, reactor_, wire::kPeerFrameBytesMax) {
  reactor_.watch(front_.descriptor());
  reactor_.watch(peer_.descriptor());
  if (options.run_on_caller) return;
  reactor_.keep_callers_out();
  slice_inbox();
}

void Link::install(std::unique_ptr<DataPlane> plane) {
  plane_ = std::move(plane);
  reactor_.start();
}

void Link::replace(std::unique_ptr<DataPlane> fresh, Retire retire) {
  reactor_.run_and_wait([&] {
    // What callbacks of the old plane ask anew goes to the fresh one already.
    std::unique_ptr<DataPlane> old = std::exchange(plane_, std::move(fresh));
    plane_->begin(transport::now());
    retire(std::move(old));
  });
}

void Link::stop() {
  reactor_.stop();
  reactor_.run_exclusively([this] {
    if (plane_ != nullptr) plane_->end_entities();
    dealers_.close_all();
    front_.close();
    peer_.close();
  });
}

void Link::run(Work work) {
  reactor_.run([this, work = std::move(work)]() mutable { work(*plane_); });
}

void Link::run_and_wait(Work work) {
  reactor_.run_and_wait([this, &work] { work(*plane_); });
}

void Link::close_revoked() {
  for (const std::uint32_t connection : front_.revoked()) plane_->front().on_revoked(connection);
  for (const std::uint32_t connection : peer_.revoked()) peer_.kick(connection);
  dealers_.close_revoked(*this);
}

void Link::watch(Time now) {
  constexpr Duration kStuck = milliseconds(50);
  pulse_ = now;
  if (pass_began_.load(std::memory_order_relaxed) > now - kStuck) return;
  // Only the calling thread replaces the plane.
  if (Storage* const storage = plane_->parts().storage.get()) storage->keep_leases(now);
  front_.read_ahead(now);
  peer_.read_ahead(now);
  reactor_.wake();
}

void Link::begin_pass(Time now) {
  pass_began_.store(now, std::memory_order_relaxed);
  plane_->begin(now);
  dealers_.tick(now);
}

bool Link::take(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  if (slices_inbox_.load(std::memory_order_relaxed)) plane_->look(transport::now());
  if (!done) return plane_->take_tell(message);
  plane_->ask_until(message, Time{timeout}, std::move(done));
  return true;
}

transport::ReadOutcome Link::read(const transport::Ready& ready) {
  if (plane_->held()) return {.held = true};
  FrontHandler front(*this);
  PeerHandler peer(*this);
  const std::size_t from_peers = peer_.drain(peer, ready, kReadBudget);
  const std::size_t from_front = front_.drain(front, ready, kReadBudget);
  plane_->parts().sessions.set_backlog(from_front == kReadBudget);
  const transport::ReadOutcome from_dealers = dealers_.drain(*this, ready, kReadBudget);
  return {from_dealers.any || from_peers + from_front > 0,
          from_dealers.more || from_peers == kReadBudget || from_front == kReadBudget};
}

void Link::end_pass() {
  plane_->look(transport::now());
  plane_->end();
  pass_began_.store(kNever, std::memory_order_relaxed);
}

bool Link::input_left() {
  if (plane_->held()) return false;
  const bool front = front_.input_left();  // each is asked: the answer re-arms its descriptor
  const bool peer = peer_.input_left();
  return dealers_.input_left() || front || peer;
}

Time Link::next_deadline() {
  return std::min(plane_->next_deadline(), dealers_.next_deadline());
}

// --- sockets ---

bool Link::send_front(std::uint32_t connection, bool delimited, std::string_view frame) {
  return front_.send(connection, delimited, frame);
}

bool Link::send_peer(std::uint32_t connection, std::string_view frame) {
  return peer_.send(connection, false, frame);
}

bool Link::send_link(NodeKey node, std::string_view frame) {
  return dealers_.send(node.value, frame);
}

void Link::open_link(const NodeInfo& node) {
  (void)dealers_.open(node.key.value, node.peer);
}
void Link::close_link(NodeKey node) {
  dealers_.close(node.value);
}
void Link::kick_front(std::uint32_t connection) {
  front_.kick(connection);
}
bool Link::front_is_behind(std::uint32_t connection) const {
  return front_.is_behind(connection);
}

bool Link::front_is_gone(std::uint32_t connection) const {
  return front_.is_gone(connection);
}
std::string Link::front_key(std::uint32_t connection) const {
  return front_.key_of(connection);
}

void Link::on_dealer_frame(std::uint64_t peer, std::string_view frame) {
  plane_->links().on_frame(NodeKey{peer}, frame);
}
void Link::on_dealer_connected(std::uint64_t peer) {
  plane_->links().on_connected(NodeKey{peer});
}
void Link::on_dealer_disconnected(std::uint64_t peer) {
  plane_->links().on_disconnected(NodeKey{peer});
}
void Link::on_dealer_refused(std::uint64_t peer, const std::string& why) {
  const NodeInfo* const node = plane_->links().info(NodeKey{peer});
  if (node == nullptr || !log_) return;
  log_(LogLevel::error, "link.not_authorised",
       node->name + ": " + why + " (each node must list the other's key under `nodes`)");
}

}  // namespace shardbus::runtime
