#include "transport/poll_set.hpp"

#include <poll.h>

namespace shardbus::transport {

PollSet::PollSet() {
  watch(wakeup_.descriptor());
  home_.add(all_.descriptor(), os::Interest::input);
}

void PollSet::watch(int descriptor) const {
  all_.add(descriptor, os::Interest::input);
}

void PollSet::unwatch(int descriptor) const {
  all_.remove(descriptor);
}

bool PollSet::wait_at_home(std::chrono::milliseconds timeout) const {
  os::Events<1> events;
  return home_.wait(events, static_cast<int>(timeout.count())) != 0;
}

void PollSet::lend(bool lent) const {
  home_.change(all_.descriptor(), lent ? os::Interest::none : os::Interest::input);
}

void PollSet::wait(Ready& ready, std::chrono::milliseconds timeout) const {
  os::Events<64> events;
  const int count = all_.wait(events, static_cast<int>(timeout.count()));
  ready.clear();
  for (int i = 0; i < count; ++i) {
    const int descriptor = events.descriptor(i);
    if (descriptor == wakeup_.descriptor()) wakeup_.clear();
    ready.descriptors.push_back(descriptor);
  }
  ready.all = count == 0 && timeout.count() > 0;
}

void PollSet::wait_for_wake(std::chrono::milliseconds timeout) const {
  pollfd wakeup{wakeup_.descriptor(), POLLIN, 0};
  poll(&wakeup, 1, static_cast<int>(timeout.count()));
}

}  // namespace shardbus::transport
