#include "core/traffic/key_sketch.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace shardbus::core {

namespace {

// One step of the Boyer-Moore majority vote.
void vote(KeyCount& key, std::string_view method, std::uint64_t votes) {
  if (key.method == method) {
    key.method_lead += votes;
  } else if (key.method_lead >= votes) {
    key.method_lead -= votes;
  } else {
    key.method = method;
    key.method_lead = votes - key.method_lead;
  }
}

std::vector<KeyCount> heaviest(std::vector<const KeyCount*> all, std::size_t limit) {
  const auto end = all.begin() + static_cast<std::ptrdiff_t>(std::min(limit, all.size()));
  std::partial_sort(all.begin(), end, all.end(), [](const KeyCount* a, const KeyCount* b) {
    return std::tie(b->messages, a->shard, a->id) < std::tie(a->messages, b->shard, b->id);
  });
  std::vector<KeyCount> top;
  for (auto one = all.begin(); one != end; ++one) top.push_back(**one);
  return top;
}

}  // namespace

void KeyCount::inspect(std::string_view called, bool is_read) {
  ++inspected;
  reads += is_read ? 1 : 0;
  vote(*this, called, 1);
}

KeyCount* KeySketch::compete(std::uint64_t hash, std::uint64_t shard, std::string_view id,
                             std::uint32_t weight) {
  if (!std::exchange(used_, true)) sets_.resize(kSets);
  Set& set = sets_[hash % kSets];
  std::size_t least = 0;
#pragma GCC unroll 4
  for (std::size_t way = 1; way < kWays; ++way) {
    if (set.keys[way].messages < set.keys[least].messages) least = way;
  }
  KeyCount& key = set.keys[least];
  if (key.messages >= weight) {
    key.messages -= weight;
    return nullptr;
  }
  const bool contested = std::exchange(set.hashes[least], hash) != 0;
  key.shard = shard;
  key.id = id;
  key.messages = weight - key.messages;
  key.inspected = key.reads = key.method_lead = key.timed = 0;
  key.timed_seconds = 0;
  key.method.clear();
  return contested ? nullptr : &key;
}

void KeySketch::add_handler_time(std::uint64_t shard, std::string_view id, double seconds) {
  KeyCount* const key = find(hash_of(shard, id));
  if (key == nullptr) return;
  ++key->timed;
  key->timed_seconds += seconds;
}

std::vector<KeyCount> KeySketch::top(std::size_t limit) const {
  if (!used_) return {};
  std::vector<const KeyCount*> all;
  for (const Set& set : sets_) {
    for (const KeyCount& key : set.keys) {
      if (key.messages > 0) all.push_back(&key);
    }
  }
  return heaviest(std::move(all), limit);
}

void KeySketch::clear() {
  if (!std::exchange(used_, false)) return;
  for (Set& set : sets_) {
    set.hashes = {};
    for (KeyCount& key : set.keys) key.messages = 0;
  }
}

std::vector<KeyCount> merge_counts(std::span<const KeyCount> counts, std::size_t limit) {
  std::map<std::pair<std::uint64_t, std::string_view>, KeyCount> sums;
  for (const KeyCount& one : counts) {
    const auto [entry, first] = sums.try_emplace({one.shard, one.id}, one);
    if (first) continue;
    KeyCount& sum = entry->second;
    sum.messages += one.messages;
    sum.inspected += one.inspected;
    sum.reads += one.reads;
    sum.timed += one.timed;
    sum.timed_seconds += one.timed_seconds;
    vote(sum, one.method, one.method_lead);
  }
  std::vector<const KeyCount*> all;
  all.reserve(sums.size());
  for (const auto& entry : sums) all.push_back(&entry.second);
  return heaviest(std::move(all), limit);
}

}  // namespace shardbus::core
