#include "daemon/signals.hpp"

#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>
#include <utility>

#include "os/signals.hpp"

namespace shardbusd {
namespace {

int checked(int result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

}  // namespace

Background::Background(std::function<void()> work) {
  checked(done_.descriptor(), "eventfd");
  thread_ = std::thread([this, work = std::move(work)] {
    work();
    done_.signal();
  });
}

Background::~Background() {
  thread_.join();
}

Signals::Signals() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGTERM);
  sigaddset(&set, SIGINT);
  checked(-::pthread_sigmask(SIG_BLOCK, &set, nullptr), "pthread_sigmask");
  (void)std::signal(SIGPIPE, SIG_IGN);  // Cannot fail for SIGPIPE.
  descriptor_ = checked(shardbus::os::open_signals(set), "signalfd");
}

Signals::~Signals() {
  ::close(descriptor_);
}

int Signals::wait(const Background* work) {
  const int done = work == nullptr ? -1 : work->descriptor();  // poll() skips -1
  std::array<pollfd, 2> ready{pollfd{descriptor_, POLLIN, 0}, pollfd{done, POLLIN, 0}};
  while (::poll(ready.data(), ready.size(), -1) < 0 && errno == EINTR) {
  }
  // The work first: a signal that came together with its end is for what follows.
  if ((ready[1].revents & POLLIN) != 0) return 0;
  return shardbus::os::read_signal(descriptor_).value_or(SIGTERM);
}

}  // namespace shardbusd
