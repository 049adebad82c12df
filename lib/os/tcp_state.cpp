#include "os/tcp_state.hpp"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <climits>
#include <cstdlib>
#include <fstream>
#include <string>

namespace shardbus::os {

namespace {

// <netinet/tcp.h> names these, but its tcp_info lacks the counts of bytes.
constexpr int kTcpSynReceived = 3, kTcpClosed = 7;

tcp_info tcp_info_of(int socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size);
  return info;
}

}  // namespace

void limit_unsent_bytes(int socket, int bytes) {
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

bool refuse_new_connections(int listener) {
  constexpr int kBindToInterface = 62;  // SO_BINDTOIFINDEX, which older headers lack
  const int none = INT_MAX;             // no SYN arrives on this one
  return ::setsockopt(listener, SOL_SOCKET, kBindToInterface, &none, sizeof none) == 0;
}

bool has_open_handshakes(int listener) {
  sockaddr_in6 own{};  // the family and the port lie where those of IPv4 do
  socklen_t size = sizeof own;
  ::getsockname(listener, reinterpret_cast<sockaddr*>(&own), &size);
  std::ifstream table(own.sin6_family == AF_INET6 ? "/proc/self/net/tcp6" : "/proc/self/net/tcp");
  std::string skipped, local;
  int state = 0;
  while (std::getline(table, skipped) >> skipped >> local >> skipped >> std::hex >> state) {
    const char* const port = local.c_str() + (local.rfind(':') + 1);
    if (state == kTcpSynReceived && std::strtoul(port, nullptr, 16) == ntohs(own.sin6_port))
      return true;
  }
  return false;
}

bool client_sent_last(int socket) {
  const tcp_info info = tcp_info_of(socket);
  if (info.tcpi_bytes_acked == 0 && info.tcpi_unacked == 0) return info.tcpi_bytes_received > 0;
  return info.tcpi_last_data_recv < info.tcpi_last_data_sent;
}

bool has_undelivered_data(int socket) {
  int bytes = 0;  // a FIN counts as one
  return ::ioctl(socket, SIOCOUTQ, &bytes) == 0 && bytes > 1 &&
         tcp_info_of(socket).tcpi_state != kTcpClosed;
}

}  // namespace shardbus::os
