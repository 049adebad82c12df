// Waits for many descriptors at once: an epoll set.
#pragma once

#include <sys/epoll.h>
#include <unistd.h>
#include <array>
#include <cstddef>
#include <cstdint>

namespace shardbus::os {

enum class Interest : std::uint32_t {
  none = 0,
  input = EPOLLIN,                     // reported for as long as there is some
  output = EPOLLOUT,                   // likewise, while there is room for some
  hangup = EPOLLRDHUP | EPOLLONESHOT,  // the peer has closed its side; reported once
};

// Room for the result of one wait. Each entry holds what was given to Poller::add: the tag, or
// without one the descriptor.
template <std::size_t Capacity>
class Events {
 public:
  [[nodiscard]] int descriptor(int index) const { return at(index).fd; }
  [[nodiscard]] void* tag(int index) const { return at(index).ptr; }

 private:
  friend class Poller;
  [[nodiscard]] epoll_data_t at(int index) const {
    return events_[static_cast<std::size_t>(index)].data;
  }
  std::array<epoll_event, Capacity> events_;
};

// Any thread may change the set while another waits. Each function is one system call.
class Poller {
 public:
  Poller() : descriptor_(::epoll_create1(EPOLL_CLOEXEC)) {}
  ~Poller() { ::close(descriptor_); }
  Poller(const Poller&) = delete;
  Poller& operator=(const Poller&) = delete;

  bool add(int descriptor, Interest interest) const {
    return control(EPOLL_CTL_ADD, descriptor, interest, untagged(descriptor));
  }
  bool add(int descriptor, Interest interest, void* tag) const {
    return control(EPOLL_CTL_ADD, descriptor, interest, {.ptr = tag});
  }
  // For a descriptor that was added without a tag.
  void change(int descriptor, Interest interest) const {
    control(EPOLL_CTL_MOD, descriptor, interest, untagged(descriptor));
  }
  void remove(int descriptor) const {
    ::epoll_ctl(descriptor_, EPOLL_CTL_DEL, descriptor, nullptr);
  }

  // Returns the number of events: 0 after the timeout, and -1 if a signal interrupted the wait.
  // A timeout of -1 never ends.
  template <std::size_t Capacity>
  int wait(Events<Capacity>& events, int timeout_ms) const {
    return ::epoll_wait(descriptor_, events.events_.data(), Capacity, timeout_ms);
  }

  // It has input while the set has events, so one set can be a member of another.
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  static epoll_data_t untagged(int descriptor) {
    epoll_data_t data{};
    data.fd = descriptor;
    return data;
  }
  bool control(int operation, int descriptor, Interest interest, epoll_data_t data) const {
    epoll_event event{static_cast<std::uint32_t>(interest), data};
    return ::epoll_ctl(descriptor_, operation, descriptor, &event) == 0;
  }

  int descriptor_;
};

}  // namespace shardbus::os
