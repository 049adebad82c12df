#include "transport/keyring.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::transport {

void Keyring::enable(Keys keys, Source source) {
  enabled_ = true;
  source_ = std::move(source);
  replace(std::move(keys));
}

void Keyring::replace(Keys keys) {
  const std::lock_guard lock(mutex_);
  keys_ = std::move(keys);
}

void Keyring::refresh() {
  if (!source_) return;
  if (Result<Keys> keys = source_()) replace(std::move(*keys));
}

KeyPair Keyring::own() const {
  const std::lock_guard lock(mutex_);
  return keys_.own;
}

bool Keyring::is_node(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::find(keys_.nodes, key) != keys_.nodes.end();
}

bool Keyring::is_client(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  return keys_.clients.contains(key);
}

bool Keyring::is_subscriber(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  return keys_.subscribers.contains(key);
}

std::vector<std::string> Keyring::candidates(const std::string& address) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> keys = keys_.nodes;
  const auto known = worked_.find(address);
  const auto likeliest =
      std::ranges::find(keys, known == worked_.end() ? last_worked_ : known->second);
  if (likeliest != keys.end()) std::iter_swap(keys.begin(), likeliest);
  return keys;
}

void Keyring::remember(const std::string& address, const std::string& key) {
  constexpr std::size_t kAddressesMax = 4096;
  const std::lock_guard lock(mutex_);
  if (worked_.size() >= kAddressesMax) worked_.clear();
  worked_[address] = last_worked_ = key;
}

}  // namespace shardbus::transport
