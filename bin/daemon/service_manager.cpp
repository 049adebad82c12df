#include "daemon/service_manager.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <system_error>
#include <utility>

namespace shardbusd {
namespace {

// `name` is a path, or an abstract name after '@'. Returns 0 or an errno.
int send_datagram(const std::string& name, const std::string& message) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (name.front() != '/' && name.front() != '@') return EAFNOSUPPORT;
  if (name.size() >= sizeof address.sun_path) return ENAMETOOLONG;
  name.copy(address.sun_path, name.size());
  if (name.front() == '@') address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return errno;
  const ssize_t sent = ::sendto(descriptor, message.data(), message.size(), MSG_NOSIGNAL,
                                reinterpret_cast<const sockaddr*>(&address), size);
  const int error = sent < 0 ? errno : 0;
  ::close(descriptor);
  return error;
}

}  // namespace

ServiceManager::ServiceManager(shardbus::LogSink log) : log_(std::move(log)) {
  if (const char* name = std::getenv("NOTIFY_SOCKET")) socket_ = name;
}

void ServiceManager::ready() {
  advance(State::starting, State::ready, "READY=1");
}

// Type=notify-reload needs the time, of CLOCK_MONOTONIC.
void ServiceManager::reloading() {
  const auto now = std::chrono::floor<std::chrono::microseconds>(
      std::chrono::steady_clock::now().time_since_epoch());
  advance(State::ready, State::reloading,
          "RELOADING=1\nMONOTONIC_USEC=" + std::to_string(now.count()));
}

void ServiceManager::reloaded() {
  advance(State::reloading, State::ready, "READY=1");
}

void ServiceManager::stopping() {
  const std::lock_guard lock(mutex_);
  state_ = State::stopping;
  send("STOPPING=1");
}

void ServiceManager::advance(State from, State to, const std::string& message) {
  const std::lock_guard lock(mutex_);
  if (state_ != from) return;
  state_ = to;
  send(message);
}

void ServiceManager::send(const std::string& message) const {
  if (socket_.empty()) return;
  if (const int error = send_datagram(socket_, message); error != 0) {
    log_(shardbus::LogLevel::warn, "daemon.notify_failed",
         "NOTIFY_SOCKET " + socket_ + ": " + std::generic_category().message(error));
  }
}

}  // namespace shardbusd
