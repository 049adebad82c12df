// Fair queueing among entity types, and between asks and background work.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <map>
#include <vector>

#include "base/invariant.hpp"
#include "base/time.hpp"

namespace shardbus::core {

// Who waits for the work: a caller, nobody, or another handler.
enum class WorkClass : std::uint8_t { ask, background, awaited };

struct Flow {
  std::uint32_t type = 0;
  WorkClass of = WorkClass::ask;
  std::uint32_t database = 0;
  friend auto operator<=>(const Flow&, const Flow&) = default;
};

// A FIFO list that allocates nothing. It and its places may be destroyed in any order.
template <class T>
class Line {
 public:
  // An item's position in at most one line.
  class Place {
   public:
    Place() = default;
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;
    ~Place() { leave(); }

    [[nodiscard]] bool waits() const { return line_ != nullptr; }
    void leave() {
      if (line_ == nullptr) return;
      (before_ == nullptr ? line_->first_ : before_->after_) = after_;
      (after_ == nullptr ? line_->last_ : after_->before_) = before_;
      line_ = nullptr;
    }

   private:
    friend class Line;
    Line* line_ = nullptr;
    Place* before_ = nullptr;
    Place* after_ = nullptr;
    T* item_ = nullptr;
  };
  enum class End : bool { back, front };

  Line() = default;
  Line(const Line&) = delete;
  Line& operator=(const Line&) = delete;
  ~Line() {
    while (!empty()) pop();
  }

  [[nodiscard]] bool empty() const { return first_ == nullptr; }
  // An item that is in this line already keeps its position.
  void join(Place& place, T& item, End end = End::back) {
    if (place.line_ == this) return;
    place.leave();
    place.line_ = this;
    place.item_ = &item;
    place.before_ = end == End::back ? last_ : nullptr;
    place.after_ = end == End::back ? nullptr : first_;
    (place.before_ == nullptr ? first_ : place.before_->after_) = &place;
    (place.after_ == nullptr ? last_ : place.after_->before_) = &place;
  }
  T& pop() {
    invariant(!empty(), "only a line with items is served");
    T& item = *first_->item_;
    first_->leave();
    return item;
  }
  // Stops when `visit` returns false.
  template <class Visit>
  void visit_while(Visit visit) const {
    for (const Place* at = first_; at != nullptr && visit(*at->item_);) at = at->after_;
  }

 private:
  Place* first_ = nullptr;
  Place* last_ = nullptr;
};

// Start-time fair queueing. Flows that wait get equal handler time, and each is served in order. A
// flow saves nothing up while it is idle, but goes next when it returns.
template <class T>
class FairQueue {
 public:
  using Place = typename Line<T>::Place;
  using End = typename Line<T>::End;

  void join(Place& place, T& item, Flow flow, End end = End::back) {
    Account& account = accounts_[flow];
    account.flow = flow;
    account.line.join(place, item, end);
    if (!account.listed) waiting_.push_back(&account);
    account.listed = true;
  }

  // The next item among the flows that `may_go` accepts, or null.
  template <class MayGo>
  T* pop(MayGo may_go) {
    std::erase_if(waiting_, [](Account* one) { return !(one->listed = !one->line.empty()); });
    Account* next = nullptr;
    for (Account* const one : waiting_) {
      if ((next == nullptr || one->served < next->served) && may_go(one->flow)) next = one;
    }
    if (next == nullptr) return nullptr;
    clock_ = next->served = std::max(next->served, clock_);
    last_ = next;
    return &next->line.pop();
  }

  // Bills the flow of the last `pop`. One very long handler must not silence its flow for as long.
  void charge(Duration cost) {
    invariant(last_ != nullptr, "only a flow that was served is charged");
    last_->served +=
        std::clamp<Duration>(cost, std::chrono::microseconds(1), std::chrono::milliseconds(250));
  }

  template <class Wanted>
  [[nodiscard]] bool any(Wanted wanted) const {
    for (const Account* const one : waiting_) {
      if (!one->line.empty() && wanted(one->flow)) return true;
    }
    return false;
  }
  [[nodiscard]] bool empty() const {
    return !any([](Flow) { return true; });
  }

 private:
  struct Account {
    Flow flow;
    Line<T> line;
    Duration served{};
    bool listed = false;
  };

  std::map<Flow, Account> accounts_;
  std::vector<Account*> waiting_;  // some may have become empty
  Account* last_ = nullptr;
  Duration clock_{};
};

}  // namespace shardbus::core
