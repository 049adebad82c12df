#include "transport/resolver.hpp"

#include <netdb.h>
#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstring>
#include <map>
#include <mutex>
#include <system_error>
#include <utility>

#include "transport/ip_address.hpp"
#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::transport {
namespace {

constexpr std::size_t kRecordsMax = 256;
constexpr std::size_t kNamesMax = 4096;
// A name server that has recovered may answer a new query long before an old one times out.
constexpr Duration kStalledLookup = std::chrono::seconds(5);
constexpr int kLookupsPerName = 3;

Records failed_lookup(Records::Outcome outcome, std::string error) {
  Records records;
  records.outcome = outcome;
  records.error = std::move(error);
  return records;
}

Records resolve_blocking(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (const int error = getaddrinfo(name.c_str(), nullptr, &hints, &list); error != 0) {
    const bool definite = error == EAI_NONAME || error == EAI_NODATA;
    return failed_lookup(definite ? Records::Outcome::no_address : Records::Outcome::failed,
                         gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(list, &freeaddrinfo);
  std::vector<std::string> hosts;
  for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
    SocketAddress address;
    address.size = std::min(address.size, one->ai_addrlen);
    std::memcpy(&address.storage, one->ai_addr, address.size);
    std::string host = address.host();
    // Hosts files list ::1 even where IPv6 is off. There it neither accepts nor refuses.
    if (host.empty() || (host == "::1" && !can_bind(host))) continue;
    if (std::ranges::find(hosts, host) == hosts.end()) hosts.push_back(std::move(host));
  }
  if (hosts.empty()) return failed_lookup(Records::Outcome::no_address, "IPv6 is not available");
  std::ranges::stable_sort(hosts, {}, is_ipv6);
  hosts.resize(std::min(hosts.size(), kRecordsMax));
  return {.hosts = std::move(hosts), .outcome = Records::Outcome::found, .error = {}};
}

}  // namespace

struct Resolver::State {
  struct Name {
    Records records;
    LookupNumber newest = 0;
    Time newest_began{};
    int running = 0;
  };

  void finish(const std::string& host, LookupNumber number, Records result) {
    const std::lock_guard lock(mutex);
    Name& name = names[host];
    --name.running;
    Records& known = name.records;
    if (!result.hosts.empty() && number > known.found_by) {
      known.hosts = std::move(result.hosts);
      known.found_by = number;
    }
    if (number > known.finished) {
      known.finished = number;
      known.outcome = result.outcome;
      known.error = std::move(result.error);
    }
    ++version;
    changed.notify_all();
  }

  void forget_oldest() {
    const auto oldest = std::ranges::min_element(names, {}, [](const auto& entry) {
      return std::pair(entry.second.running, entry.second.newest);
    });
    if (oldest->second.running == 0) names.erase(oldest);
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::map<std::string, Name> names;  // guarded by mutex
  LookupNumber started = 0;           // guarded by mutex
  std::atomic<std::uint64_t> version{0};
};

std::string unresolved(const std::string& host, const Records& records) {
  return "the name " + host + " cannot be resolved: " + records.error;
}

Resolver::Resolver() : state_(std::make_shared<State>()) {}

LookupNumber Resolver::refresh(const std::string& host) {
  std::unique_lock lock(state_->mutex);
  if (state_->names.size() >= kNamesMax && !state_->names.contains(host)) state_->forget_oldest();
  State::Name& name = state_->names[host];
  const bool under_way =
      name.newest > name.records.finished && now() - name.newest_began < kStalledLookup;
  if (under_way || name.running >= kLookupsPerName) return name.newest;
  const LookupNumber number = name.newest = ++state_->started;
  name.newest_began = now();
  ++name.running;
  lock.unlock();
  try {
    start_thread("sb-resolve", [state = state_, host, number] {
      state->finish(host, number, resolve_blocking(host));
    }).detach();
  } catch (const std::system_error& error) {
    state_->finish(host, number, failed_lookup(Records::Outcome::failed, error.what()));
  }
  return number;
}

Records Resolver::find(const std::string& host) const {
  const std::lock_guard lock(state_->mutex);
  const auto found = state_->names.find(host);
  return found == state_->names.end() ? Records{} : found->second.records;
}

Records Resolver::wait_for(const std::string& host, Duration timeout) {
  const LookupNumber number = refresh(host);
  std::unique_lock lock(state_->mutex);
  state_->changed.wait_for(lock, timeout,
                           [&] { return state_->names[host].records.finished >= number; });
  return state_->names[host].records;
}

std::uint64_t Resolver::version() const {
  return state_->version.load();
}

}  // namespace shardbus::transport
