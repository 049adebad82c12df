#include "transport/key_search.hpp"

#include <utility>

#include "transport/curve.hpp"

namespace shardbus::transport {
namespace {

constexpr Duration kProbeLook = std::chrono::milliseconds(2);
constexpr Duration kProbePause = std::chrono::seconds(1);
constexpr std::string_view kCurve = "CURVE";
constexpr std::string_view kNoMechanism = "NULL";

}  // namespace

std::string KeySearch::next_key() const {
  for (std::string& key : keyring_->candidates(address_)) {
    if (!failed_.contains(key)) return std::move(key);
  }
  return {};
}

void KeySearch::prepare(Socket& socket, const std::string& address) {
  if (address != address_) {
    failed_.clear();
    evidence_ = Evidence::none;
  }
  address_ = address;
  if (!keyring_->enabled()) return;
  if (next_key().empty()) failed_.clear();  // the untried ones have been removed
  if (failed_.empty() && evidence_ == Evidence::answered) evidence_ = Evidence::round_begun;
  key_ = next_key();
  set_curve_client(socket, keyring_->own(), key_);
}

void KeySearch::on_success() {
  if (!key_.empty()) keyring_->remember(address_, key_);
  failed_.clear();
  rounds_ = 0;
  evidence_ = Evidence::none;
  probe_.reset();
  refusal_.clear();
  unreported_ = false;
  due_ = kNever;
}

bool KeySearch::on_failure(const SocketEvent& event, Time now) {
  const bool keyed = keyring_->enabled();
  if (keyed && event.kind == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) {
    keyring_->remember(address_, key_);
    failed_.clear();
    probe_.reset();
    const std::string refused = keyring_->own().public_key;
    keyring_->refresh();
    if (keyring_->own().public_key != refused) return true;
    refuse("the node does not admit the key " + refused +
           " on this port; list it in the access file, and give clients the `listen` address");
    return false;
  }
  if (keyed) {
    failed_.insert(key_);
    if (next_key().empty()) keyring_->refresh();
    if (!next_key().empty()) return true;
    failed_.clear();
    if (++rounds_ == 1) return true;  // once may be chance, such as a node that was stopping
    if (evidence_ == Evidence::round_begun) {
      evidence_ = Evidence::round_failed;
      probe_.reset();
      next_probe_ = now;
    }
  }
  if (probe_ == nullptr && now >= next_probe_) {
    next_probe_ = now + kProbePause;
    probe_ = std::make_unique<MechanismProbe>(address_, keyed ? kCurve : kNoMechanism, now);
    due_ = now;
  }
  return false;
}

bool KeySearch::advance(Time now) {
  if (probe_ != nullptr) {
    if (const std::optional<std::string> theirs = probe_->poll(now)) {
      probe_.reset();
      on_mechanism(*theirs);
    }
  }
  due_ = probe_ == nullptr ? kNever : now + kProbeLook;
  return std::exchange(unreported_, false);
}

void KeySearch::on_mechanism(const std::string& theirs) {
  const bool keyed = keyring_->enabled();
  if (theirs != kCurve) evidence_ = Evidence::none;
  if (theirs == kCurve && !keyed) {
    refuse("the node requires a key, and none is set here");
  } else if (theirs == kCurve && evidence_ == Evidence::round_failed) {
    refuse(
        "wrong server key: the node has none of the node keys known here; get its public "
        "certificate");
  } else if (theirs == kCurve) {
    if (evidence_ == Evidence::none) evidence_ = Evidence::answered;
  } else if (keyed && theirs == kNoMechanism) {
    refuse("the node has no key; give it a node_key, or connect without keys");
  } else {
    refusal_.clear();
  }
}

void KeySearch::refuse(const std::string& why) {
  const std::string text = "authentication failed: " + why;
  if (std::exchange(refusal_, text) == text) return;
  unreported_ = true;
  due_ = Time{};
}

}  // namespace shardbus::transport
