#include "transport/unix_socket.hpp"

#include <sys/socket.h>
#include <unistd.h>
#include <optional>

#include "os/unix_socket.hpp"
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
  const Descriptor probe(AF_UNIX, SOCK_STREAM);
  const std::optional<uid_t> user = os::user_listening_at(probe.get(), name);
  return user && (*user == 0 || (*user == geteuid() && *user != kNobody));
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
