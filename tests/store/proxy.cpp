#include "store/proxy.hpp"

#include <netinet/in.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <stdexcept>
#include <vector>

namespace shardbus::store::test {
namespace {

sockaddr_in loopback(int port) {
  return {AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
}

}  // namespace

Proxy::Proxy(int target_port)
    : target_port_(target_port), listener_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address = loopback(0);
  socklen_t size = sizeof address;
  auto* name = reinterpret_cast<sockaddr*>(&address);
  if (bind(listener_, name, size) != 0 || listen(listener_, 16) != 0) {
    throw std::runtime_error("the proxy cannot listen");
  }
  getsockname(listener_, name, &size);
  port_ = ntohs(address.sin_port);
  thread_ = std::thread([this] { serve(); });
}

Proxy::~Proxy() {
  shutdown(listener_, SHUT_RDWR);
  thread_.join();
  close(listener_);
}

void Proxy::serve() {
  std::vector<std::thread> relays;
  for (int client = 0; (client = accept(listener_, nullptr, nullptr)) >= 0;) {
    relays.emplace_back([this, client] {
      const int target = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      const sockaddr_in address = loopback(target_port_);
      if (connect(target, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) {
        relay(client, target);
      }
      close(client);
      close(target);
    });
  }
  for (std::thread& one : relays) one.join();
}

void Proxy::relay(int client, int target) {
  constexpr std::string_view kSync("S\0\0\0\4", 5);
  std::array<pollfd, 3> polled{{{client, POLLIN, 0}, {target, POLLIN, 0}, {listener_, 0, 0}}};
  std::array<char, 65536> buffer{};
  bool marked = false;
  while (poll(polled.data(), polled.size(), -1) > 0 && polled[2].revents == 0) {
    const bool request = polled[0].revents != 0;
    const ssize_t size = read(request ? client : target, buffer.data(), buffer.size());
    if (size <= 0 || (mode_ == Mode::cut_reply && marked && !request)) return;
    if (mode_ == Mode::black_hole) continue;
    std::string_view bytes(buffer.data(), static_cast<std::size_t>(size));
    marked |= request && bytes.find(kMark) != std::string_view::npos;
    if (mode_ == Mode::hold_sync && marked && bytes.ends_with(kSync)) {
      bytes.remove_suffix(kSync.size());
    }
    send(request ? target : client, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }
}

}  // namespace shardbus::store::test
