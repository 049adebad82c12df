#include "store/postgresql/dialer.hpp"

#include <condition_variable>
#include <mutex>
#include <sstream>

#include "transport/threads.hpp"

// Weak, because libpq may be built without OpenSSL.
// NOLINTNEXTLINE(readability-identifier-naming): OpenSSL's name
extern "C" [[gnu::weak, gnu::visibility("default")]] int OPENSSL_init_crypto(std::uint64_t options,
                                                                             const void* settings);
#include "wire/error_texts_0_3.hpp"

namespace shardbus::store::postgresql {
namespace {

// Two seconds is the least that libpq accepts.
std::chrono::seconds time_for_one_host(const DriverOptions& options) {
  return std::max(std::chrono::seconds(2),
                  std::chrono::duration_cast<std::chrono::seconds>(options.timeout));
}

// `call`: PQconnectdbParams or PQpingParams.
template <class Call>
auto with_parameters(Call call, const DriverOptions& options, const Dialer::Overrides& overrides) {
  const std::string seconds = std::to_string(time_for_one_host(options).count());
  std::vector<const char*> names;
  std::vector<const char*> values;
  const auto set = [&](const char* name, const char* value, const char* variable = nullptr) {
    if (variable != nullptr && std::getenv(variable) != nullptr) return;
    names.push_back(name);
    values.push_back(value);
  };
  set("fallback_application_name", "shardbus");
  set("connect_timeout", seconds.c_str(), "PGCONNECT_TIMEOUT");
  set("keepalives_idle", "30");
  set("keepalives_interval", "5");
  if (!options.read_only) set("target_session_attrs", "read-write", "PGTARGETSESSIONATTRS");
  set("dbname", options.target.c_str());  // The URL overrides what comes before it.
  for (const auto& [name, value] : overrides) set(name.c_str(), value.c_str());
  set(nullptr, nullptr);
  return call(names.data(), values.data(), 1);
}

// libpq has no accessor for the SQLSTATE of a failed login. At this verbosity it prints that in
// place of the server's message, in any language, but setting it takes a second attempt.
std::string state_of_refusal(PGconn* connection) {
  constexpr std::size_t kStateBytes = 5;
  constexpr std::string_view kAfterSeverity = ":  ";
  const PGVerbosity usual = PQsetErrorVerbosity(connection, PQERRORS_SQLSTATE);
  PQreset(connection);
  PQsetErrorVerbosity(connection, usual);
  std::istringstream lines(PQerrorMessage(connection));
  for (std::string line; std::getline(lines, line);) {
    const std::size_t at = line.size() - std::min(line.size(), kStateBytes);
    if (line.substr(0, at).ends_with(kAfterSeverity)) return line.substr(at);
  }
  return {};
}

struct Dialled {
  Handle handle;
  std::string reason{};  // of a failure
  std::string state{};   // its SQLSTATE, if it is known
};

Dialled connect_blocking(const DriverOptions& options, const Dialer::Overrides& overrides,
                         Dialer::Refusals refusals) {
  // libpq counts whole seconds, so it may give up one early.
  const auto gives_up =
      std::chrono::steady_clock::now() + time_for_one_host(options) - std::chrono::seconds(1);
  Dialled result{Handle(with_parameters(PQconnectdbParams, options, overrides))};
  PGconn* const connection = result.handle.get();
  if (PQstatus(connection) == CONNECTION_OK) return result;
  result.reason = one_line(PQerrorMessage(connection));
  // A silent server has refused nothing, and must not cost a second timeout.
  const bool timed_out =
      PQconnectionUsedPassword(connection) == 0 && std::chrono::steady_clock::now() >= gives_up;
  if (refusals == Dialer::Refusals::classified && !timed_out)
    result.state = state_of_refusal(connection);
  return result;
}

[[noreturn]] void report_refusal(const DriverOptions& options, const Dialled& failed) {
  const std::string text = "cannot connect to " + options.location + ": " + failed.reason;
  if (PQconnectionNeedsPassword(failed.handle.get()) != 0 || failed.state.starts_with("28") ||
      failed.state == "42501" || wire::v0_3::pooler_refused_login(failed.state, failed.reason))
    fail(Errc::not_authorised, text + "; check the user, the password and their rights");
  fail(Errc::store_unavailable, text);
}

}  // namespace

struct Dialer::Attempt {
  ~Attempt() {
    if (thread.joinable()) thread.detach();
  }

  Dialled result;
  bool finished = false;
  std::thread thread;
};

struct Dialer::Shared {
  DriverOptions options;
  Overrides overrides;
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<std::shared_ptr<Attempt>> unclaimed;
  bool interrupted = false;
};

Dialer::Dialer(const DriverOptions& options, Overrides overrides)
    : shared_(std::make_shared<Shared>()) {
  // An attempt that hangs outlives the store, so OpenSSL must not free its state as the process
  // exits.
  constexpr std::uint64_t kNoExitHandler = 0x80000;  // OPENSSL_INIT_NO_ATEXIT
  if (OPENSSL_init_crypto != nullptr) OPENSSL_init_crypto(kNoExitHandler, nullptr);
  shared_->options = options;
  shared_->overrides = std::move(overrides);
}

milliseconds Dialer::time_for_all_hosts() const {
  const char* variable = std::getenv("PGHOST");
  const std::string hosts = shared_->options.target + (variable != nullptr ? variable : "");
  return time_for_one_host(shared_->options) * (std::ranges::count(hosts, ',') + 2);
}

std::shared_ptr<Dialer::Attempt> Dialer::start(Refusals refusals) {
  while (!shared_->unclaimed.empty()) {
    auto attempt = std::move(shared_->unclaimed.back());
    shared_->unclaimed.pop_back();
    if (!attempt->finished || PQstatus(attempt->result.handle.get()) == CONNECTION_OK)
      return attempt;
  }
  auto attempt = std::make_shared<Attempt>();
  attempt->thread = transport::start_thread("sb-store-dial", [shared = shared_, attempt, refusals] {
    Dialled result = connect_blocking(shared->options, shared->overrides, refusals);
    const std::lock_guard lock(shared->mutex);
    attempt->result = std::move(result);
    attempt->finished = true;
    shared->changed.notify_all();
  });
  return attempt;
}

Handle Dialer::dial(milliseconds limit, Refusals refusals) {
  std::unique_lock lock(shared_->mutex);
  const auto attempt = start(refusals);
  shared_->changed.wait_for(lock, limit, [&] { return attempt->finished || shared_->interrupted; });
  if (shared_->interrupted) {
    // A healthy attempt should not be inside OpenSSL when the process runs its exit handlers.
    shared_->changed.wait_for(lock, milliseconds(200), [&] { return attempt->finished; });
  }
  if (!attempt->finished) {
    shared_->unclaimed.push_back(attempt);
    fail(Errc::store_unavailable, "cannot connect to " + shared_->options.location +
                                      ": no answer for " + std::to_string(limit.count()) + " ms");
  }
  // The thread frees its OpenSSL state as it ends, which must not overlap with the exit handlers.
  attempt->thread.join();
  Dialled result = std::move(attempt->result);
  if (PQstatus(result.handle.get()) != CONNECTION_OK) report_refusal(shared_->options, result);
  return std::move(result.handle);
}

bool Dialer::is_absent() const {
  Overrides any_server = shared_->overrides;
  any_server["target_session_attrs"] = "any";
  return with_parameters(PQpingParams, shared_->options, any_server) == PQPING_NO_RESPONSE ||
         connect_blocking(shared_->options, any_server, Refusals::classified).state == "3D000";
}

void Dialer::interrupt() {
  const std::lock_guard lock(shared_->mutex);
  shared_->interrupted = true;
  shared_->changed.notify_all();
}

}  // namespace shardbus::store::postgresql
