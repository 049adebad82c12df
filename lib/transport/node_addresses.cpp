#include "transport/node_addresses.hpp"

#include <net/if.h>
#include <algorithm>
#include <array>
#include <charconv>
#include <map>

#include "base/hash.hpp"
#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"
#include "wire/limits.hpp"

namespace shardbus::transport {
namespace {

using Endpoints = std::array<Endpoint, 3>;
constexpr std::array<const char*, 3> kListenOptions{"listen", "peer_listen", "gossip_listen"};
constexpr int kPortMax = 65535;
constexpr std::size_t kAdvertisedHostMax = wire::kEndpointBytesMax - sizeof("tcp://:65535") + 1;
constexpr Duration kListenLookupPatience = std::chrono::seconds(10);

NodeAddresses texts_of(const Endpoints& all) {
  return {all[0].text(), all[1].text(), all[2].text()};
}

Result<Endpoints> configured(const NodeOptions& options) {
  const std::array<const std::string*, 3> texts{&options.listen, &options.peer_listen,
                                                &options.gossip_listen};
  Endpoints all;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (i == 0 || !trimmed(*texts[i]).empty()) {
      const Result<Endpoint> parsed = parse_endpoint(*texts[i]);
      if (!parsed)
        return Status(Errc::bad_address, kListenOptions[i] + (" " + parsed.error().text()));
      all[i] = *parsed;
    } else if (all[0].port > kPortMax - 2) {
      return Status(Errc::bad_address, "listen " + all[0].text() +
                                           ": the ports after it are taken for nodes and "
                                           "gossip; choose one below 65534");
    } else {
      all[i] = {all[0].host, static_cast<std::uint16_t>(all[0].port == 0 ? 0 : all[0].port + i)};
    }
  }
  return all;
}

// HOST or HOST:PORT. The host is empty if the option is; port 0: none was given.
Result<Endpoint> parse_advertise(const NodeOptions& options) {
  const std::string text(trimmed(options.advertise));
  if (text.empty()) return Endpoint{};
  Result<Endpoint> parsed = parse_destination(text);
  if (!parsed) parsed = parse_endpoint(is_literal(text) ? "[" + text + "]:0" : text + ":0");
  const auto refuse = [&text](const std::string& why) {
    return Status(Errc::invalid_argument, "advertise is \"" + text + "\": " + why);
  };
  if (!parsed) return refuse("write HOST or HOST:PORT, with a port from 1 to 65535");
  if (is_wildcard(parsed->host)) return refuse("others cannot connect to a wildcard address");
  if (parsed->host.size() > kAdvertisedHostMax)
    return refuse("the host may have at most " + std::to_string(kAdvertisedHostMax) + " bytes");
  return parsed;
}

bool overlap(const Endpoint& a, const Endpoint& b) {
  const auto covers = [](const std::string& wide, const std::string& host) {
    return wide == "::" || (is_wildcard(wide) && !is_ipv6(host));
  };
  return a.port != 0 && a.port == b.port &&
         (a.host == b.host || covers(a.host, b.host) || covers(b.host, a.host));
}

// `wanted` is as configured, `bound` the same with its real hosts and ports.
Result<Endpoints> advertised(const Endpoint& advertise, const Endpoints& wanted,
                             const Endpoints& bound) {
  if (advertise.port != 0 && wanted[0].port == 0) {
    return Status(Errc::invalid_argument,
                  "advertise has a port, but listen takes any free one; give listen a port");
  }
  const int shift = advertise.port == 0 ? 0 : advertise.port - wanted[0].port;
  Endpoints all = bound;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (!advertise.host.empty()) {
      all[i].host = advertise.host;
    } else if (is_wildcard(bound[i].host)) {
      all[i].host = bound[0].host;
      if (is_wildcard(all[i].host) || (is_ipv6(all[i].host) && bound[i].host != "::")) {
        return Status(Errc::invalid_argument, kListenOptions[i] + (" is " + wanted[i].text()) +
                                                  ": set advertise to the host that others dial");
      }
    }
    if (wanted[i].port == 0) continue;
    const int port = wanted[i].port + shift;
    if (port < 1 || port > kPortMax) {
      return Status(Errc::invalid_argument,
                    "advertise moves all three ports by the same amount, which gives " +
                        std::to_string(port) + " for " + kListenOptions[i] +
                        "; choose another port");
    }
    all[i].port = static_cast<std::uint16_t>(port);
  }
  return all;
}

Result<std::string> host_to_bind(const std::string& host, Resolver& resolver) {
  // ZeroMQ itself maps an interface to its address, without a lookup.
  if (host == "*" || is_literal(host) || if_nametoindex(host.c_str()) != 0) return host;
  Records records = resolver.wait_for(host, kListenLookupPatience);
  if (records.hosts.empty()) return Status(Errc::bad_address, unresolved(host, records));
  // Hosts files often add a loopback address to a machine's own name, which others cannot reach.
  std::ranges::stable_sort(records.hosts, {}, is_loopback);
  const auto local = std::ranges::find_if(records.hosts, can_bind);
  if (local != records.hosts.end()) return *local;
  return Status(Errc::bad_address, host + " resolves to " + records.hosts.front() +
                                       ", which is not an address of this machine");
}

}  // namespace

Status check_addresses(const NodeOptions& options) {
  const Result<Endpoints> wanted = configured(options);
  if (!wanted) return wanted.error();
  for (std::size_t i = 0; i < wanted->size(); ++i) {
    for (std::size_t before = 0; before < i; ++before) {
      if (!overlap((*wanted)[before], (*wanted)[i])) continue;
      return {Errc::address_in_use, kListenOptions[i] + (" " + (*wanted)[i].text()) +
                                        " has the port of " + kListenOptions[before] +
                                        "; give each its own"};
    }
  }
  const Result<Endpoint> advertise = parse_advertise(options);
  if (!advertise) return advertise.error();
  const Result<Endpoints> told = advertised(*advertise, *wanted, *wanted);
  return told ? Status() : told.error();
}

Result<Endpoint> listen_address(const std::string& text, Resolver& resolver) {
  const Result<Endpoint> parsed = parse_endpoint(text);
  if (!parsed) return parsed.error();
  const Result<std::string> host = host_to_bind(parsed->host, resolver);
  if (!host) return host.error();
  return Endpoint{*host, parsed->port};
}

Result<NodeAddresses> listen_addresses(const NodeOptions& options, Resolver& resolver) {
  Endpoints all = configured(options).value();
  std::map<std::string, std::string> hosts;  // one lookup per name, as its records may rotate
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (!hosts.contains(all[i].host)) {
      const Result<std::string> host = host_to_bind(all[i].host, resolver);
      if (!host) {
        return Status(Errc::bad_address,
                      kListenOptions[i] + (" " + all[i].text()) + ": " + host.error().text());
      }
      hosts[all[i].host] = *host;
    }
    all[i].host = hosts[all[i].host];
  }
  return texts_of(all);
}

Result<NodeAddresses> advertised_addresses(const NodeOptions& options, const NodeAddresses& bound) {
  const Result<Endpoints> all =
      advertised(parse_advertise(options).value(), configured(options).value(),
                 {parse_endpoint(bound.front).value(), parse_endpoint(bound.peer).value(),
                  parse_endpoint(bound.gossip).value()});
  if (!all) return all.error();
  return texts_of(*all);
}

std::string default_node_name(const std::string& front) {
  Endpoint endpoint = parse_endpoint(front).value();
  std::ranges::replace(endpoint.host, '%', '-');
  std::string suffix = ":" + std::to_string(endpoint.port);
  if (endpoint.host.size() + suffix.size() > wire::kNodeNameBytesMax) {
    // The hash keeps hosts apart that differ only in the part that is cut off.
    std::array<char, 16> digits{};
    char* end = std::to_chars(digits.begin(), digits.end(), fnv1a64(endpoint.host), 16).ptr;
    suffix = "-" + std::string(digits.data(), end) + suffix;
  }
  return endpoint.host.substr(0, wire::kNodeNameBytesMax - suffix.size()) + suffix;
}

}  // namespace shardbus::transport
