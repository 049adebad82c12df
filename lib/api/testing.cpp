#include "shardbus/testing.hpp"

#include <future>
#include <thread>

#include "api/admin_client.hpp"
#include "api/describe/type_description.hpp"
#include "api/node_impl.hpp"
#include "api/switching_messenger.hpp"
#include "wire/limits.hpp"
#include "wire/writer.hpp"

namespace shardbus {

namespace {

constexpr milliseconds kLongestControl{wire::kTimeLeftMsMax};

Node start_for_testing(TestClusterOptions options) {
  if (options.timeout.count() < 1 || options.timeout > kLongestControl) {
    throw ResultError(
        {Errc::invalid_argument,
         "timeout is " + std::to_string(options.timeout.count()) + " ms; allowed: 1 ms to a day"});
  }
  NodeOptions& node = options.node;
  node.listen = "tcp://127.0.0.1:0";
  node.testing = {true, options.recover};
  node.run_on_caller = false;  // the test's thread must stay free to report a stuck handler
  node.store.lease_time = std::chrono::minutes(10);  // which outlasts a stop in a debugger
  return Node::start(std::move(node)).value();
}

// ZeroMQ closes the sockets of the stopped node on its own thread, and says nothing when it has.
std::shared_ptr<runtime::NodeCore> start_successor_of(const runtime::NodeCore& stopped,
                                                      const NodeOptions& options,
                                                      milliseconds timeout) {
  const auto until = std::chrono::steady_clock::now() + timeout;
  for (;; std::this_thread::sleep_for(milliseconds(1))) {
    const auto successor = stopped.start_successor(options);
    if (successor || successor.error().code() != Errc::address_in_use ||
        std::chrono::steady_clock::now() >= until)
      return successor.value();
  }
}

std::future<Result<std::string>> send_control(Messenger& node, std::string_view method,
                                              std::string_view payload, milliseconds timeout) {
  std::promise<Result<std::string>> promise;
  auto answered = promise.get_future();
  node.ask({"$node", {}, method, payload}, std::min(timeout, kLongestControl),
           [promise = std::move(promise)](const ReplyView& reply) mutable {
             if (reply.ok()) return promise.set_value(std::string(reply.payload));
             promise.set_value(reply.status());
           });
  return answered;
}

}  // namespace

TestCluster::TestCluster(TestClusterOptions options)
    : timeout_(options.timeout), node_(start_for_testing(std::move(options))) {
  node_.impl_->messenger = std::make_shared<detail::SwitchingMessenger>(node_.impl_->core);
}

void TestCluster::start_at(std::chrono::system_clock::time_point time) {
  const std::int64_t ms = std::chrono::floor<milliseconds>(time.time_since_epoch()).count();
  if (ms < 0) {
    throw ResultError({Errc::invalid_argument, "the start time is " + std::to_string(-ms) +
                                                   " ms before 1970; choose a later one"});
  }
  std::string request;
  wire::Writer out(request);
  out.map(1);
  out.str("ms");
  out.uint(static_cast<std::uint64_t>(ms));
  control("test_start_at", request);
}

Status TestCluster::deploy(std::vector<EntityType> types) {
  Node::Impl& node = *node_.impl_;
  (void)node.core->wait_ready(timeout_, 1);  // so that its releases are stored as the earlier ones
  for (EntityType& type : types) {
    if (std::ranges::count(types, type.name, &EntityType::name) > 1)
      return {Errc::invalid_argument, "type " + type.name + " is listed twice; deploy one release"};
    type = detail::with_description(std::move(type));
    if (Status refusal = node.core->check_host(type); !refusal) return refusal;
  }
  for (EntityType& other : node.core->hosted()) {
    if (std::ranges::count(types, other.name, &EntityType::name) == 0)
      types.push_back(std::move(other));
  }
  const NodeOptions successor = node.core->options_of_successor();
  const Status left = node.core->leave(timeout_);
  node.core = start_successor_of(*node.core, successor, timeout_);
  static_cast<detail::SwitchingMessenger&>(*node.messenger).switch_to(node.core);
  for (EntityType& type : types) node.core->host(std::move(type)).check();
  left.check();
  return {};
}

void TestCluster::advance(milliseconds duration) {
  if (duration.count() < 0) {
    throw ResultError({Errc::invalid_argument, "cannot advance by " +
                                                   std::to_string(duration.count()) +
                                                   " ms; the clock only goes forwards"});
  }
  std::string request;
  wire::Writer out(request);
  out.map(2);
  out.str("ms");
  out.uint(static_cast<std::uint64_t>(duration.count()));
  out.str("timeout_ms");
  out.uint(static_cast<std::uint64_t>(timeout_.count()));
  control("test_advance", request);
}

void TestCluster::crash() {
  control("test_crash");
}

std::chrono::system_clock::time_point TestCluster::now() const {
  const detail::AdminReply reply(unpack<msgpack::object>(control("test_now")));
  return std::chrono::system_clock::time_point(milliseconds(reply.number()));
}

std::vector<UndeliveredMessage> TestCluster::dead_letters() const {
  std::vector<UndeliveredMessage> letters;
  for (std::uint64_t after = 0;;) {
    const std::string bytes = control("test_dead_letter", std::string(pack(after)));
    const detail::AdminReply reply(unpack<msgpack::object>(bytes));
    if (reply.nil()) return letters;
    after = reply.items().at(0).number();
    letters.push_back(reply.items().at(1).as<UndeliveredMessage>());
  }
}

// A node cannot report a handler that blocks its own thread, so a second ask looks for that.
std::string TestCluster::control(std::string_view method, std::string_view payload) const {
  constexpr int kInstants = 30;
  const milliseconds patience = std::max(timeout_, milliseconds(2000));
  auto reply = send_control(*node_.messenger(), method, payload, kInstants * timeout_);
  while (reply.wait_for(timeout_ / 10) != std::future_status::ready) {
    if (send_control(*node_.messenger(), "test_now", {}, patience).wait_for(patience) ==
        std::future_status::ready)
      continue;
    throw ResultError({Errc::timeout,
                       "a handler has not ended, and blocks the node's thread; to let handlers "
                       "block, set TestClusterOptions::node.workers"});
  }
  return reply.get().value();
}

}  // namespace shardbus
