#include "os/tcp_traffic.hpp"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>

namespace shardbus::os {
namespace {

constexpr std::uint32_t kEstablished = 1U << 1;  // of the kernel's TCP states

class Netlink {
 public:
  Netlink() : descriptor_(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)) {
    if (descriptor_ < 0) fail("netlink");
  }
  ~Netlink() { ::close(descriptor_); }
  Netlink(const Netlink&) = delete;
  Netlink& operator=(const Netlink&) = delete;

  void ask_for_connections() const {
    struct {
      nlmsghdr header;
      inet_diag_req_v2 request;
    } question{};
    question.header = {sizeof question, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, 0, 0};
    question.request.sdiag_family = AF_INET;
    question.request.sdiag_protocol = IPPROTO_TCP;
    question.request.idiag_ext = 1U << (INET_DIAG_INFO - 1);
    question.request.idiag_states = kEstablished;
    if (::send(descriptor_, &question, sizeof question, 0) < 0) fail("netlink");
  }
  [[nodiscard]] std::size_t read(void* buffer, std::size_t size) const {
    const ssize_t got = ::recv(descriptor_, buffer, size, 0);
    if (got <= 0) fail("netlink");
    return static_cast<std::size_t>(got);
  }

 private:
  [[noreturn]] static void fail(const char* what) {
    throw std::system_error(errno, std::generic_category(), what);
  }
  int descriptor_;
};

void add_connection(const nlmsghdr* header, std::map<std::uint16_t, TcpTraffic>& ports) {
  const auto* connection = static_cast<const inet_diag_msg*>(NLMSG_DATA(header));
  auto left = static_cast<int>(header->nlmsg_len - NLMSG_LENGTH(sizeof *connection));
  const auto* part = reinterpret_cast<const rtattr*>(connection + 1);
  for (; RTA_OK(part, left); part = RTA_NEXT(part, left)) {
    if (part->rta_type != INET_DIAG_INFO) continue;
    tcp_info info{};  // of an older kernel it is shorter
    std::memcpy(&info, RTA_DATA(part), std::min<std::size_t>(sizeof info, RTA_PAYLOAD(part)));
    TcpTraffic& traffic = ports[ntohs(connection->id.idiag_sport)];
    traffic.bytes += info.tcpi_bytes_acked;
    traffic.packets += info.tcpi_data_segs_out;
  }
}

}  // namespace

std::map<std::uint16_t, TcpTraffic> sent_by_port() {
  std::map<std::uint16_t, TcpTraffic> ports;
  const Netlink netlink;
  netlink.ask_for_connections();
  alignas(nlmsghdr) std::array<char, 32'768> buffer{};
  while (true) {
    auto left = netlink.read(buffer.data(), buffer.size());
    const auto* header = reinterpret_cast<const nlmsghdr*>(buffer.data());
    for (; NLMSG_OK(header, left); header = NLMSG_NEXT(header, left)) {
      if (header->nlmsg_type == NLMSG_DONE) return ports;
      if (header->nlmsg_type == NLMSG_ERROR)
        throw std::system_error(EIO, std::generic_category(), "netlink: no answer");
      add_connection(header, ports);
    }
  }
}

}  // namespace shardbus::os
