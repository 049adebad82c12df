#include "daemon/address_checks.hpp"

#include <net/if.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <optional>

#include "common/address.hpp"
#include "daemon/options.hpp"

namespace shardbusd {
namespace {

using shardbus_tools::Address;
using Problems = std::vector<AddressProblem>;

constexpr int kPortMax = 65535;
// So that "tcp://HOST:65535" fits the 256 bytes that the protocol allows for an address.
constexpr std::size_t kAdvertisedHostMax = 244;

struct Listener {
  std::string key;
  Address address;
  bool given = true;  // otherwise it follows `listen`
};

// `listen` comes first. Ports that would follow it beyond the last one are left out.
std::vector<Listener> listeners_of(const shardbus::NodeOptions& node) {
  const Address front = shardbus_tools::parse_address(node.listen).value();
  std::vector<Listener> all{{"listen", front}};
  const auto add = [&](const char* key, const std::string& text, int offset) {
    const auto port = static_cast<std::uint16_t>(front.port == 0 ? 0 : front.port + offset);
    if (!text.empty()) {
      all.push_back({key, shardbus_tools::parse_address(text).value()});
    } else if (front.port <= kPortMax - 2) {
      all.push_back({key, {front.host, port}, false});
    }
  };
  add("peer_listen", node.peer_listen, 1);
  add("gossip_listen", node.gossip_listen, 2);
  return all;
}

std::vector<Listener> with_optional(std::vector<Listener> all, const DaemonOptions& options) {
  if (const auto http = shardbus_tools::parse_address(options.http_listen))
    all.push_back({"http_listen", *http});
  if (const auto gateway = shardbus_tools::parse_address(options.gateway.listen))
    all.push_back({"gateway_listen", *gateway});
  if (const auto pull = shardbus_tools::parse_address(options.ports.pull_listen))
    all.push_back({"pull_listen", *pull});
  if (const auto pub = shardbus_tools::parse_address(options.ports.pub_listen))
    all.push_back({"pub_listen", *pub});
  return all;
}

bool overlap(const Address& a, const Address& b) {
  const auto covers = [](const Address& wide, const Address& other) {
    return wide.host == "::" || (wide.is_wildcard() && !other.is_ipv6());
  };
  return a.port != 0 && a.port == b.port && (a.host == b.host || covers(a, b) || covers(b, a));
}

void check_ports(const DaemonOptions& options, Problems& problems) {
  const std::vector<Listener> own = listeners_of(options.node);
  const std::vector<Listener> all = with_optional(own, options);
  if (own.size() < 3) {
    problems.push_back({"listen", "the ports after " + std::to_string(all[0].address.port) +
                                      " are for peer_listen and gossip_listen; choose one below "
                                      "65534, or set both"});
  }
  for (std::size_t i = 0; i < all.size(); ++i) {
    for (std::size_t before = 0; before < i; ++before) {
      if (!overlap(all[before].address, all[i].address)) continue;
      const Listener& blamed = all[i].given ? all[i] : all[before];
      const Listener& other = all[i].given ? all[before] : all[i];
      problems.push_back({blamed.key, in_quotes(blamed.address.text()) + " has the port of " +
                                          other.key + "; give each its own"});
    }
  }
}

// Without `advertise`, a wildcard is announced under the host of `listen`.
void check_wildcards(const std::vector<Listener>& all, Problems& problems) {
  const Address& front = all[0].address;
  for (const Listener& one : all) {
    const bool covered = !front.is_wildcard() && (!front.is_ipv6() || one.address.is_ipv6());
    if (!one.given || !one.address.is_wildcard() || covered) continue;
    problems.push_back(
        {one.key, in_quotes(one.address.text()) + " needs advertise: the host that others dial"});
  }
}

// Empty: it can work.
std::string advertise_problem(const Address& advertise, const std::vector<Listener>& all) {
  if (advertise.is_wildcard()) return "is a wildcard; use the host that others dial";
  if (advertise.host.size() > kAdvertisedHostMax)
    return "has a host of more than " + std::to_string(kAdvertisedHostMax) + " bytes";
  if (advertise.port == 0) return "";
  if (all[0].address.port == 0) return "has a port, but listen takes any; give listen a port";
  for (const Listener& one : all) {
    const int port = one.address.port + advertise.port - all[0].address.port;
    if (one.address.port == 0 || (port >= 1 && port <= kPortMax)) continue;
    return "moves all three ports by the same amount, which gives " + std::to_string(port) +
           " for " + one.key + "; choose another port";
  }
  return "";
}

bool can_bind(const addrinfo& address) {
  const int descriptor = ::socket(address.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return false;
  const bool bound = ::bind(descriptor, address.ai_addr, address.ai_addrlen) == 0;
  ::close(descriptor);
  return bound;
}

// Empty: this machine can listen there.
std::string host_problem(const std::string& host) {
  if (host == "*" || ::if_nametoindex(host.c_str()) != 0) return "";
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &list); error != 0)
    return "the name " + host + " cannot be resolved: " + ::gai_strerror(error);
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
    if (can_bind(*one)) return "";
  }
  return host + " is not an address of this machine; to be reached under it, set advertise";
}

}  // namespace

std::vector<AddressProblem> check_addresses(const DaemonOptions& options) {
  const shardbus::NodeOptions& node = options.node;
  Problems problems;
  const std::vector<Listener> all = listeners_of(node);
  check_ports(options, problems);
  if (const auto advertise = shardbus_tools::parse_advertise(node.advertise)) {
    const std::string problem = advertise_problem(*advertise, all);
    if (!problem.empty())
      problems.push_back({"advertise", in_quotes(node.advertise) + " " + problem});
  } else {
    check_wildcards(all, problems);
  }
  for (const std::string& text : node.seeds) {
    const std::optional<Address> address = shardbus_tools::parse_seed(text).value().address;
    if (address && address->port == 0)
      problems.push_back({"seeds", in_quotes(text) + ": nobody can be reached at port 0"});
  }
  return problems;
}

std::vector<AddressProblem> check_listen_hosts(const DaemonOptions& options) {
  Problems problems;
  for (const Listener& one : with_optional(listeners_of(options.node), options)) {
    const std::string problem = one.given ? host_problem(one.address.host) : "";
    if (!problem.empty()) problems.push_back({one.key, problem});
  }
  return problems;
}

}  // namespace shardbusd
