#include "transport/unix_socket.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <cstddef>
#include <cstring>

#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"

namespace shardbus::transport {
namespace {

class Descriptor {
 public:
  Descriptor(int family, int type)
      : number_(socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {}
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  [[nodiscard]] int get() const { return number_; }

 private:
  int number_;
};

// Whether the address is one of this machine: what is sent there comes from it, too. Nothing is.
bool is_ours(const std::string& host) {
  const std::optional<SocketAddress> wanted = socket_address(host, 1);
  if (!wanted) return false;
  const Descriptor probe(wanted->family(), SOCK_DGRAM);
  SocketAddress source;
  return connect(probe.get(), wanted->get(), wanted->size) == 0 &&
         getsockname(probe.get(), source.get(), &source.size) == 0 && source.host() == host;
}

std::string name_of(const Endpoint& endpoint) {
  return "shardbus/" + endpoint.host + ":" + std::to_string(endpoint.port);
}

// In a user namespace every user that has no number there has this one.
constexpr uid_t kNobody = 65534;

// Whether a process of this user, or of root, listens at the name.
bool listens(const std::string& name) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path + 1, name.data(), name.size());  // behind a 0: an abstract name
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  const Descriptor probe(AF_UNIX, SOCK_STREAM);
  if (connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), size) != 0) return false;
  ucred peer{};
  socklen_t peer_size = sizeof peer;
  return getsockopt(probe.get(), SOL_SOCKET, SO_PEERCRED, &peer, &peer_size) == 0 &&
         (peer.uid == 0 || (peer.uid == geteuid() && peer.uid != kNobody));
}

}  // namespace

std::string unix_socket_of(const std::string& bound) {
  const Result<Endpoint> endpoint = parse_endpoint(bound);
  return endpoint ? "ipc://@" + name_of(*endpoint) : std::string();
}

std::string nearest(const std::string& endpoint) {
  const Result<Endpoint> wanted = parse_endpoint(endpoint);
  if (!wanted || !is_ours(wanted->host)) return endpoint;
  for (const std::string& host : {wanted->host, std::string("0.0.0.0"), std::string("::")}) {
    if (host == "0.0.0.0" && is_ipv6(wanted->host)) continue;
    const std::string name = name_of({host, wanted->port});
    if (listens(name)) return "ipc://@" + name;
  }
  return endpoint;
}

}  // namespace shardbus::transport
