// A map for large durable states: a commit writes only its changed entries. See
// lib/docs/state/large-states.md.
#pragma once

#include <list>
#include <map>

#include "shardbus/values/patcher.hpp"

namespace shardbus {

// Owns its entries, and keeps them in the order of insertion, as in the other languages. It hands
// out only const references, so no change goes unnoticed. Keys need `<`; a lookup is logarithmic.
//
// Threads: as a standard container. Errors: `at` throws std::out_of_range.
template <class Key, class Value>
class Map {
 public:
  // NOLINTBEGIN(readability-identifier-naming): those of a standard container
  using key_type = Key;
  using mapped_type = Value;
  using value_type = std::pair<const Key, Value>;
  using const_iterator = typename std::list<value_type>::const_iterator;
  using iterator = const_iterator;
  // NOLINTEND(readability-identifier-naming)

  // What `map[key]` returns. It can only be assigned to; read with `at` or `find`.
  struct Assignment {
    // NOLINTNEXTLINE(misc-unconventional-assign-operator)
    void operator=(Value value) && { map.insert_or_assign(key, std::move(value)); }
    Map& map;
    const Key& key;
  };

  Map() = default;
  Map(std::initializer_list<value_type> entries) {
    for (const auto& [key, value] : entries) insert_or_assign(key, value);
  }
  Map(const Map& other) requires std::is_copy_constructible_v<Value> {
    for (const auto& [key, value] : other) insert_or_assign(key, value);
  }
  Map(Map&& other) noexcept { swap(other); }
  Map& operator=(Map other) noexcept {
    swap(other);
    return *this;
  }
  ~Map() = default;

  [[nodiscard]] const_iterator begin() const { return entries_.begin(); }
  [[nodiscard]] const_iterator end() const { return entries_.end(); }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] bool contains(const Key& key) const { return index_.contains(key); }
  [[nodiscard]] const Value& at(const Key& key) const { return index_.at(key).entry->second; }
  [[nodiscard]] const_iterator find(const Key& key) const {
    const auto found = index_.find(key);
    return found == index_.end() ? end() : const_iterator(found->second.entry);
  }
  // The order of the entries does not matter.
  friend bool operator==(const Map& left, const Map& right) {
    return left.size() == right.size() &&
           std::all_of(left.begin(), left.end(), [&](const value_type& one) {
             return right.contains(one.first) && right.at(one.first) == one.second;
           });
  }

  [[nodiscard]] Assignment operator[](const Key& key) { return {*this, key}; }
  // True if the key is new.
  bool insert_or_assign(const Key& key, Value value) {
    const auto found = index_.find(key);
    if (found == index_.end()) {
      const auto entry = entries_.emplace(entries_.end(), key, std::move(value));
      note_set(index_.emplace(key, Slot{entry}).first->second);
      return true;
    }
    Value& held = found->second.entry->second;
    if constexpr (std::is_integral_v<Value> || std::is_same_v<Value, std::string>) {
      if (held == value) return false;
    }
    note_set(found->second);
    held = std::move(value);
    return false;
  }
  // Calls `change(Value&)`, on a default value if the key is new. It must not keep the reference.
  template <class Edit>
  void update(const Key& key, Edit&& change) {
    if (!contains(key)) insert_or_assign(key, Value());
    const Slot& slot = index_.at(key);
    note_set(slot);
    std::forward<Edit>(change)(slot.entry->second);
  }
  const_iterator erase(const_iterator entry) {
    note({entry->first, true});
    index_.erase(entry->first);
    return entries_.erase(entry);
  }
  std::size_t erase(const Key& key) {
    const auto entry = find(key);
    if (entry == end()) return 0;
    erase(entry);
    return 1;
  }
  void clear() {
    if (!empty()) *this = Map();
  }
  void swap(Map& other) noexcept {
    entries_.swap(other.entries_);
    index_.swap(other.index_);
    tracking_ = other.tracking_ = false;
  }

 private:
  friend class detail::PatchPacker;
  using Packer = msgpack::packer<detail::ExactStream>;
  struct Slot {
    typename std::list<value_type>::iterator entry;
    mutable bool noted = false;
  };
  struct Change {
    Key key;  // as the entry has it: an equal key may pack differently
    bool removed = false;
  };

  void note_set(const Slot& slot) {
    if (!std::exchange(slot.noted, true)) note({slot.entry->first});
  }
  // Once the changes outnumber the entries, the whole map is shorter.
  void note(Change change) {
    tracking_ = tracking_ && changes_.size() <= size();
    if (tracking_) changes_.push_back(std::move(change));
  }

  // Writes what changed since the last call. False: it wrote the whole map instead.
  bool pack_changes(Packer& to, bool whole) const {
    static const bool kTrackable = !detail::may_change_through_const(detail::shape_of<Map>());
    const std::vector<Change> changes = std::exchange(changes_, {});
    if (!std::exchange(tracking_, kTrackable) || whole) {
      for (const auto& [key, slot] : index_) slot.noted = false;
      to.pack(*this);
      return false;
    }
    msgpack::sbuffer buffer(detail::kSmallBuffer);
    Packer edit(buffer);
    edit.pack_array(msgpack::checked_get_container_size(changes.size()));
    for (const Change& change : changes) {
      const auto found = change.removed ? index_.end() : index_.find(change.key);
      edit.pack_array(found == index_.end() ? 1 : 2).pack(change.key);
      if (found == index_.end()) continue;
      edit.pack(found->second.entry->second);
      found->second.noted = false;
    }
    detail::append_packed(to.pack_ext(buffer.size(), detail::kEditExtension),
                          {buffer.data(), buffer.size()});
    return true;
  }

  std::list<value_type> entries_;
  std::map<Key, Slot> index_;
  mutable std::vector<Change> changes_;
  mutable bool tracking_ = false;
};

}  // namespace shardbus

template <class Key, class Value>
struct msgpack::v1::adaptor::pack<shardbus::Map<Key, Value>, void> {
  template <class Stream>
  msgpack::packer<Stream>& operator()(msgpack::packer<Stream>& to,
                                      const shardbus::Map<Key, Value>& map) const {
    to.pack_map(msgpack::checked_get_container_size(map.size()));
    for (const auto& [key, value] : map) to.pack(key).pack(value);
    return to;
  }
};
