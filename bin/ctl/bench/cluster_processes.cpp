#include <algorithm>
#include <nlohmann/json.hpp>

#include "ctl/bench/clients.hpp"
#include "ctl/bench/clusters.hpp"
#include "ctl/bench/daemons.hpp"

namespace shardbusctl::bench {
namespace {

constexpr const char* kEcho = "echo";  // that every shardbusd hosts

std::vector<std::shared_ptr<shardbus::Messenger>> messengers_of(
    const std::vector<shardbus::Client>& clients) {
  std::vector<std::shared_ptr<shardbus::Messenger>> messengers;
  messengers.reserve(clients.size());
  for (const shardbus::Client& client : clients) messengers.push_back(client.messenger());
  return messengers;
}

// Of all members, as each counts its own.
std::uint64_t delivered_by(const std::vector<std::string>& addresses,
                           const shardbus::ClientSecurity& security) {
  const Globals globals{.nodes = addresses, .security = security};
  Session session(globals);
  std::uint64_t sum = 0;
  for (const Json& member : session.ask_node("", "members", nullptr)) {
    const Json status = session.ask_node(member.at("name").get<std::string>(), "status", nullptr);
    sum += status.at("counters").at("delivered").get<std::uint64_t>();
  }
  return sum;
}

std::vector<std::string> daemon_flags(const ClusterOptions& options) {
  std::vector<std::string> flags{
      "--workers=" + std::to_string(options.workers),
      options.unix_sockets ? "--unix-sockets=true" : "--unix-sockets=false",
      "--client-credit=" +
          std::to_string(std::clamp<std::uint32_t>(2 * options.credit, 4096, 1U << 20))};
  if (options.keys) {
    flags.push_back("--node-key=" + options.keys->node.secret_file);
    flags.push_back("--access-file=" + options.keys->access_file);
  }
  return flags;
}

shardbus::ClientSecurity client_keys(const ClusterOptions& options) {
  if (!options.keys) return {};
  return {options.keys->admin.secret_file, options.keys->node.public_file};
}

class Processes final : public Cluster {
 public:
  Processes(const Globals& globals, const ClusterOptions& options)
      : security_(client_keys(options)),
        daemons_(options.nodes, daemon_flags(options), "bench", security_),
        clients_(
            connect(globals, daemons_.addresses(), options.clients, options.smart, security_)) {}

  [[nodiscard]] std::vector<std::shared_ptr<shardbus::Messenger>> ways_in() const override {
    return messengers_of(clients_);
  }
  [[nodiscard]] std::string type() const override { return kEcho; }
  [[nodiscard]] std::uint32_t nodes() const override {
    return static_cast<std::uint32_t>(daemons_.addresses().size());
  }
  [[nodiscard]] std::vector<std::string> addresses() const override { return daemons_.addresses(); }
  [[nodiscard]] std::optional<std::uint64_t> delivered() const override {
    return delivered_by(daemons_.addresses(), security_);
  }
  [[nodiscard]] std::chrono::nanoseconds cpu_time() const override { return daemons_.cpu_time(); }
  [[nodiscard]] std::uint64_t resident_bytes() const override { return daemons_.resident_bytes(); }
  void stop() override {
    for (shardbus::Client& client : clients_) client.stop();
    daemons_.kill();
  }

 private:
  shardbus::ClientSecurity security_;
  Daemons daemons_;
  std::vector<shardbus::Client> clients_;
};

class Running final : public Cluster {
 public:
  Running(const Globals& globals, const ClusterOptions& options)
      : addresses_(globals.nodes), security_(globals.security) {
    Session session(globals);
    require_cluster(session);
    const Json types = session.ask_node("", "shards", nullptr);
    const bool hosted =
        std::ranges::any_of(types, [](const Json& type) { return type.at("type") == kEcho; });
    if (!hosted) {
      fail(Exit::failed,
           "the cluster does not host the entity type echo, which answers benchmarks; start a "
           "shardbusd in it with builtin_types = true");
    }
    nodes_ = session.ask_node("", "status", nullptr).at("up").get<std::uint32_t>();
    allow_descriptors(options.clients, nodes_);
    clients_ = connect(globals, addresses_, options.clients, options.smart, security_);
  }

  [[nodiscard]] std::vector<std::shared_ptr<shardbus::Messenger>> ways_in() const override {
    return messengers_of(clients_);
  }
  [[nodiscard]] std::string type() const override { return kEcho; }
  [[nodiscard]] std::uint32_t nodes() const override { return nodes_; }
  [[nodiscard]] std::vector<std::string> addresses() const override { return addresses_; }
  [[nodiscard]] std::optional<std::uint64_t> delivered() const override {
    return delivered_by(addresses_, security_);
  }
  [[nodiscard]] std::chrono::nanoseconds cpu_time() const override {
    return shardbus_tools::cpu_time(0);
  }
  [[nodiscard]] std::uint64_t resident_bytes() const override {
    return shardbus_tools::resident_bytes(0);
  }
  void stop() override {
    for (shardbus::Client& client : clients_) client.stop();
  }

 private:
  std::vector<std::string> addresses_;
  shardbus::ClientSecurity security_;
  std::uint32_t nodes_ = 0;
  std::vector<shardbus::Client> clients_;
};

}  // namespace

std::unique_ptr<Cluster> start_processes(const Globals& globals, const ClusterOptions& options) {
  allow_descriptors(options.clients, options.nodes);
  return std::make_unique<Processes>(globals, options);
}

std::unique_ptr<Cluster> join_running(const Globals& globals, const ClusterOptions& options) {
  return std::make_unique<Running>(globals, options);
}

}  // namespace shardbusctl::bench
