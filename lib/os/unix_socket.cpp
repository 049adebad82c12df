#include "os/unix_socket.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <cstddef>
#include <cstring>

namespace shardbus::os {

std::optional<uid_t> user_listening_at(int socket, const std::string& name) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path + 1, name.data(), name.size());  // behind a 0: an abstract name
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  if (::connect(socket, reinterpret_cast<const sockaddr*>(&address), size) != 0)
    return std::nullopt;
  ucred peer{};
  socklen_t peer_size = sizeof peer;
  if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &peer_size) != 0) return std::nullopt;
  return peer.uid;
}

}  // namespace shardbus::os
