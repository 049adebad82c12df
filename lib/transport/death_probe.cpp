#include "transport/death_probe.hpp"

#include <sys/socket.h>
#include <unistd.h>
#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "transport/ip_address.hpp"
#include "transport/probe.hpp"

namespace shardbus::transport {
namespace {

constexpr Duration kPatience = std::chrono::seconds(1);
constexpr Duration kPauseMin = std::chrono::milliseconds(1);
constexpr Duration kPauseMax = std::chrono::milliseconds(64);
// Without an answer by then, the addresses that are already known decide.
constexpr Duration kRecordsPatience = std::chrono::milliseconds(250);
constexpr Duration kRecordsLook = std::chrono::milliseconds(2);
constexpr std::size_t kTargetsMax = 256;

bool signalled(int descriptor, short events) {
  pollfd item{descriptor, events, 0};
  return ::poll(&item, 1, 0) == 1;
}

// Whether the other end has closed the connection. What it says on it does not matter.
bool ended(int descriptor) {
  std::array<char, 256> bytes{};
  ssize_t size = 0;
  do {
    size = ::recv(descriptor, bytes.data(), bytes.size(), MSG_DONTWAIT);
  } while (size > 0);
  return size == 0 || (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR);
}

}  // namespace

DeathProbe::~DeathProbe() {
  for (auto& [peer, watch] : watches_) {
    for (auto& [host, target] : watch.targets) close_connection(target);
  }
}

void DeathProbe::track(std::uint64_t peer, const std::string& endpoint) {
  const Result<Endpoint> parsed = parse_endpoint(endpoint);
  if (!parsed || is_literal(parsed->host) || names_.contains(peer)) return;
  names_.emplace(peer, Name{parsed->host, resolver_.refresh(parsed->host)});
}

void DeathProbe::start(std::uint64_t peer, const std::string& endpoint, Time now) {
  const Result<Endpoint> parsed = parse_endpoint(endpoint);
  if (!parsed) return;
  const auto [place, fresh] = watches_.try_emplace(peer);
  Watch& watch = place->second;
  watch.port = parsed->port;
  watch.until = now + kPatience;
  if (is_literal(parsed->host)) {
    watch.targets.try_emplace(parsed->host);
  } else if (fresh) {
    track(peer, endpoint);
    watch.lookup = resolver_.refresh(parsed->host);
    watch.lookup_until = now + kRecordsPatience;
    watch.next_look = now;
  }
  for (auto& [host, target] : watch.targets) {
    target.next_try = now;
    target.pause = kPauseMin;
  }
}

std::vector<std::uint64_t> DeathProbe::collect(Time now) {
  read_records();
  std::vector<std::uint64_t> dead;
  for (auto entry = watches_.begin(); entry != watches_.end();) {
    auto& [peer, watch] = *entry;
    const bool proven = is_proven(peer, watch, now);
    if (proven) dead.push_back(peer);
    if (!proven && now < watch.until) {
      ++entry;
      continue;
    }
    for (auto& [host, target] : watch.targets) close_connection(target);
    entry = watches_.erase(entry);
  }
  return dead;
}

void DeathProbe::read_records() {
  const std::uint64_t version = resolver_.version();
  if (std::exchange(resolver_version_, version) == version) return;
  for (auto& [peer, name] : names_) {
    const Records records = resolver_.find(name.host);
    name.finished = records.finished;
    if (records.found_by >= name.since && name.hosts.size() <= kTargetsMax)
      name.hosts.insert(records.hosts.begin(), records.hosts.end());
  }
}

bool DeathProbe::is_proven(std::uint64_t peer, Watch& watch, Time now) {
  watch.next_look = kNever;
  if (watch.lookup != 0) {
    const auto found = names_.find(peer);
    if (found == names_.end() || found->second.hosts.size() > kTargetsMax) return false;
    const Name& name = found->second;
    for (const std::string& host : name.hosts)
      watch.targets.try_emplace(host, Target{.pause = kPauseMin});
    if (name.finished < watch.lookup && now < watch.lookup_until)
      watch.next_look = now + kRecordsLook;
  }
  bool all_refuse = !watch.targets.empty();
  for (auto& [host, target] : watch.targets) {
    look(target, {host, watch.port}, now);
    all_refuse = all_refuse && target.state == State::refused;
  }
  return all_refuse && watch.next_look == kNever;
}

void DeathProbe::look(Target& target, const Endpoint& endpoint, Time now) {
  if (target.state == State::pausing && now >= target.next_try) {
    judge(target, begin_connect(target.descriptor, endpoint), now);
  } else if (target.state == State::connecting && signalled(target.descriptor, POLLOUT)) {
    int error = ETIMEDOUT;
    socklen_t size = sizeof error;
    getsockopt(target.descriptor, SOL_SOCKET, SO_ERROR, &error, &size);
    judge(target, error, now);
  } else if (target.state == State::connected && ended(target.descriptor)) {
    judge(target, ECONNRESET, now);
  }
}

void DeathProbe::judge(Target& target, int error, Time now) {
  if (error == 0 || error == EINPROGRESS) {
    target.state = error == 0 ? State::connected : State::connecting;
    return;
  }
  close_connection(target);
  target.state = error == ECONNREFUSED ? State::refused : State::pausing;
  target.next_try = now + target.pause;
  target.pause = std::min(2 * target.pause, kPauseMax);
}

void DeathProbe::close_connection(Target& target) {
  if (target.descriptor >= 0) ::close(std::exchange(target.descriptor, -1));
}

void DeathProbe::add_waits(std::vector<pollfd>& items) const {
  for (const auto& [peer, watch] : watches_) {
    for (const auto& [host, target] : watch.targets) {
      if (target.state == State::connecting) items.push_back({target.descriptor, POLLOUT, 0});
      if (target.state == State::connected) items.push_back({target.descriptor, POLLIN, 0});
    }
  }
}

Time DeathProbe::next_deadline() const {
  Time next = kNever;
  for (const auto& [peer, watch] : watches_) {
    next = std::min({next, watch.until, watch.next_look});
    for (const auto& [host, target] : watch.targets) {
      if (target.state == State::pausing) next = std::min(next, target.next_try);
    }
  }
  return next;
}

}  // namespace shardbus::transport
