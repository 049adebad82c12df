// A FIFO queue linked through its elements' `next` member, so that it allocates nothing.
#pragma once

#include <cstddef>
#include <utility>

namespace shardbus {

// Does not own its elements. An element is in at most one queue.
template <class T>
class LinkedQueue {
 public:
  [[nodiscard]] bool empty() const { return head_ == nullptr; }
  [[nodiscard]] T* front() const { return head_; }

  void push(T& item) {
    item.next = nullptr;
    (head_ == nullptr ? head_ : tail_->next) = &item;
    tail_ = &item;
  }
  // Not when empty.
  T& pop() { return *std::exchange(head_, head_->next); }

  // In both, a null `before` stands for the front.
  void insert_after(T* before, T& item) {
    item.next = std::exchange(before == nullptr ? head_ : before->next, &item);
    if (item.next == nullptr) tail_ = &item;
  }
  void erase_after(T* before) {
    T*& link = before == nullptr ? head_ : before->next;
    link = link->next;
    if (link == nullptr) tail_ = before;
  }

 private:
  T* head_ = nullptr;
  T* tail_ = nullptr;  // meaningless while empty
};

}  // namespace shardbus
