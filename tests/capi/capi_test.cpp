// The C API on real nodes: calls, hosting, and wrong use.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <shardbus/c/shardbus.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>

namespace capi_test {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr std::uint32_t kPatienceMs = 30'000;
std::atomic<int> alive{0};
std::atomic<shardbus_node*> running_node{nullptr};

shardbus_bytes bytes(std::string_view text) {
  return {text.data(), text.size()};
}
std::string text(shardbus_bytes given) {
  return given.size == 0 ? "" : std::string(given.data, given.size);
}

shardbus_message message(const char* type, std::string_view id, const char* method,
                         std::string_view payload = {}) {
  shardbus_message made{};
  made.size = sizeof made;
  made.type = type;
  made.id = bytes(id);
  made.method = method;
  made.payload = bytes(payload);
  made.timeout_ms = kPatienceMs;
  return made;
}

// The reply, or the last error.
std::string ask(shardbus_caller* caller, const shardbus_message& sent) {
  shardbus_buffer* reply = nullptr;
  if (shardbus_ask(caller, &sent, &reply) != shardbus_ok) return shardbus_last_error();
  std::string payload = text(shardbus_buffer_bytes(reply));
  shardbus_buffer_free(reply);
  return payload;
}

// The entity is a text that grows.
std::string& log_of(void* entity) {
  return *static_cast<std::string*>(entity);
}

shardbus_errc relay(shardbus_context* context, shardbus_bytes target) {
  shardbus_port* port = nullptr;
  if (const shardbus_errc code = shardbus_keep_port(context, &port)) return code;
  const shardbus_message get = message("log", {target.data, target.size}, "get");
  const auto answer = [](void* kept, shardbus_errc code, shardbus_bytes result) {
    (void)shardbus_port_answer(static_cast<shardbus_port*>(kept), code, result);
  };
  return shardbus_ask_async(shardbus_context_caller(context), &get, answer, port);
}

shardbus_errc handle(void* entity, shardbus_context* context, const char* name,
                     shardbus_bytes payload) {
  const std::string_view method = name;
  if (method == "append" || method == "fail") log_of(entity) += text(payload);
  if (method == "fail") return shardbus_fail(context, shardbus_errc_handler_failed, "on purpose");
  if (method == "append" || method == "get")
    return shardbus_set_result(context, bytes(log_of(entity)));
  if (method == "reject") {
    log_of(entity) += "!";
    return shardbus_reject(context, "full", payload);
  }
  if (shardbus_port* port = nullptr;
      method == "reject_later" && shardbus_keep_port(context, &port) == shardbus_ok)
    return shardbus_port_reject(port, "full", payload);
  if (method == "refuse") return shardbus_fail(context, shardbus_errc_invalid_argument, "no");
  if (method == "id") return shardbus_set_result(context, shardbus_entity_id(context));
  if (method == "emit") return shardbus_emit(context, payload);
  if (method == "passivate") return shardbus_passivate(context);
  if (method == "erase") return shardbus_erase(context);
  if (method == "relay") return relay(context, payload);
  if (method == "close")
    return shardbus_set_result(context,
                               bytes(shardbus_error_name(shardbus_node_close(running_node))));
  if (method != "timer" && method != "reminder") return shardbus_errc_no_such_method;
  const shardbus_timer timer{sizeof timer, "t", 1, 0, method == "reminder", "append", payload};
  return shardbus_set_timer(context, &timer);
}

shardbus_entity_type log_type(const char* name, std::uint32_t persistence) {
  shardbus_entity_type type{};
  type.size = sizeof type;
  type.name = name;
  type.shard_count = 4;
  type.persistence = persistence;
  type.create = [](void*, shardbus_context* context, void** entity) -> shardbus_errc {
    if (text(shardbus_entity_id(context)) == "bad")
      return shardbus_fail(context, shardbus_errc_invalid_argument, "a bad id");
    *entity = new std::string();
    ++alive;
    return shardbus_ok;
  };
  type.destroy = [](void* entity) {
    delete &log_of(entity);
    --alive;
  };
  type.handle = handle;
  type.save = [](void* entity, shardbus_context* context) {
    EXPECT_EQ(shardbus_passivate(context), shardbus_errc_invalid_argument);
    return shardbus_set_result(context, bytes(log_of(entity)));
  };
  type.load =
      type.apply = [](void* entity, shardbus_context*, shardbus_bytes more) -> shardbus_errc {
    log_of(entity) += text(more);
    return shardbus_ok;
  };
  return type;
}

shardbus_node* start(const char* store, const char* seeds = nullptr) {
  shardbus_node_options options{};
  options.size = sizeof options;
  options.listen = "127.0.0.1:0";
  options.store = store;
  options.seeds = seeds;
  options.log = [](void*, int, const char*, const char*) {};
  shardbus_node* node = nullptr;
  EXPECT_EQ(shardbus_node_start(&options, &node), shardbus_ok) << shardbus_last_error();
  const shardbus_entity_type type = log_type("log", shardbus_persist_none);
  EXPECT_EQ(shardbus_node_host(node, &type), shardbus_ok) << shardbus_last_error();
  EXPECT_EQ(shardbus_node_wait_ready(node, kPatienceMs, seeds == nullptr ? 1 : 2), shardbus_ok);
  return node;
}

struct CApi : testing::Test {
  CApi() {
    running_node = node;
    shardbus_client_options options{};
    options.size = sizeof options;
    options.nodes = shardbus_node_address(node);
    EXPECT_EQ(shardbus_client_connect(&options, &client), shardbus_ok) << shardbus_last_error();
  }
  ~CApi() override {
    EXPECT_EQ(shardbus_client_close(client), shardbus_ok);
    EXPECT_EQ(shardbus_node_close(node), shardbus_ok);
    EXPECT_EQ(alive, 0);
  }
  std::string call(const char* type, std::string_view id, const char* method,
                   std::string_view payload = {}) const {
    return ask(shardbus_client_caller(client), message(type, id, method, payload));
  }
  [[nodiscard]] bool reaches(const char* type, const std::string& expected) const {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(kPatienceMs);
    while (call(type, "a", "get") != expected) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::yield();
    }
    return true;
  }

  shardbus_node* node = start("memory");
  shardbus_client* client = nullptr;
};

TEST_F(CApi, StoredTellsWaitForTheirType) {
  shardbus_caller* const caller = shardbus_client_caller(client);
  const shardbus_message first = message("later", "a", "append", "x");
  const auto stored = [](void*, shardbus_errc code, shardbus_bytes) { EXPECT_EQ(code, 0); };
  EXPECT_EQ(shardbus_enqueue_async(caller, &first, stored, nullptr), shardbus_ok);
  shardbus_message second = message("later", "a", "append", "y");
  second.operation = "once";
  for (int i = 0; i < 2; ++i) EXPECT_EQ(shardbus_enqueue(caller, &second), shardbus_ok);
  EXPECT_EQ(shardbus_enqueue(caller, nullptr), shardbus_errc_invalid_argument);
  const shardbus_entity_type type = log_type("later", shardbus_persist_none);
  ASSERT_EQ(shardbus_node_host(node, &type), shardbus_ok);
  EXPECT_TRUE(reaches("later", "xy"));
}

TEST_F(CApi, APortWaitNeedsADurableTypeAndATime) {
  shardbus_entity_type type = log_type("polled", shardbus_persist_none);
  type.port_wait_ms = -1;
  EXPECT_EQ(shardbus_node_host(node, &type), shardbus_errc_invalid_argument);
  type.persistence = shardbus_persist_state;
  type.port_wait_ms = -2;
  EXPECT_EQ(shardbus_node_host(node, &type), shardbus_errc_invalid_argument);
  EXPECT_NE(std::string(shardbus_last_error()).find("port_wait ms is -2"), std::string::npos);
  type.port_wait_ms = -1;
  EXPECT_EQ(shardbus_node_host(node, &type), shardbus_ok) << shardbus_last_error();
}

// A durable log, whose view is {"n": its length}.
struct CApiReads : CApi {
  CApiReads() {
    shardbus_entity_type type = log_type("kept", shardbus_persist_state);
    const std::array<const char*, 2> reads{"get", nullptr};
    type.read_only_methods = reads.data();
    type.view = [](void* entity, shardbus_context* context) {
      return shardbus_set_result(
          context, bytes(std::string("\x81\xa1n") + static_cast<char>(log_of(entity).size())));
    };
    EXPECT_EQ(shardbus_node_host(node, &type), shardbus_ok) << shardbus_last_error();
  }
  static std::string next(shardbus_watch* watch, std::uint32_t timeout_ms = 0) {
    shardbus_buffer* value = nullptr;
    if (shardbus_watch_next(watch, timeout_ms, &value) != shardbus_ok) return shardbus_last_error();
    const std::unique_ptr<shardbus_buffer, void (*)(shardbus_buffer*)> owner(value,
                                                                             shardbus_buffer_free);
    return text(shardbus_buffer_bytes(value));
  }
  static void note(void* into, shardbus_errc code, shardbus_bytes result) {
    static_cast<std::promise<std::string>*>(into)->set_value(
        shardbus_error_name(code) + (" " + text(result)) + text(shardbus_reply_details()));
  }

  shardbus_caller* caller = shardbus_client_caller(client);
  std::promise<std::string> noted;
};

TEST_F(CApiReads, ARejectionHasDetailsAndIsRolledBack) {
  EXPECT_EQ(call("kept", "a", "append", "x"), "x");
  EXPECT_EQ(call("kept", "a", "reject", "7"), "rejected: full");
  EXPECT_STREQ(shardbus_last_rejection(), "full");
  EXPECT_EQ(text(shardbus_last_rejection_details()), "7");
  EXPECT_THAT(call("kept", "a", "reject", "two values"), StartsWith("handler_failed"));
  EXPECT_STREQ(shardbus_last_rejection(), "");
  EXPECT_EQ(call("kept", "a", "get"), "x");
  const shardbus_message later = message("log", "a", "reject_later", "8");
  ASSERT_EQ(shardbus_ask_async(caller, &later, note, &noted), shardbus_ok);
  EXPECT_EQ(noted.get_future().get(), "rejected full8");
}

TEST_F(CApiReads, AWatchFollowsAReadOnlyMethod) {
  shardbus_watch* watch = nullptr;
  shardbus_message read = message("kept", "a", "get");
  ASSERT_EQ(shardbus_watch_open(caller, &read, &watch), shardbus_ok);
  EXPECT_EQ(call("kept", "a", "append", "x"), "x");
  EXPECT_EQ(next(watch), "x");
  EXPECT_THAT(next(watch, 1), StartsWith("timeout"));
  ASSERT_EQ(shardbus_watch_next_async(watch, note, &noted), shardbus_ok);
  EXPECT_EQ(call("kept", "a", "append", "y"), "xy");
  EXPECT_EQ(noted.get_future().get(), "ok xy");
  EXPECT_EQ(shardbus_watch_cancel(watch), shardbus_ok);
  EXPECT_THAT(next(watch), StartsWith("cancelled"));
  shardbus_watch_free(watch);
  read.method = "append";
  ASSERT_EQ(shardbus_watch_open(caller, &read, &watch), shardbus_ok);
  EXPECT_THAT(next(watch), HasSubstr("not read-only"));
  shardbus_watch_free(watch);
}

TEST_F(CApiReads, AQueryFiltersAndSortsAcrossPages) {
  for (const char* id : {"a", "bb", "ccc", "dddd"}) EXPECT_EQ(call("kept", id, "append", id), id);
  shardbus_condition longer{"n", ">", bytes("\x01")};
  const shardbus_query query{sizeof query, "kept", &longer, 1, "n", 1, 1, kPatienceMs, 2};
  shardbus_rows* rows = nullptr;
  ASSERT_EQ(shardbus_rows_open(caller, &query, &rows), shardbus_ok);
  std::vector<std::string> found;
  for (const shardbus_row* row = nullptr;
       shardbus_rows_next(rows, &row) == shardbus_ok && row != nullptr;)
    found.push_back(text(row->id) + text(row->view));
  shardbus_rows_free(rows);
  EXPECT_THAT(found, testing::ElementsAre("dddd\x81\xa1n\x04", "ccc\x81\xa1n\x03"));
  longer.value = bytes("\xa5z");
  EXPECT_EQ(shardbus_rows_open(caller, &query, &rows), shardbus_errc_invalid_argument);
}

TEST(CApiErrors, HaveTheirCause) {
  shardbus_node_options options{};
  options.size = sizeof options;
  options.listen = "127.0.0.1:0";
  options.log = [](void*, int, const char*, const char*) {};
  shardbus_node* node = nullptr;
  ASSERT_EQ(shardbus_node_start(&options, &node), shardbus_ok);
  ASSERT_EQ(shardbus_node_wait_ready(node, kPatienceMs, 1), shardbus_ok);
  shardbus_node* const host = start(nullptr, shardbus_node_address(node));
  shardbus_caller* const caller = shardbus_node_caller(node);
  shardbus_message get = message("log", "a", "get");
  EXPECT_EQ(shardbus_ask(caller, &get, nullptr), shardbus_ok);
  EXPECT_EQ(shardbus_node_leave(host, kPatienceMs), shardbus_ok);
  EXPECT_EQ(shardbus_node_close(host), shardbus_ok);
  get.timeout_ms = 400;  // on a busy machine, an ask may end with its deadline instead
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(kPatienceMs);
  while (shardbus_ask(caller, &get, nullptr) != shardbus_errc_no_such_type &&
         std::chrono::steady_clock::now() < deadline) {
  }
  EXPECT_STREQ(shardbus_last_error_cause(), "no_worker");
  using Answer = std::pair<shardbus_errc, std::string>;
  const auto done = [](void* user, shardbus_errc code, shardbus_bytes) {
    std::promise<Answer> own = std::move(*static_cast<std::promise<Answer>*>(user));
    own.set_value({code, shardbus_reply_cause()});
  };
  Answer answer;
  while (answer.first != shardbus_errc_no_such_type &&
         std::chrono::steady_clock::now() < deadline) {
    std::promise<Answer> promise;
    std::future<Answer> future = promise.get_future();
    ASSERT_EQ(shardbus_ask_async(caller, &get, done, &promise), shardbus_ok);
    answer = future.get();
  }
  EXPECT_EQ(answer.second, "no_worker");
  EXPECT_STREQ(shardbus_reply_cause(), "");
  EXPECT_EQ(shardbus_ask(caller, nullptr, nullptr), shardbus_errc_invalid_argument);
  EXPECT_STREQ(shardbus_last_error_cause(), "");
  EXPECT_EQ(shardbus_node_close(node), shardbus_ok);
}

TEST_F(CApi, TellsAndAsksKeepTheirOrderAndBytes) {
  const std::string binary("\0\xff", 2);
  const shardbus_message tell = message("log", binary, "append", binary);
  for (int i = 0; i < 1000; ++i) ASSERT_EQ(shardbus_tell(shardbus_client_caller(client), &tell), 0);
  EXPECT_EQ(shardbus_client_flush(client, kPatienceMs), shardbus_ok);
  EXPECT_EQ(call("log", binary, "get").size(), 2000U);
  EXPECT_EQ(call("log", binary, "id"), binary);
  EXPECT_EQ(call("log", "b", "relay", binary).size(), 2000U);
  EXPECT_EQ(call("log", "b", "passivate"), "\xc0");
}

TEST_F(CApi, AnOperationRunsOnce) {
  shardbus_message once = message("log", "a", "append", "x");
  once.operation = "order-1";
  once.retry = 1;
  EXPECT_EQ(ask(shardbus_node_caller(node), once), "x");
  EXPECT_EQ(ask(shardbus_client_caller(client), once), "x");
}

TEST_F(CApi, FailuresReachTheCaller) {
  EXPECT_EQ(call("log", "a", "unknown"), "no_such_method: unknown");
  EXPECT_EQ(call("log", "a", "refuse"), "invalid_argument: no");
  EXPECT_THAT(call("log", "a", "fail"),
              testing::AllOf(StartsWith("handler_failed"), HasSubstr("on purpose")));
  EXPECT_THAT(call("log", "bad", "get"), HasSubstr("a bad id"));
  EXPECT_THAT(call("log", "a", "emit"), StartsWith("invalid_argument"));
  EXPECT_EQ(call("log", "a", "close"), "would_deadlock");
  EXPECT_EQ(shardbus_error_may_have_happened(shardbus_errc_timeout), 1);
  EXPECT_EQ(shardbus_error_may_have_happened(shardbus_errc_overloaded), 0);
  EXPECT_STREQ(shardbus_error_name(-1), "unknown_error");
}

TEST_F(CApi, DurableEntitiesRollBackRecoverAndErase) {
  const shardbus_entity_type state = log_type("state", shardbus_persist_state);
  const shardbus_entity_type events = log_type("events", shardbus_persist_events);
  ASSERT_EQ(shardbus_node_host(node, &state), shardbus_ok) << shardbus_last_error();
  ASSERT_EQ(shardbus_node_host(node, &events), shardbus_ok) << shardbus_last_error();
  for (const auto& [type, change] : {std::pair{"state", "append"}, std::pair{"events", "emit"}}) {
    (void)call(type, "a", change, "kept");
    EXPECT_THAT(call(type, "a", "fail", "lost"), StartsWith("handler_failed"));
    (void)call(type, "a", "passivate");
    EXPECT_EQ(call(type, "a", "get"), "kept");
    (void)call(type, "a", "erase");
    EXPECT_EQ(call(type, "a", "get"), "");
  }
  (void)call("state", "a", "reminder", "r");
  EXPECT_TRUE(reaches("state", "r"));
}

TEST_F(CApi, ATimerFiresAndTheStateMovesWithItsShard) {
  (void)call("log", "a", "timer", "t");
  ASSERT_TRUE(reaches("log", "t"));
  shardbus_node* const next = start(nullptr, shardbus_node_address(node));
  EXPECT_EQ(shardbus_node_leave(node, kPatienceMs), shardbus_ok) << shardbus_last_error();
  EXPECT_EQ(ask(shardbus_node_caller(next), message("log", "a", "get")), "t");
  EXPECT_THAT(ask(shardbus_node_caller(node), message("log", "a", "get")), StartsWith("stopped"));
  EXPECT_EQ(shardbus_node_close(next), shardbus_ok);
}

TEST_F(CApi, ATypeCanBeEnsuredAgainWithTheSameSettings) {
  shardbus_entity_type type = log_type("log", shardbus_persist_none);
  call("log", "a", "append", "kept");
  EXPECT_EQ(shardbus_node_ensure_hosted(node, &type), shardbus_ok);
  EXPECT_EQ(shardbus_node_host(node, &type), shardbus_errc_invalid_argument);
  type.max_active = 7;
  EXPECT_EQ(shardbus_node_ensure_hosted(node, &type), shardbus_errc_config_mismatch);
  EXPECT_THAT(shardbus_last_error(), HasSubstr("differs in lifecycle"));
  EXPECT_EQ(call("log", "a", "get"), "kept");
}

TEST_F(CApi, WrongArgumentsAreNamed) {
  shardbus_caller* const caller = shardbus_client_caller(client);
  EXPECT_EQ(ask(nullptr, message("log", "a", "get")), "invalid_argument: caller is null");
  EXPECT_EQ(ask(caller, message(nullptr, "a", "get")), "invalid_argument: message.type is null");
  EXPECT_THAT(ask(caller, shardbus_message{}), HasSubstr("message has size 0"));
  struct {
    shardbus_message known = message("log", "a", "id");
    std::uint64_t later = 0;
  } newer;
  newer.known.size = sizeof newer;
  EXPECT_EQ(ask(caller, newer.known), "a");
  newer.later = 1;
  EXPECT_THAT(ask(caller, newer.known), HasSubstr("upgrade libshardbus"));
  shardbus_entity_type type = log_type("half", shardbus_persist_none);
  type.load = nullptr;
  EXPECT_EQ(shardbus_node_host(node, &type), shardbus_errc_invalid_argument);
  EXPECT_EQ(shardbus_node_start(nullptr, nullptr), shardbus_errc_invalid_argument);
  EXPECT_EQ(shardbus_node_close(nullptr), shardbus_ok);
}

}  // namespace
}  // namespace capi_test
