// A program written against the C++ API of shardbus 0.2.0. Frozen: see ../README.md.
// It takes the path of errors.txt and an empty folder.
#include <atomic>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <thread>

#include "names.inc"

// No using-directive for shardbus, so that names added to it cannot collide with those below.
namespace sb = shardbus;

void frozen::expect(bool holds, const char* file, int line) {
  if (holds) return;
  std::cerr << file << ":" << line << ": this held in shardbus 0.2.0 and no longer does\n";
  std::_Exit(1);
}

namespace {

using namespace std::chrono_literals;
using frozen::expect;
using sb::Errc;

constexpr sb::milliseconds kPatience = 60s;
constexpr const char* kTrace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

static_assert(sb::kSplitCopiesMax >= 64 && sb::store::kFamilyStride == 65536);
static_assert(sb::kActivateMethod == "$activate" && sb::kPassivateMethod == "$passivate");
static_assert(sb::store::kDeadLetterStride == 1'000'000'000'000);

template <class Condition>
void wait_until(Condition condition, int line = __builtin_LINE()) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    expect(std::chrono::steady_clock::now() < deadline, __FILE__, line);
    std::this_thread::sleep_for(5ms);
  }
}

// Every ask has this one payload and reply type, which keeps the compilation short.
int ask(const sb::EntityRef& entity, const char* method, int payload = 0) {
  const sb::Result<int> reply = entity.ask<int>(method, payload, kPatience);
  return reply ? *reply : -static_cast<int>(reply.error().code());
}

constexpr int failed(Errc code) {
  return -static_cast<int>(code);
}

std::atomic<int> requested_stops{0};

class Account {
 public:
  using StoredEvent = int;

  sb::Result<int> handle(const int& amount, sb::Context& context) {
    context.emit(amount);
    if (balance_ < 0) return sb::Status(Errc::invalid_argument, "insufficient funds");
    return balance_;
  }
  // Reads the balance, or with 1 the revision. With 2 it sets a reminder, and with 3 it erases.
  int handle(const unsigned& what, sb::Context& context) {
    if (what == 2) {
      context.set_periodic_reminder("cancelled", 1ms, "add", 100);
      context.cancel_reminder("cancelled");
      context.set_reminder("later", 1ms, "add", 10);
      context.entity("account", "bob").tell("add", 1).check();
    }
    if (what == 3) context.erase();
    return what == 1 ? static_cast<int>(context.revision()) : balance_;
  }
  void apply(const int& amount) { balance_ += amount; }
  int save() const { return balance_; }
  void load(int balance) { balance_ = balance; }
  void on_deactivate(sb::Context&, sb::StopReason reason) {
    requested_stops += reason == sb::StopReason::requested;
  }

 private:
  int balance_ = 0;
};

class Meter {
 public:
  void on_activate(sb::Context& context) {
    context.set_periodic_timer("cancelled", 1h, "record", 100);
    context.cancel_timer("cancelled");
    context.set_timer("first", 1ms, "record", 1);
  }
  void handle(const std::vector<int>& amounts) {
    for (const int amount : amounts) total_ += amount;
  }
  sb::Task<int> handle(const int&, sb::Context& context) {
    co_await context.sleep(1ms);
    co_await context.callback([](sb::Completion<> done) { done(); });
    const sb::EntityRef bob = context.entity("account", "bob");
    const sb::Result<int> balance = co_await bob.ask_async<int>("get", 0);
    co_return total_ + co_await context.blocking([&balance] { return balance.value(); });
  }

 private:
  int total_ = 0;
};

class Ids : public sb::RememberStore {
 public:
  sb::Result<std::vector<sb::RememberedId>> load(const std::string&, std::uint32_t,
                                                 std::uint32_t) override {
    return std::vector<sb::RememberedId>{};
  }
  sb::Status write(const std::vector<sb::RememberChange>& changes) override {
    for (const sb::RememberChange& change : changes) seen += change.id == "m" && change.remembered;
    return {};
  }

  std::atomic<int> seen{0};
};

void check_errors(const char* path) {
  std::ifstream table(path);
  int number = 0;
  for (std::string name, retry, happened; table >> number >> name >> retry >> happened;) {
    const sb::ErrorInfo& info = sb::error_info(static_cast<Errc>(number));
    const char* const retries[] = {"no", "same_call", "after_refresh"};
    expect(info.name == name && retry == retries[static_cast<int>(info.retry)]);
    expect(info.may_have_happened == (happened == "true"));
  }
  expect(number == 43);
}

void host_types(sb::Node& node) {
  const sb::TypeOptions durable{.shard_count = 4,
                                .persistence = sb::Persistence::events,
                                .durability = {.snapshot_every = 2}};
  node.host<Account>("account", durable, sb::on<int>("add"), sb::on<unsigned>("do"),
                     sb::on<unsigned>("get").read_only())
      .check();
  const sb::TypeOptions remembered{.shard_count = 2,
                                   .lifecycle = {.idle_timeout = 1h, .max_active = 100},
                                   .allocation_strategy = "first",
                                   .rebalance = sb::RebalancePolicy::none(),
                                   .remember = true};
  node.host<Meter>("meter", remembered, sb::on_batch<int>("record", 10),
                   sb::on<int>("sum").reentrant())
      .check();
  node.wait_ready(kPatience).check();
}

void check_entities(const sb::Client& client) {
  const sb::EntityRef ann = client.entity("account", "ann");
  const sb::EntityRef once = ann.with_operation("first");
  expect(ask(once, "add", 5) == 5 && ask(once, "add", 5) == 5);
  expect(ask(once, "add", 6) == failed(Errc::operation_conflict));
  expect(ask(ann, "add", -100) == failed(Errc::invalid_argument));
  expect(ask(ann.with_retry({.max_attempts = 3}).with_trace(kTrace), "do", 2) == 5);
  wait_until([&] { return ask(ann, "get") == 15; });
  expect(ann.passivate(kPatience).value() && ann.activate(kPatience).value());
  expect(requested_stops == 1 && ask(ann, "get") == 15 && ask(ann, "get", 1) == 2);

  const sb::EntityRef meter = client.entity("meter", "m");
  meter.tell_wait("record", 2).check();
  client.flush(kPatience).check();
  wait_until([&] { return ask(meter, "sum") == 4; });  // the timer, the tell and bob's balance
  expect(meter.shard_id(kPatience).value() == 1);
}

void check_control(const sb::Client& client) {
  const sb::ClusterControl control = client.control(kPatience);
  auto subscription = control.subscribe({.cluster = false, .entities = true});
  const sb::EntityRef watched = client.entity("account", "watched");
  expect(ask(watched, "add", 1) == 1 && ask(watched, "do", 3) >= 0 && ask(watched, "get") == 0);
  expect(subscription.value().next(kPatience).value().events.at(0).kind == "entity.activated");
  expect(control.owner_for("account", "ann").value().shard == sb::standard_shard("ann", 4));
  expect(control.allocations("account").value().size() == 4);
  expect(control.entities("meter").value().entities.at(0).id == "m");
  expect(control.stats().value().at(0).node == "a" && control.handoffs().value().empty());
  expect(control.traffic().value().nodes.at(0).node == "a");
}

void check_hot_keys(const sb::Client& client) {
  const sb::ReadCache cache({.ttl = 1h});
  const sb::EntityRef cached = cache.wrap(client.entity("account", "ann"), {"get"});
  expect(ask(cached, "get") == 15 && ask(cached, "get") == 15 && cache.stats().hits == 1);
  const auto key = sb::SplitKey::open(client.entity("account", "likes"), 2, kPatience);
  expect(key.value().place().value().at(1).pinned_to == "a");
  expect(ask(key->replicated({"get"}), "add", 2) == 2);
  expect(ask(key->commutative<int>({"get"}, [](int a, int b) { return a + b; }), "get") == 4);
  expect(sb::SplitKey::original_id(key->copies().at(1).id()) == "likes");
}

void check_http(const sb::Node& node) {
  auto endpoint = sb::HttpEndpoint::start(node, {"127.0.0.1:0", {}, "0123456789abcdef"});
  expect(endpoint.value().url().starts_with("http://127.0.0.1:"));
  expect(endpoint->set_token("short").code() == Errc::invalid_argument);
  expect(sb::OtlpExporter::check("no address").code() == Errc::bad_address);
}

void check_backup(const sb::StoreOptions& original, const std::string& folder) {
  const std::string archive = folder + "/backup";
  const sb::StoreOptions copy{"sqlite:" + folder + "/copy.db"};
  expect(sb::backup_store(original, "shardbus", archive).value().cluster == "shardbus");
  expect(sb::verify_backup(archive) && sb::restore_store(archive, copy));
  std::atomic<int> revision{0};
  const auto store = sb::open_store(copy, "shardbus", sb::StoreAccess::read_only);
  using Loaded = sb::Result<std::vector<sb::store::StoredEntity>>;
  store.value()->load({{"account", "ann"}}, [&](Loaded loaded) {
    revision = static_cast<int>(loaded.value().at(0).revision);
  });
  wait_until([&] { return revision == 2; });
  expect((*store)->describe().kind == "sqlite");
}

}  // namespace

int main(int argc, char** argv) {
  expect(argc == 3);
  const std::string folder = argv[2];
  frozen::check_structs();
  check_errors(argv[1]);
  sb::write_certificates(folder + "/node", sb::generate_key_pair().value()).check();

  const auto ids = std::make_shared<Ids>();
  std::atomic<int> spans{0}, audits{0};
  sb::NodeOptions options{.name = "a", .listen = "127.0.0.1:0", .sessions = 256};
  options.partitioners.push_back(
      {"meter", "last", [](std::string_view, std::uint32_t count) { return count - 1; }});
  options.allocation_strategies.push_back(
      {"first", [](const sb::AllocationRequest& request) { return request.candidates[0].name; }});
  options.store = {"sqlite:" + folder + "/data.db", 4, kPatience, kPatience};
  options.remember.custom = ids;
  options.tracing.sink = [&](sb::TraceSpan span) { spans += span.method == "do"; };
  options.security = {folder + "/node.key_secret", "", true,
                      [&](const sb::AuditRecord&) { ++audits; }};
  sb::Node node = sb::Node::start(options).value();
  host_types(node);

  sb::ClientOptions connection{.nodes = {node.listen_address()}, .connect_timeout = kPatience};
  expect(sb::Client::connect(connection).error().code() == Errc::not_authorised);
  connection.security = {folder + "/node.key_secret", folder + "/node.key"};
  sb::Client client = sb::Client::connect(connection).value();
  check_entities(client);
  check_control(client);
  check_hot_keys(client);
  check_http(node);
  check_backup(options.store, folder);
  node.flush(kPatience).check();
  wait_until([&] { return ids->seen > 0 && spans > 0 && audits > 0; });
  client.stop_within(kPatience);
}
