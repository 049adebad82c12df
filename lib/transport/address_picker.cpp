#include "transport/address_picker.hpp"

#include <algorithm>
#include <utility>

#include "transport/ip_address.hpp"

namespace shardbus::transport {
namespace {

using std::chrono::milliseconds;

constexpr Duration kRoundPauseMin = milliseconds(250);
constexpr Duration kRoundPauseMax = milliseconds(2000);
// How long a round waits for its lookup, with and without older records to fall back on.
constexpr Duration kRefreshPatience = milliseconds(250);
constexpr Duration kFirstLookupPatience = milliseconds(2000);
constexpr std::size_t kProbesPerRound = 32;

}  // namespace

AddressPicker::AddressPicker(Resolver& resolver, Endpoint endpoint)
    : resolver_(&resolver), endpoint_(std::move(endpoint)), named_(!is_literal(endpoint_.host)) {
  if (!named_) address_ = endpoint_.text();
  on_lost();
}

void AddressPicker::on_connected() {
  due_ = kNever;
  stage_ = Stage::idle;
  prober_.reset();
  tried_.clear();
}

void AddressPicker::on_lost() {
  if (!named_ || due_ != kNever) return;
  due_ = Time{};
  pause_ = kRoundPauseMin;
}

bool AddressPicker::advance(Time now) {
  if (stage_ == Stage::idle) {
    lookup_ = resolver_->refresh(endpoint_.host);
    stage_ = Stage::resolving;
    stage_began_ = now;
  }
  if (stage_ == Stage::resolving) {
    const Records records = resolver_->find(endpoint_.host);
    const std::vector<std::string>& hosts = records.hosts;
    const Duration patience = hosts.empty() ? kFirstLookupPatience : kRefreshPatience;
    if (records.finished < lookup_ && now - stage_began_ < patience) return keep_waiting(now);
    trouble_ = hosts.empty() ? unresolved(endpoint_.host, records) : "";
    if (hosts.empty()) return end_round(address_, now);
    if (hosts.size() == 1) return end_round(Endpoint{hosts.front(), endpoint_.port}.text(), now);
    start_probes(hosts, now);
  }
  const std::optional<std::string> picked = read_probes(now);
  return picked ? end_round(*picked, now) : keep_waiting(now);
}

// In parallel, because a record that drops packets would otherwise hold up those behind it.
void AddressPicker::start_probes(const std::vector<std::string>& hosts, Time now) {
  std::set<std::string> all;
  candidates_.clear();
  for (const std::string& host : hosts) {
    candidates_.push_back(Endpoint{host, endpoint_.port}.text());
    all.insert(candidates_.back());
  }
  fallback_ = all.contains(address_) ? address_ : candidates_.front();
  std::erase_if(tried_, [&all](const std::string& address) { return !all.contains(address); });
  if (tried_.size() == all.size()) tried_.clear();
  std::erase_if(candidates_, [this](const std::string& one) { return tried_.contains(one); });
  probes_left_ = std::min(candidates_.size(), kProbesPerRound);
  prober_ = std::make_unique<Prober>();
  for (std::size_t i = 0; i < probes_left_; ++i) prober_->start(i, candidates_[i], now);
  stage_ = Stage::probing;
  stage_began_ = now;
}

std::optional<std::string> AddressPicker::read_probes(Time now) {
  std::optional<std::string> picked;
  for (const Prober::Finding& finding : prober_->collect(now)) {
    --probes_left_;
    const bool accepts = finding.outcome == Prober::Outcome::connected;
    if (accepts && picked) continue;  // keeps its turn
    tried_.insert(candidates_[finding.peer]);
    if (accepts) picked = candidates_[finding.peer];
  }
  // ZeroMQ then retries the fallback, and reports its failures as it does for a literal.
  if (!picked && probes_left_ == 0) return fallback_;
  return picked;
}

// Polling keeps the owners' loops simple, and happens only while there is no connection.
bool AddressPicker::keep_waiting(Time now) {
  due_ = now + std::clamp<Duration>((now - stage_began_) / 2, milliseconds(1), milliseconds(50));
  return false;
}

bool AddressPicker::end_round(const std::string& address, Time now) {
  const bool changed = address != address_;
  address_ = address;
  stage_ = Stage::idle;
  prober_.reset();
  due_ = now + (changed ? 2 * pause_ : pause_);  // a new address needs time for its handshake
  pause_ = std::min(2 * pause_, kRoundPauseMax);
  return changed;
}

}  // namespace shardbus::transport
