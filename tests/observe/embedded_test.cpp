// Tracing, traffic and the HTTP endpoint, through the public API.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <condition_variable>
#include <future>
#include <mutex>
#include <set>
#include <shardbus/gateway.hpp>
#include <shardbus/http.hpp>
#include <shardbus/shardbus.hpp>

namespace shardbus {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr milliseconds kPatience{30'000};
const std::string kTraceId = "0af7651916cd43dd8448eb211c80319c";
const std::string kParent = "00-" + kTraceId + "-b7ad6b7169203331-01";

template <std::size_t N>
std::string hex(const std::array<std::uint8_t, N>& bytes) {
  std::string text;
  for (const std::uint8_t byte : bytes) {
    text += "0123456789abcdef"[byte >> 4];
    text += "0123456789abcdef"[byte & 15];
  }
  return text;
}

class Spans {
 public:
  SpanSink sink() {
    return [this](TraceSpan span) {
      const std::lock_guard lock(mutex_);
      std::vector<TraceSpan>& list = span.is_commit ? commits_ : all_;
      list.push_back(std::move(span));
      changed_.notify_all();
    };
  }
  // The first span of this entity.
  TraceSpan of(const std::string& id) {
    std::unique_lock lock(mutex_);
    const auto find = [&] { return std::ranges::find(all_, id, &TraceSpan::id); };
    if (!changed_.wait_for(lock, kPatience, [&] { return find() != all_.end(); }))
      throw std::runtime_error("no span of " + id);
    return *find();
  }
  std::vector<TraceSpan> commits() {
    const std::lock_guard lock(mutex_);
    return commits_;
  }
  std::size_t size() {
    const std::lock_guard lock(mutex_);
    return all_.size();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<TraceSpan> all_;
  std::vector<TraceSpan> commits_;
};

// Each call visits the entities of `path` in turn; the last one answers with its traceparent.
struct Await {
  std::vector<std::string> path;
  MSGPACK_DEFINE_MAP(path)
};
struct Block : Await {};
struct Pass : Await {};
struct Throw {
  MSGPACK_DEFINE_MAP()
};
struct Add {
  MSGPACK_DEFINE_MAP()
};

struct Hop {
  template <class M>
  static M rest(M message) {
    message.path.erase(message.path.begin());
    return message;
  }
  static EntityRef next(const Await& message, const Context& ctx) {
    return ctx.entity(std::string(ctx.type()), message.path.front());
  }
  Task<std::string> handle(const Await& message, Context& ctx) {
    co_await ctx.sleep(milliseconds(2));
    if (message.path.empty()) co_return ctx.traceparent() + ctx.tracestate();
    const Await more = rest(message);
    const auto reply = co_await next(message, ctx).ask_async<std::string>("await", more);
    co_return reply.value();
  }
  std::string handle(const Block& message, Context& ctx) {
    if (message.path.empty()) return ctx.traceparent();
    return next(message, ctx).ask<std::string>("block", rest(message)).value();
  }
  void handle(const Pass& message, Context& ctx) {
    if (!message.path.empty()) next(message, ctx).tell("pass", rest(message)).check();
  }
  void handle(const Throw&) { throw std::runtime_error("out of stock"); }
  int handle(const Add&) { return ++count; }
  [[nodiscard]] int save() const { return count; }
  void load(int saved) { count = saved; }
  int count = 0;
};

Node start_hops(NodeOptions options, TypeOptions type = {.shard_count = 8}) {
  options.listen = "127.0.0.1:0";
  options.log = [](LogLevel, std::string_view, std::string_view) {};
  Node node = Node::start(std::move(options)).value();
  node.host<Hop>("hop", std::move(type), on<Await>("await"), on<Block>("block"), on<Pass>("pass"),
                 on<Throw>("throw"), on<Add>("add"))
      .check();
  node.wait_ready(kPatience).check();
  return node;
}

void expect_chain(Spans& spans, const std::vector<std::string>& ids) {
  std::string parent = "b7ad6b7169203331";
  for (const std::string& id : ids) {
    const TraceSpan span = spans.of(id);
    EXPECT_EQ(hex(span.trace_id), kTraceId) << id;
    EXPECT_EQ(hex(span.parent_id), parent) << id;
    parent = hex(span.span_id);
  }
}

struct Hosting {
  std::uint32_t workers;
  Persistence persistence;
};

struct Tracing : testing::TestWithParam<Hosting> {
  Spans spans;
  Node node = start_hops(
      {.workers = GetParam().workers, .store = {.url = "memory"}, .tracing = {spans.sink()}},
      {.shard_count = 8, .persistence = GetParam().persistence});
  EntityRef traced = node.entity("hop", "a").with_trace(kParent, "k=v");
};

TEST_P(Tracing, FollowsNestedAsks) {
  const std::string last = traced.ask<std::string>("await", Await{{"b", "c"}}).value();
  expect_chain(spans, {"a", "b", "c"});
  const TraceSpan span = spans.of("c");
  EXPECT_EQ(last, "00-" + kTraceId + "-" + hex(span.span_id) + "-01k=v");
  EXPECT_EQ(span.type + " " + span.method + " " + span.node, "hop await " + node.name());
  EXPECT_EQ(span.shard, node.entity("hop", "c").shard_id().value());
  EXPECT_TRUE(span.is_ask);
  EXPECT_GE(span.duration - span.wait, milliseconds(2));
}

TEST_P(Tracing, FollowsTellsAndLeavesOtherMessagesOut) {
  traced.tell("pass", Pass{{{"b", "c"}}}).check();
  expect_chain(spans, {"a", "b", "c"});
  EXPECT_FALSE(spans.of("c").is_ask);
  EXPECT_EQ(node.entity("hop", "a").ask<std::string>("await", Await{{"b"}}).value(), "");
  EXPECT_EQ(spans.size(), 3U);
}

TEST_P(Tracing, ACommitIsAChildOfItsMessage) {
  node.entity("hop", "untraced").ask<int>("add", Add{}).value();
  traced.ask<int>("add", Add{}).value();
  const TraceSpan message = spans.of("a");
  ASSERT_EQ(spans.commits().size(), GetParam().persistence == Persistence::none ? 0U : 1U);
  for (const TraceSpan& commit : spans.commits()) {
    EXPECT_EQ(hex(commit.trace_id), kTraceId);
    EXPECT_EQ(commit.parent_id, message.span_id);
    EXPECT_NE(commit.span_id, message.span_id);
    EXPECT_EQ(commit.id + commit.method + commit.error, "a$commit");
    EXPECT_LT(commit.wait, commit.duration);
  }
}

TEST_P(Tracing, RecordsWhatAHandlerThrew) {
  EXPECT_EQ(traced.ask<void>("throw", Throw{}).error().code(), Errc::handler_failed);
  EXPECT_THAT(spans.of("a").error, HasSubstr("out of stock"));
  EXPECT_FALSE(node.entity("hop", "b").with_trace(kParent).ask<void>("absent"));
  EXPECT_THAT(spans.of("b").error, StartsWith("no_such_method"));
}

TEST_P(Tracing, PassesAnUnsampledContextOnWithoutSpans) {
  const std::string unsampled = kParent.substr(0, 53) + "00";
  const EntityRef entity = node.entity("hop", "a").with_trace(unsampled);
  EXPECT_EQ(entity.ask<std::string>("await", Await{{"b"}}).value(), unsampled);
  EXPECT_EQ(entity.with_trace("garbage").ask<std::string>("await", Await{}).value(), unsampled);
  EXPECT_EQ(spans.size(), 0U);
}

TEST_P(Tracing, KeepsAnOperationIdInAnyOrderWithRetries) {
  const EntityRef plain = node.entity("hop", "a");
  EXPECT_EQ(
      plain.with_operation("x").with_trace(kParent).with_retry().ask<int>("add", Add{}).value(), 1);
  EXPECT_EQ(
      plain.with_retry().with_operation("x").with_trace(kParent).ask<int>("add", Add{}).value(), 1);
  EXPECT_EQ(
      plain.with_trace(kParent).with_retry().with_operation("x").ask<int>("add", Add{}).value(), 1);
  expect_chain(spans, {"a"});
}

TEST_P(Tracing, FollowsBlockingAsksWhereTheyAreAllowed) {
  const auto reply = traced.ask<std::string>("block", Block{{{"b"}}});
  if (GetParam().workers == 0) {
    EXPECT_THAT(spans.of("a").error, HasSubstr("would_deadlock"));
    return;
  }
  EXPECT_THAT(reply.value(), HasSubstr(hex(spans.of("b").span_id)));
  expect_chain(spans, {"a", "b"});
}

struct LatencyRow {
  std::uint64_t samples = 0;
  std::uint64_t p50_us = 0;
  MSGPACK_DEFINE_MAP(samples, p50_us)
};

TEST_P(Tracing, TimesAsksUntilTheirReply) {
  node.entity("hop", "a").tell("add", Add{}).check();
  for (int i = 0; i < 3; ++i) node.entity("hop", "a").ask<std::string>("await", Await{}).value();
  const auto rows = node.entity("$node", "").ask<std::vector<LatencyRow>>("latency").value();
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0].samples, 3U);
  EXPECT_GE(rows[0].p50_us, 1900U);
}

INSTANTIATE_TEST_SUITE_P(Hosts, Tracing,
                         testing::Values(Hosting{0, Persistence::none},
                                         Hosting{2, Persistence::none},
                                         Hosting{0, Persistence::state},
                                         Hosting{2, Persistence::state}));

TEST(EnsureHosted, SucceedsOnEveryThreadUnlessTheOptionsDiffer) {
  Node node = start_hops({});
  const auto ensure = [&] { return node.ensure_hosted<Hop>("again", on<Add>("add")); };
  std::array<std::future<Status>, 4> calls;
  for (auto& call : calls) call = std::async(std::launch::async, ensure);
  for (auto& call : calls) call.get().check();
  EXPECT_EQ(node.entity("again", "a").ask<int>("add", Add{}).value(), 1);
  for (const TypeOptions& other :
       {TypeOptions{.shard_count = 3}, TypeOptions{.role = "x"}, TypeOptions{.remember = true}})
    EXPECT_EQ(node.ensure_hosted<Hop>("again", other, on<Add>("add")).code(),
              Errc::config_mismatch);
  ensure().check();
  EXPECT_EQ(node.entity("again", "a").ask<int>("add", Add{}).value(), 2);
}

TEST(Sampling, StartsTracesAtTheGivenRatio) {
  for (const double ratio : {0.1, 1.0}) {
    Spans spans;
    const Node node = start_hops({.tracing = {spans.sink(), ratio}});
    for (int i = 0; i < 2000; ++i) node.entity("hop", "a").ask<int>("add", Add{}).value();
    EXPECT_NEAR(static_cast<double>(spans.size()), 2000 * ratio, ratio < 1 ? 80 : 1);
    EXPECT_EQ(hex(spans.of("a").parent_id), std::string(16, '0'));
  }
  EXPECT_THAT(Node::start({.tracing = {{}, 1.5}}).error().text(), HasSubstr("sample_ratio"));
}

TEST(Sampling, ASinkThatThrowsCostsOnlyItsSpan) {
  const Node node = start_hops({.tracing = {[](const TraceSpan&) { throw 1; }, 1}});
  for (int i = 1; i <= 2; ++i) EXPECT_EQ(node.entity("hop", "a").ask<int>("add", Add{}).value(), i);
}

std::string round_trip(const std::string& url, const std::string& request) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1))));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  std::string response;
  std::array<char, 4096> buffer{};
  if (::connect(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
      ::write(socket, request.data(), request.size()) > 0) {
    for (ssize_t size = 0; (size = ::read(socket, buffer.data(), buffer.size())) > 0;)
      response.append(buffer.data(), static_cast<std::size_t>(size));
  }
  ::close(socket);
  return response;
}

std::string get(const HttpEndpoint& endpoint, const std::string& path) {
  return round_trip(endpoint.url(), "GET " + path + " HTTP/1.1\r\n\r\n");
}

struct Gate {
  void handle(const Add&) {
    entered.set_value();
    opened.get_future().wait();
  }
  static inline std::promise<void> entered, opened;
};

TEST(Endpoint, AnswersWhileAHandlerBlocksTheNodeAndAfterItsEnd) {
  std::optional<Node> node = start_hops({});
  node->host<Gate>("gate", {.shard_count = 1}, on<Add>("add")).check();
  const HttpEndpoint endpoint = HttpEndpoint::start(*node, {.listen = "127.0.0.1:0"}).value();
  EXPECT_EQ(HttpEndpoint::start(*node, {.listen = endpoint.url().substr(7)}).error().code(),
            Errc::address_in_use);
  EXPECT_EQ(HttpEndpoint::start(*node, {.listen = "7480"}).error().code(), Errc::bad_address);
  EXPECT_THAT(get(endpoint, "/metrics"), HasSubstr("shardbus_type_shards{"));
  auto call =
      std::async([&] { return node->entity("gate", "").ask<void>("add", Add{}, kPatience); });
  Gate::entered.get_future().wait();
  EXPECT_THAT(get(endpoint, "/healthz"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(get(endpoint, "/readyz"), HasSubstr("inline handler"));
  Gate::opened.set_value();
  EXPECT_TRUE(call.get());
  EXPECT_THAT(get(endpoint, "/readyz"), StartsWith("HTTP/1.1 200"));
  node.reset();
  for (const char* path : {"/healthz", "/readyz", "/metrics", "/api/traffic"})
    EXPECT_THAT(get(endpoint, path), StartsWith("HTTP/1.1 503")) << path;
}

TEST(EmbeddedGateway, EndsAWaitingCallAndMayOutliveItsNode) {
  static std::promise<void> held_entered, held_released;
  struct Held {
    void handle(const Add&) {
      held_entered.set_value();
      held_released.get_future().wait();
    }
  };
  const auto post = [](const std::string& url, const std::string& type) {
    return round_trip(url, "POST /v1/" + type + "/a/add HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}");
  };
  NodeOptions pooled;
  pooled.workers = 1;
  std::optional<Node> node = start_hops(pooled);
  node->host<Held>("held", {.shard_count = 1}, on<Add>("add")).check();
  EXPECT_EQ(Gateway::check({.listen = "0.0.0.0:0"}).code(), Errc::invalid_argument);
  const GatewayOptions options{.listen = "127.0.0.1:0", .call_timeout = kPatience};
  std::optional<Gateway> gateway = Gateway::start(*node, options).value();
  auto call = std::async(std::launch::async, post, gateway->url(), "held");
  held_entered.get_future().wait();
  gateway = Gateway::start(*node, options).value();
  EXPECT_THAT(call.get(), HasSubstr(R"("code":"unknown_outcome")"));
  held_released.set_value();
  EXPECT_THAT(post(gateway->url(), "hop"), HasSubstr(" 200 OK"));
  node.reset();
  EXPECT_THAT(post(gateway->url(), "hop"), HasSubstr(R"("code":"stopped")"));
  EXPECT_EQ(gateway->stats().responses, (std::map<int, std::uint64_t>{{200, 1}, {503, 1}}));
}

TEST(EmbeddedGateway, ClosesAloneOrWithItsNode) {
  static std::promise<void> slow_entered, slow_released;
  struct Slow {
    void handle(const Add&) {
      slow_entered.set_value();
      slow_released.get_future().wait();
    }
  };
  NodeOptions pooled;
  pooled.workers = 1;
  Node node = start_hops(pooled);
  node.host<Slow>("slow", {.shard_count = 1}, on<Add>("add")).check();
  const GatewayOptions options{.listen = "127.0.0.1:0", .call_timeout = kPatience};
  Gateway gateway = Gateway::start(node, options).value();
  auto call = std::async(std::launch::async, [&] {
    return round_trip(gateway.url(), "POST /v1/slow/a/add HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}");
  });
  slow_entered.get_future().wait();
  EXPECT_THAT(gateway.close({}).message(), HasSubstr("timeout: the gateway cut 1 of"));
  EXPECT_THAT(call.get(), HasSubstr(R"("code":"unknown_outcome")"));
  slow_released.set_value();
  EXPECT_TRUE(node.entity("hop", "a").ask<int>("add", Add{}));
  gateway = Gateway::start(node, options).value();
  EXPECT_TRUE(gateway.leave(node, milliseconds::max()));
  EXPECT_TRUE(gateway.close(kPatience));
  EXPECT_EQ(node.entity("hop", "a").tell("add", Add{}).code(), Errc::stopped);
}

TEST(Traffic, ANodeSeesItsOwnHotKey) {
  const Node node = start_hops({});
  EXPECT_TRUE(node.control().traffic().value().keys.empty());
  for (int i = 0; i < 100; ++i)
    node.entity("hop", i % 4 == 0 ? "b" : "a").ask<int>("add", Add{}).value();
  const ClusterTraffic traffic = node.control().traffic({.keys = 1}).value();
  ASSERT_EQ(traffic.keys.size(), 1U);
  EXPECT_EQ(traffic.keys[0].id + " " + traffic.keys[0].method, "a add");
  EXPECT_NEAR(traffic.keys[0].share, 0.75, 1e-9);
  EXPECT_NEAR(traffic.mean_shard_rate * 8, traffic.rate, 1e-6);
  EXPECT_EQ(node.control().traffic({.keys = 101}).error().code(), Errc::invalid_argument);
}

}  // namespace
}  // namespace shardbus
