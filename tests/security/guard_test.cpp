// The guard fails closed, on a listener of this process.
#include "transport/guard.hpp"

#include <gtest/gtest.h>
#include <poll.h>

#include "transport/curve.hpp"
#include "transport/router.hpp"

namespace shardbus::transport::guard_test {
namespace {

constexpr std::size_t kFrameLimit = 4096;

struct Received final : RouterHandler {
  void on_frame(std::uint32_t connection, bool /*delimited*/, std::string_view frame) override {
    frames.emplace_back(connection, frame);
  }
  void on_bad_frame(std::uint32_t /*connection*/, std::size_t /*frames*/) override {}
  std::vector<std::pair<std::uint32_t, std::string>> frames;
};

// Throws after 20 s without one.
SocketEvent next_event(MonitoredSocket& sockets) {
  SocketEvent event;
  while (!sockets.read(event)) {
    pollfd item{descriptor_of(sockets.events()), POLLIN, 0};
    if (poll(&item, 1, 20'000) == 0) throw std::runtime_error("no handshake ended");
  }
  return event;
}

struct Listening {
  Listening() { context.keyring().enable({node, {node.public_key}, {client.public_key}}); }

  MonitoredSocket dial(const KeyPair& keys, const std::string& endpoint) {
    MonitoredSocket sockets = MonitoredSocket::open(outside, SocketKind::dealer, IoThread::data,
                                                    kFrameLimit, SocketEvent::kHandshakes)
                                  .value();
    set_curve_client(sockets.socket(), keys, node.public_key);
    try_connect(sockets.socket(), endpoint).check();
    return sockets;
  }
  std::unique_ptr<Guard> guard() {
    return Guard::open(context, 0, [](LogLevel, std::string_view, std::string_view) {}).value();
  }

  KeyPair node = new_key_pair().value();
  KeyPair client = new_key_pair().value();
  ZmqContext context;
  ZmqContext outside;
};

TEST(Guard, NobodyIsAdmittedWithoutTheHandler) {
  Listening at;
  Socket listener =
      open_socket(at.context, SocketKind::router, IoThread::data, kFrameLimit).value();
  set_curve_server(listener, at.node, "front");
  try_bind(listener, "tcp://127.0.0.1:0").check();
  MonitoredSocket peer = at.dial(at.client, listener.get(zmq::sockopt::last_endpoint));
  EXPECT_TRUE(next_event(peer).is_failed_handshake());
}

TEST(Guard, AHandshakeWaitsForTheHandlerAndItsKeyIsKnown) {
  Listening at;
  const std::unique_ptr<Guard> guard = at.guard();
  Router router =
      Router::bind(at.context, "tcp://127.0.0.1:0", kFrameLimit, "", guard.get()).value();
  MonitoredSocket peer = at.dial(at.client, router.endpoint());
  EXPECT_EQ(try_send(peer.socket(), "early"), Sent::full);
  guard->start();
  ASSERT_EQ(next_event(peer).kind, ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
  peer.socket().send(zmq::str_buffer("hello"));
  Received received;
  Ready everything;
  everything.all = true;
  while (router.drain(received, everything, 1) == 0) {
    pollfd item{router.descriptor(), POLLIN, 0};
    ASSERT_EQ(poll(&item, 1, 20'000), 1);
  }
  ASSERT_EQ(received.frames.size(), 1U);
  EXPECT_EQ(router.key_of(received.frames[0].first), at.client.public_key);
  EXPECT_TRUE(router.revoked().empty());
  at.context.keyring().replace({at.node, {at.node.public_key}});
  EXPECT_EQ(router.revoked(), std::vector{received.frames[0].first});
}

TEST(Guard, OnlyNodeKeysPassThePeerPort) {
  Listening at;
  const std::unique_ptr<Guard> guard = at.guard();
  const Router router =
      Router::bind(at.context, "tcp://127.0.0.1:0", kFrameLimit, "", guard.get(), Port::peer)
          .value();
  guard->start();
  MonitoredSocket client = at.dial(at.client, router.endpoint());
  EXPECT_EQ(next_event(client).kind, ZMQ_EVENT_HANDSHAKE_FAILED_AUTH);
  MonitoredSocket node = at.dial(at.node, router.endpoint());
  EXPECT_EQ(next_event(node).kind, ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
  EXPECT_EQ(guard->counters().auth_failures, 1U);
}

}  // namespace
}  // namespace shardbus::transport::guard_test
