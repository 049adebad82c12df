// Orders entities by use, for idle timeouts and eviction. Every operation takes constant time.
//
// With a protected share this is a segmented LRU (Karedla, Love and Wherry, 1994): a second use
// protects an item, and unprotected items are evicted first. Demoted items have their own list, so
// that each list stays sorted by time.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/time.hpp"

namespace shardbus::core {

template <class T>
class UsageOrder {
 public:
  using Handle = std::uint32_t;  // 0: none

  UsageOrder() : nodes_(kLists) {
    for (Handle list = 0; list < kLists; ++list) nodes_[list].previous = nodes_[list].next = list;
  }

  // 0 gives a plain LRU.
  void protect_up_to(std::size_t items) { protected_max_ = items; }

  Handle add(T item, Time now) {
    if (free_ == 0) {
      free_ = static_cast<Handle>(nodes_.size());
      nodes_.emplace_back();
    }
    const Handle handle = free_;
    free_ = nodes_[handle].next;
    nodes_[handle] = {item, now};
    link(handle, kProbation);
    return handle;
  }
  void remove(Handle handle) {
    unlink(handle);
    nodes_[handle].next = free_;
    free_ = handle;
  }
  void use(Handle handle, Time now) {
    relink(handle, protected_max_ > 0 ? kProtected : kProbation, now);
    if (sizes_[kProtected] <= protected_max_) return;
    const Handle oldest = nodes_[kProtected].next;
    relink(oldest, kDemoted, nodes_[oldest].used);
  }
  // Restarts the idle time without counting as another use.
  void refresh(Handle handle, Time now) {
    relink(handle, nodes_[handle].list == kProtected ? kProtected : kProbation, now);
  }

  [[nodiscard]] std::size_t size() const { return sizes_[0] + sizes_[1] + sizes_[2]; }
  // Neither when empty.
  [[nodiscard]] const T& victim() const {
    return nodes_[size() > sizes_[kProtected] ? oldest_unprotected() : oldest()].item;
  }
  [[nodiscard]] const T& idlest() const { return nodes_[oldest()].item; }
  // kNever when empty.
  [[nodiscard]] Time idlest_since() const { return nodes_[oldest()].used; }
  // Visits the items that were last used by `until`, unprotected and old ones first, for as long as
  // `visit` returns true. That may remove its own item.
  template <class Visit>
  void visit_oldest(Time until, Visit visit) {
    for (const Handle list : {kDemoted, kProbation, kProtected}) {
      for (Handle at = nodes_[list].next; at != list && nodes_[at].used <= until;) {
        const T item = nodes_[at].item;
        at = nodes_[at].next;
        if (!visit(item)) return;
      }
    }
  }

 private:
  // The first nodes are the sentinels of these circular lists.
  static constexpr Handle kProbation = 0, kDemoted = 1, kProtected = 2, kLists = 3;

  struct Node {
    T item{};
    Time used = kNever;
    Handle previous = 0, next = 0, list = 0;
  };

  [[nodiscard]] Handle older(Handle a, Handle b) const {
    return nodes_[a].used <= nodes_[b].used ? a : b;
  }
  [[nodiscard]] Handle oldest_unprotected() const {
    return older(nodes_[kDemoted].next, nodes_[kProbation].next);
  }
  [[nodiscard]] Handle oldest() const {
    return older(oldest_unprotected(), nodes_[kProtected].next);
  }
  void link(Handle handle, Handle list) {
    Node& node = nodes_[handle];
    node.next = node.list = list;
    node.previous = nodes_[list].previous;
    nodes_[node.previous].next = nodes_[list].previous = handle;
    ++sizes_[list];
  }
  void unlink(Handle handle) {
    const Node& node = nodes_[handle];
    nodes_[node.previous].next = node.next;
    nodes_[node.next].previous = node.previous;
    --sizes_[node.list];
  }
  void relink(Handle handle, Handle list, Time used) {
    unlink(handle);
    nodes_[handle].used = used;
    link(handle, list);
  }

  std::vector<Node> nodes_;
  std::array<std::size_t, kLists> sizes_{};
  std::size_t protected_max_ = 0;
  Handle free_ = 0;
};

}  // namespace shardbus::core
