#include "sim/stored_tells.hpp"

namespace shardbus::sim {

// A repeat may come from any caller, and goes behind whatever was stored meanwhile.
bool StoredTells::Tell::precedes(const Tell& other) const {
  if (acknowledged < other.sent) return true;
  return sender == other.sender && sent < other.sent && !repeated && !other.repeated;
}

void StoredTells::sent(std::size_t request, NodeKey sender) {
  const auto [at, first] = tells_.emplace(request, Tell{sender, ++steps_});
  at->second.repeated |= !first && at->second.acknowledged > steps_;
}

void StoredTells::acknowledged(std::size_t request) {
  Tell& tell = tells_.at(request);
  tell.acknowledged = std::min(tell.acknowledged, ++steps_);
  ledger_.count("stored_tells");
  refused_.erase(request);
}

void StoredTells::refused(std::size_t request) {
  ledger_.count("full_queues");
  if (books_.request(request).retried) refused_.insert(request);
}

bool StoredTells::is_held_back(std::size_t account) const {
  return std::ranges::any_of(
      refused_, [&](std::size_t request) { return books_.request(request).account == account; });
}

void StoredTells::landed(const store::EntityWrite& write) {
  for (const store::DeadLetter& letter : write.dead_letters) {
    ledger_.fail("a stored tell to " + write.id +
                 " became a dead letter: " + Status(letter.code, letter.text).message());
  }
}

std::function<void()> StoredTells::detach_standby() {
  return [this, detached = steps_] {
    for (auto& [request, tell] : tells_) tell.may_be_lost |= tell.acknowledged > detached;
  };
}

std::string StoredTells::unfinished() const {
  for (const auto& [number, tell] : tells_) {
    const BankRequest& request = books_.request(number);
    if (!tell.is_owed() || request.posting != 0) continue;
    return "request " + std::to_string(number) + " to " + Books::id_of(request.account) +
           " was enqueued, but is not applied";
  }
  return {};
}

void StoredTells::check_order() const {
  std::map<std::size_t, std::map<std::uint64_t, std::size_t>> applied;  // by account and revision
  for (const auto& [number, tell] : tells_) {
    const BankRequest& request = books_.request(number);
    if (tell.is_owed()) applied[request.account][books_.posting(request.posting).revision] = number;
  }
  for (const auto& [account, requests] : applied) {
    for (auto early = requests.begin(); early != requests.end(); ++early) {
      for (auto late = std::next(early); late != requests.end(); ++late) {
        if (!tells_.at(late->second).precedes(tells_.at(early->second))) continue;
        return ledger_.fail("the enqueued request " + std::to_string(early->second) + " to " +
                            Books::id_of(account) + " overtook " + std::to_string(late->second));
      }
    }
  }
}

}  // namespace shardbus::sim
