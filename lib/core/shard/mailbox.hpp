// The queued messages of one entity, in order of arrival.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "base/linked_queue.hpp"

namespace shardbus::core {

// Owns its messages. T has the members `T* next`, `sequence` and `bytes`.
template <class T>
class Mailbox {
 public:
  struct Iterator {
    T& operator*() const { return *at; }
    void operator++() { at = at->next; }
    bool operator==(const Iterator&) const = default;
    T* at;
  };

  Mailbox() = default;
  Mailbox(Mailbox&& other) noexcept
      : queue_(std::exchange(other.queue_, {})),
        size_(std::exchange(other.size_, 0)),
        bytes_(std::exchange(other.bytes_, 0)) {}
  Mailbox& operator=(Mailbox&& other) noexcept {
    std::swap(queue_, other.queue_);
    std::swap(size_, other.size_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~Mailbox() {
    while (!empty()) pop();
  }

  [[nodiscard]] bool empty() const { return queue_.empty(); }
  [[nodiscard]] std::uint32_t size() const { return size_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] T* front() const { return queue_.front(); }
  [[nodiscard]] Iterator begin() const { return {front()}; }
  [[nodiscard]] Iterator end() const { return {nullptr}; }

  void push(std::unique_ptr<T> message) {
    ++size_;
    bytes_ += message->bytes;
    queue_.push(*message.release());
  }
  std::unique_ptr<T> pop() {
    --size_;
    bytes_ -= front()->bytes;
    return std::unique_ptr<T>(&queue_.pop());
  }
  // Returns a message that did not start: ahead of all with the same or a later sequence number.
  void put_back(std::unique_ptr<T> message) {
    T* before = nullptr;
    for (T* at = front(); at != nullptr && at->sequence < message->sequence; at = at->next) {
      before = at;
    }
    ++size_;
    bytes_ += message->bytes;
    queue_.insert_after(before, *message.release());
  }

  template <class Wanted>
  [[nodiscard]] T* find(Wanted wanted) const {
    T* at = front();
    while (at != nullptr && !wanted(*at)) at = at->next;
    return at;
  }
  // `message` must be in this mailbox.
  std::unique_ptr<T> take(T& message) {
    if (&message == front()) return pop();
    --size_;
    bytes_ -= message.bytes;
    queue_.erase_after(find([&](const T& at) { return at.next == &message; }));
    return std::unique_ptr<T>(&message);
  }
  template <class Wanted>
  [[nodiscard]] Mailbox take_if(const Wanted& wanted) {
    Mailbox taken;
    for (std::uint32_t left = size_; left > 0; --left) {
      Mailbox& into = wanted(*front()) ? taken : *this;
      into.push(pop());
    }
    return taken;
  }

 private:
  LinkedQueue<T> queue_;
  std::uint32_t size_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace shardbus::core
