#include "transport/accepted.hpp"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include <cerrno>
#include <cstddef>
#include <cstring>

#include "transport/ip_address.hpp"
#include "transport/unix_socket.hpp"

namespace shardbus::transport {
namespace {

std::uint64_t inode_of(int descriptor) {
  struct stat status {};
  return fstat(descriptor, &status) == 0 ? status.st_ino : 0;
}

bool is_at(int descriptor, const std::string& endpoint) {
  SocketAddress address;
  if (getsockname(descriptor, address.get(), &address.size) != 0) return false;
  if (address.family() == AF_UNIX) {
    constexpr std::size_t kNameAt = offsetof(sockaddr_un, sun_path) + 1;  // after the leading 0
    if (address.size <= kNameAt) return false;
    const std::string name(reinterpret_cast<const char*>(address.get()) + kNameAt,
                           address.size - kNameAt);
    return "ipc://@" + name == unix_socket_of(endpoint);
  }
  sockaddr_in internet{};  // IPv6 has its port at the same offset
  std::memcpy(&internet, address.get(), sizeof internet);
  return endpoint.ends_with(":" + std::to_string(ntohs(internet.sin_port)));
}

}  // namespace

Accepted Accepted::at(int descriptor, const std::string& endpoint) {
  const std::uint64_t inode = inode_of(descriptor);
  return is_at(descriptor, endpoint) ? Accepted{descriptor, inode} : Accepted{};
}

bool Accepted::is_behind(int duplicate) const {
  return inode != 0 && inode_of(duplicate) == inode;
}

std::string Accepted::peer() const {
  SocketAddress address;
  if (getpeername(descriptor, address.get(), &address.size) != 0) return "unknown";
  return address.family() == AF_UNIX ? "unix" : address.host();
}

void Accepted::cut() const {
  if (ended()) return;  // closing a duplicate of some file would drop its POSIX locks
  // Pinned by the duplicate, so that the check and the cut mean the same connection. With no
  // descriptor to spare, cutting matters more than that.
  const int pinned = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  const int used = pinned < 0 && errno == EMFILE ? descriptor : pinned;
  if (is_behind(used)) shutdown(used, SHUT_RDWR);
  if (pinned >= 0) ::close(pinned);
}

}  // namespace shardbus::transport
