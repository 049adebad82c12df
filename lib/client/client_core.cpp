#include "client/client_core.hpp"

#include <algorithm>
#include <future>
#include <random>
#include <stdexcept>
#include <utility>

#include "base/model/behaviour.hpp"
#include "client/exit_flush.hpp"
#include "security/credentials.hpp"
#include "transport/blocking_ask.hpp"
#include "transport/cancellable_ask.hpp"
#include "transport/descriptors.hpp"
#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"
#include "transport/now.hpp"
#include "transport/validate.hpp"
#include "wire/limits.hpp"

namespace shardbus::client {
namespace {

constexpr std::size_t kReadBudget = 256;
constexpr std::size_t kDescriptorsToConnect = 16;
constexpr const char* kInboxFull = "the client's inbox is full";
// Without progress, for a client that stops: normally, and while a node withholds its credit.
constexpr Duration kLastWords = std::chrono::seconds(3);
constexpr Duration kLastWordsPaused = std::chrono::seconds(30);

PlaneSettings settings_of(const ClientOptions& options) {
  std::random_device entropy;
  return {options.nodes, options.cluster, options.smart, options.pending_asks,
          (std::uint64_t{entropy()} << 32) | entropy()};
}

// Each element of ClientOptions::nodes may be a comma-separated list.
Result<std::vector<std::string>> normal_addresses(const std::vector<std::string>& lists) {
  std::vector<std::string> addresses;
  for (const std::string& list : lists) {
    for (const std::string& item : transport::split_list(list)) {
      const auto parsed = transport::parse_destination(item);
      if (!parsed) return parsed.error();
      addresses.push_back(parsed->text());
    }
  }
  if (addresses.empty()) return Status(Errc::invalid_argument, "nodes is empty");
  return addresses;
}

std::string why_unusable(const std::string& address, const Status& trouble,
                         const transport::Resolver& resolver) {
  if (trouble.code() == Errc::not_authorised) return address + ": " + trouble.text();
  if (!trouble.ok()) return address + " " + trouble.message();
  const auto parsed = transport::parse_endpoint(address);
  if (parsed && !transport::is_literal(parsed->host)) {
    const transport::Records records = resolver.find(parsed->host);
    if (records.hosts.empty()) return address + ": " + transport::unresolved(parsed->host, records);
  }
  return address + " did not answer";
}

// Raises `reported` to `total`, and returns by how much.
std::uint64_t unreported(std::atomic<std::uint64_t>& reported, std::uint64_t total) {
  std::uint64_t before = reported.load();
  while (before < total && !reported.compare_exchange_weak(before, total)) {
  }
  return total - std::min(before, total);
}

}  // namespace

// The results are written in a pass, before `ended`.
struct ClientCore::Flush {
  ClientPlane::FlushPoint point;
  std::atomic<Time> until{};
  bool extends = false;
  Time advanced{};
  std::uint64_t confirmed = 0;  // tells, by then
  bool complete = false;
  std::uint64_t pending = 0, given_up = 0;  // tells
  CallOutcomes::Denials denials;
  std::string lockout;
  std::promise<void> ended;
  std::future<void> end = ended.get_future();
};

Result<std::shared_ptr<ClientCore>> ClientCore::connect(const ClientOptions& options) {
  if (!options.cluster.empty() && !transport::is_text(options.cluster, wire::kNodeNameBytesMax))
    return Status(Errc::invalid_argument, "cluster is not 1 to 64 bytes of UTF-8");
  const auto addresses = normal_addresses(options.nodes);
  if (!addresses) return addresses.error();
  ClientOptions normal = options;
  normal.nodes = *addresses;
  std::optional<transport::Keyring::Keys> keys;
  if (!options.security.client_key.empty() || !options.security.server_key.empty()) {
    Result<transport::Keyring::Keys> loaded = security::load_keys(options.security);
    if (!loaded) return loaded.error();
    keys = std::move(*loaded);
  }
  if (Status free = transport::require_descriptors(kDescriptorsToConnect); !free) return free;
  auto core = transport::make_fork_safe<ClientCore>(normal, std::move(keys));
  Status usable = core->wait_usable(options.connect_timeout);
  if (!usable) return usable;
  flush_at_exit(core);
  return core;
}

ClientCore::ClientCore(const ClientOptions& options, std::optional<transport::Keyring::Keys> keys)
    : addresses_(options.nodes),
      log_(options.log, "client"),
      plane_(settings_of(options), *this),
      reactor_(*this, "sb-client", 0),  // following saved a client nothing
      dealers_(context_, reactor_, wire::kFrameBytesMax) {
  if (keys) {
    context_.keyring().enable(std::move(*keys),
                              [files = options.security] { return security::load_keys(files); });
  }
  reactor_.start();
  reactor_.run([this] {
    for (const std::string& address : addresses_) plane_.sessions().open(address);
  });
}

ClientCore::~ClientCore() {
  halt({});
}

// Waits for a usable session, or for the word of every node that there will be none.
Status ClientCore::wait_usable(milliseconds timeout) {
  std::unique_lock lock(usable_mutex_);
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  usable_changed_.wait_until(lock, deadline, [this] { return usable_ || refused_; });
  if (usable_) return {};
  lock.unlock();
  std::map<std::string, Status> troubles;
  reactor_.run_and_wait([&] { troubles = plane_.sessions().troubles(); });
  Errc code = Errc::unreachable;
  std::string text;
  for (const auto& [address, trouble] : troubles) {
    text += (text.empty() ? "" : "; ") + why_unusable(address, trouble, context_.resolver());
    if (!trouble.ok() && trouble.code() != Errc::unreachable) code = trouble.code();
  }
  if (text.empty()) text = "connected, but the node is in no cluster that has a table yet";
  return {code, text};
}

// --- Messenger ---

Status ClientCore::tell(const Outgoing& message) {
  const transport::Fault fault = transport::fault_of(message);
  if (fault != transport::Fault::none) return transport::explain(fault, message);
  if (stopped_.load()) return fork_.stopped_error();
  if (!told_.load(std::memory_order_relaxed)) told_ = true;
  Status refusal;
  const auto tell = [&, in_callback = inside_callback()] {
    if (in_callback) plane_.look(transport::now());
    const Errc outcome = plane_.tell(message);
    if (outcome != Errc::ok)
      refusal = {outcome, std::string(plane_.outcomes().reason_of(outcome, message.type))};
  };
  if (!reactor_.try_run(tell)) {
    ReplyCallback nobody;
    if (reactor_.leave_message(message, {}, nobody)) return {};
    if (!reactor_.insist(tell)) return {Errc::overloaded, kInboxFull};
  }
  return refusal;
}

void ClientCore::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  const transport::Fault fault = transport::fault_of(message, timeout);
  if (fault != transport::Fault::none) {
    const Status why = transport::explain(fault, message, timeout);
    return done({why.code(), why.text(), {}});
  }
  if (stopped_.load()) return done(ReplyView::of(fork_.stopped_error()));
  if (message.stop != nullptr && message.stop->stop_possible()) {
    const auto plane = [this]() -> ClientPlane& {
      plane_.look(transport::now());
      return plane_;
    };
    if (!transport::ask_cancellably(reactor_, plane, message, timeout, done))
      done({Errc::overloaded, kInboxFull, {}});
    return;
  }
  const auto ask = [&, in_callback = inside_callback()] {
    if (in_callback) plane_.look(transport::now());
    plane_.ask(message, timeout, std::move(done));
  };
  if (reactor_.try_run(ask)) return;
  // As a deadline, so that the time in the inbox counts.
  timeout += std::chrono::floor<milliseconds>(transport::now().time_since_epoch());
  if (!reactor_.leave_message(message, timeout, done)) done({Errc::overloaded, kInboxFull, {}});
}

Result<std::string> ClientCore::ask_and_wait(const Outgoing& message, milliseconds timeout) {
  if (inherited()) return fork_.stopped_error();
  if (transport::Reactor::inside_pass()) {
    return Status(Errc::would_deadlock,
                  "use the callback or awaitable form inside handlers and callbacks");
  }
  return transport::wait_for_reply(
      reactor_, [&](ReplyCallback done) { ask(message, timeout, std::move(done)); });
}

Status ClientCore::answer(const ReplyAddress& to, const ReplyView& reply) {
  (void)to;
  (void)reply;
  return {Errc::invalid_argument, "only nodes can answer a reply port"};
}

void ClientCore::stop(Patience timeout) {
  if (inside_callback()) {
    if (stopped()) return;
    throw std::logic_error("Client::stop() would wait for the callback that it is in");
  }
  halt(timeout);
}

void ClientCore::halt(Patience timeout) {
  if (inherited()) return;
  const std::lock_guard lock(halting_);  // who comes second waits for the end, too
  if (stopped_.exchange(true)) return;
  (void)wait_read(timeout);  // what a closed socket leaves may be lost on its way
  reactor_.run_and_wait([this] {
    plane_.stop("the client stops");
    halted_ = true;
  });
  reactor_.stop();
  reactor_.run_exclusively([this] { dealers_.close_all(); });
}

// Returns once it has ended, or a pass has had a moment to say what is missing.
std::shared_ptr<ClientCore::Flush> ClientCore::wait_read(Patience timeout) {
  constexpr milliseconds kMoment{250};
  auto flush = std::make_shared<Flush>();
  flush->extends = !timeout.has_value();
  flush->advanced = transport::now();
  flush->until = flush->advanced +
                 (timeout ? std::clamp(*timeout, milliseconds(0), kLongestDelay) : kLastWords);
  // Not on this thread: a callback that never returns must not outlast the timeout.
  reactor_.post([this, flush] { flushes_.push_back(flush); });
  do {
    const Duration left = flush->until.load() + kMoment - transport::now();
    if (flush->end.wait_for(left) == std::future_status::ready) return flush;
  } while (transport::now() < flush->until.load() + kMoment);
  return nullptr;
}

void ClientCore::extend(Flush& flush, Time now) {
  const std::uint64_t confirmed = plane_.sessions().confirmed_tells();
  if (std::exchange(flush.confirmed, confirmed) != confirmed) flush.advanced = now;
  flush.until = std::max(flush.until.load(), flush.advanced + kLastWords);
  if (plane_.sessions().tells_lack_credit()) {
    flush.until = std::min(now + kLastWords, flush.advanced + kLastWordsPaused);
  }
}

void ClientCore::check_flushes() {
  std::erase_if(flushes_, [this](const std::shared_ptr<Flush>& flush) {
    if (flush->extends) extend(*flush, transport::now());
    flush->complete = plane_.flushed(flush->point);
    flush->lockout = plane_.sessions().lockout();
    const bool hopeless = halted_ || !flush->lockout.empty();
    if (!flush->complete && !hopeless && transport::now() < flush->until.load()) return false;
    if (!flush->complete) flush->pending = plane_.pending_tells();
    flush->given_up = plane_.outcomes().tells_dropped();
    flush->denials = plane_.outcomes().denials();
    flush->ended.set_value();
    return true;
  });
}

Status ClientCore::flush(Patience timeout, Losses losses) {
  if (inside_callback()) return {Errc::would_deadlock, "flush() inside a callback or handler"};
  if (stopped()) return fork_.stopped_error();
  const std::shared_ptr<Flush> flush = wait_read(timeout);
  if (flush == nullptr) {
    return {Errc::timeout,
            "the client's thread did not respond; make sure that no callback blocks"};
  }
  if (flush->pending > 0 && !flush->lockout.empty()) {
    return {Errc::not_authorised, "tells that wait for a connection: " +
                                      std::to_string(flush->pending) + "; " + flush->lockout};
  }
  if (flush->pending > 0) {
    return {Errc::timeout,
            "tells that no node has confirmed yet: " + std::to_string(flush->pending) +
                "; flush for longer to deliver them"};
  }
  if (losses == Losses::ignore) return {};
  if (const std::uint64_t tells = unreported(reported_, flush->given_up); tells > 0) {
    return {Errc::unknown_outcome, "tells that were given up since the last flush: " +
                                       std::to_string(tells) + "; repeat them with operation ids"};
  }
  if (const std::uint64_t tells = unreported(reported_denials_, flush->denials.tells); tells > 0) {
    return {Errc::not_authorised, "tells that were refused since the last flush: " +
                                      std::to_string(tells) + "; " + flush->denials.why};
  }
  return {};
}

// --- sockets ---

void ClientCore::open(std::uint64_t peer, const std::string& address) {
  (void)dealers_.open(peer, address);
}
void ClientCore::close(std::uint64_t peer) {
  dealers_.close(peer);
}
bool ClientCore::send(std::uint64_t peer, std::string_view frame) {
  return dealers_.send(peer, frame);
}

void ClientCore::log(LogLevel level, std::string_view event, std::string text) {
  log_.write(level, event, text);
}

void ClientCore::on_dealer_frame(std::uint64_t peer, std::string_view frame) {
  plane_.sessions().on_frame(peer, frame);
}
void ClientCore::on_dealer_connected(std::uint64_t peer) {
  plane_.sessions().on_connected(peer);
}
void ClientCore::on_dealer_disconnected(std::uint64_t peer) {
  plane_.sessions().on_disconnected(peer);
}
void ClientCore::on_dealer_refused(std::uint64_t peer, const std::string& why) {
  plane_.sessions().on_refused(peer, why);
}

void ClientCore::begin_pass(Time now) {
  plane_.begin(now);
  dealers_.tick(now);
}

bool ClientCore::take(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  if (!done) return plane_.take_tell(message);
  plane_.ask_until(message, Time{timeout}, std::move(done));
  return true;
}

bool ClientCore::full() {
  return plane_.full();
}

transport::ReadOutcome ClientCore::read(const transport::Ready& ready) {
  return dealers_.drain(*this, ready, kReadBudget);
}

void ClientCore::end_pass() {
  plane_.end();
  if (!flushes_.empty()) check_flushes();
  if (!usable_) tell_waiter();
}

void ClientCore::tell_waiter() {
  const bool usable = plane_.usable();
  const bool refused = plane_.sessions().refused_by_all();
  if (usable == usable_ && refused == refused_) return;
  {
    const std::lock_guard lock(usable_mutex_);
    usable_ = usable;
    refused_ = refused;
  }
  usable_changed_.notify_all();
}

bool ClientCore::input_left() {
  return dealers_.input_left();
}

Time ClientCore::next_deadline() {
  Time next = std::min(plane_.next_deadline(), dealers_.next_deadline());
  for (const std::shared_ptr<Flush>& flush : flushes_) next = std::min(next, flush->until.load());
  return next;
}

}  // namespace shardbus::client
