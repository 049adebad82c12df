#include "ctl/bench/clients.hpp"

#include <sys/resource.h>

#include <utility>

#include "ctl/bench/progress.hpp"

namespace shardbusctl::bench {

void allow_descriptors(std::uint32_t clients, std::uint32_t sessions_each) {
  constexpr rlim_t kOthers = 256, kPerClient = 18;  // and one per session
  const rlim_t wanted = kOthers + (kPerClient + sessions_each) * clients;
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  if (limit.rlim_cur >= wanted) return;
  if (limit.rlim_max < wanted) {
    fail(Exit::usage, "--clients " + std::to_string(clients) + " needs " + std::to_string(wanted) +
                          " descriptors, and " + std::to_string(limit.rlim_max) +
                          " are allowed: take fewer, or raise the limit (ulimit -Hn)");
  }
  limit.rlim_cur = wanted;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

std::vector<shardbus::Client> connect(const Globals& globals, const std::vector<std::string>& nodes,
                                      std::uint32_t clients, bool smart,
                                      const shardbus::ClientSecurity& security) {
  shardbus::ClientOptions options;
  options.nodes = nodes;
  options.smart = smart;
  options.security = security;
  Progress progress(globals, clients, "clients");
  std::vector<shardbus::Client> connected;
  while (connected.size() < clients) {
    auto client = shardbus::Client::connect(options);
    if (!client) fail(client.error());
    connected.push_back(std::move(*client));
    progress.show(connected.size());
  }
  return connected;
}

}  // namespace shardbusctl::bench
