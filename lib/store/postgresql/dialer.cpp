#include "store/postgresql/dialer.hpp"

#include <condition_variable>
#include <mutex>

#include "transport/threads.hpp"

// Weak, because libpq may be built without OpenSSL.
// NOLINTNEXTLINE(readability-identifier-naming): OpenSSL's name
extern "C" [[gnu::weak, gnu::visibility("default")]] int OPENSSL_init_crypto(std::uint64_t options,
                                                                             const void* settings);

namespace shardbus::store::postgresql {
namespace {

// Two seconds is the least that libpq accepts.
std::chrono::seconds time_for_one_host(const DriverOptions& options) {
  return std::max(std::chrono::seconds(2),
                  std::chrono::duration_cast<std::chrono::seconds>(options.timeout));
}

Handle connect_blocking(const DriverOptions& options, const Dialer::Overrides& overrides) {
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
  return Handle(PQconnectdbParams(names.data(), values.data(), 1));
}

// libpq gives no SQLSTATE for a failed connection.
[[noreturn]] void report_refusal(const DriverOptions& options, const PGconn* connection) {
  const std::string reason = one_line(PQerrorMessage(connection));
  const std::string text = "cannot connect to " + options.location + ": " + reason;
  for (const char* sign : {"authentication failed", "no password supplied", "pg_hba.conf",
                           "permission denied for", "FATAL: role "}) {
    if (reason.find(sign) == std::string::npos) continue;
    fail(Errc::not_authorised, text + "; check the user, the password and their rights");
  }
  fail(Errc::store_unavailable, text);
}

}  // namespace

struct Dialer::Attempt {
  ~Attempt() {
    if (thread.joinable()) thread.detach();
  }

  Handle handle;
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

std::shared_ptr<Dialer::Attempt> Dialer::start() {
  while (!shared_->unclaimed.empty()) {
    auto attempt = std::move(shared_->unclaimed.back());
    shared_->unclaimed.pop_back();
    if (!attempt->finished || PQstatus(attempt->handle.get()) == CONNECTION_OK) return attempt;
  }
  auto attempt = std::make_shared<Attempt>();
  attempt->thread = transport::start_thread("sb-store-dial", [shared = shared_, attempt] {
    Handle handle = connect_blocking(shared->options, shared->overrides);
    const std::lock_guard lock(shared->mutex);
    attempt->handle = std::move(handle);
    attempt->finished = true;
    shared->changed.notify_all();
  });
  return attempt;
}

Handle Dialer::dial(milliseconds limit) {
  std::unique_lock lock(shared_->mutex);
  const auto attempt = start();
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
  Handle handle = std::move(attempt->handle);
  if (PQstatus(handle.get()) != CONNECTION_OK) report_refusal(shared_->options, handle.get());
  return handle;
}

void Dialer::interrupt() {
  const std::lock_guard lock(shared_->mutex);
  shared_->interrupted = true;
  shared_->changed.notify_all();
}

}  // namespace shardbus::store::postgresql
