#include "http/server/listener.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <system_error>
#include <vector>

#include "transport/endpoint.hpp"

namespace shardbus::http {

namespace {

// Returns the error number, or 0.
int bind_and_listen(const addrinfo& address, Descriptor& socket) {
  socket = Descriptor(::socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int on = 1;
  const bool listens = socket.get() >= 0 &&
                       ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                       ::bind(socket.get(), address.ai_addr, address.ai_addrlen) == 0 &&
                       ::listen(socket.get(), SOMAXCONN) == 0;
  return listens ? 0 : errno;
}

std::string url_of(const Descriptor& socket) {
  sockaddr_storage bound{};
  socklen_t size = sizeof bound;
  auto* const address = reinterpret_cast<sockaddr*>(&bound);
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  ::getsockname(socket.get(), address, &size);
  ::getnameinfo(address, size, host.data(), host.size(), port.data(), port.size(),
                NI_NUMERICHOST | NI_NUMERICSERV);
  const std::string name = host.data();
  return "http://" + (bound.ss_family == AF_INET6 ? "[" + name + "]" : name) + ":" + port.data();
}

}  // namespace

Result<Listener> listen_at(const std::string& address) {
  const auto parsed = transport::parse_endpoint(address);
  if (!parsed) return parsed.error();
  const std::string host = parsed->host == "*" ? "0.0.0.0" : parsed->host;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  const std::string port = std::to_string(parsed->port);
  if (const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &list); error != 0)
    return Status(Errc::bad_address, address + " cannot be resolved: " + ::gai_strerror(error));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  std::vector<const addrinfo*> candidates;
  for (const addrinfo* one = list; one != nullptr; one = one->ai_next) candidates.push_back(one);
  std::stable_partition(candidates.begin(), candidates.end(),
                        [](auto* one) { return one->ai_family == AF_INET; });
  int error = EADDRNOTAVAIL;
  for (const addrinfo* const one : candidates) {
    Descriptor socket;
    error = bind_and_listen(*one, socket);
    if (error == EADDRINUSE) return Status(Errc::address_in_use, address + "; choose another port");
    if (error != 0) continue;
    std::string url = url_of(socket);
    return Listener{std::move(socket), std::move(url)};
  }
  return Status(error == EMFILE || error == ENFILE ? Errc::exhausted : Errc::bad_address,
                address + ": " + std::generic_category().message(error) +
                    "; use an address of this machine, and a port that this user may open");
}

}  // namespace shardbus::http
