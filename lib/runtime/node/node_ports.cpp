#include "runtime/node/node_ports.hpp"

#include "runtime/driver/graceful_stop.hpp"
#include "runtime/node/pub_port.hpp"
#include "runtime/node/pull_port.hpp"
#include "shardbus/node.hpp"
#include "transport/node_addresses.hpp"
#include "transport/validate.hpp"

namespace shardbus {

Status check_plain_ports(const NodeOptions& options, const PlainPorts& ports) {
  const auto refuse = [](const std::string& why) { return Status(Errc::invalid_argument, why); };
  NodeOptions probe{.testing = options.testing};
  probe.peer_listen = ports.pull_listen;
  probe.gossip_listen = ports.pub_listen;
  if (Status isolated = check_testing(probe); !isolated) return isolated;
  if (ports.pub_listen.empty()) {
    return ports.pub_types.empty() ? Status()
                                   : refuse("pub_type needs pub_listen: the address to send at");
  }
  if (ports.pub_types.empty() || ports.pub_types.size() > wire::kTypesMax) {
    return refuse("pub_listen has " + std::to_string(ports.pub_types.size()) +
                  " types to send; name 1 to 256 with pub_type");
  }
  for (const std::string& type : ports.pub_types) {
    if (transport::is_text(type, wire::kTypeBytesMax) && !type.starts_with('$') && type != "*" &&
        type.find('/') == std::string::npos)
      continue;
    std::string scratch;
    return refuse("pub_type is \"" + std::string(wire::clean_text(type, scratch)) +
                  "\"; name one type, in 1 to 64 bytes without a / or a leading $");
  }
  if (options.store.url.empty() && options.store.custom == nullptr && !options.testing.enabled)
    return refuse("pub_listen sends stored events; set store to sqlite:PATH or postgresql://...");
  return {};
}

namespace runtime {

NodePorts::NodePorts(PlainPorts wanted, observe::Log& log) : ports_(std::move(wanted)), log_(log) {}
NodePorts::~NodePorts() = default;

Status NodePorts::bind(transport::ZmqContext& context, transport::Guard* guard,
                       std::size_t connections) {
  const auto of_option = [](const std::string& option, const Status& failure) {
    return Status(failure.code(), failure.text() + "; `" + option + "` sets another address");
  };
  if (!ports_.pull_listen.empty()) {
    const auto local = transport::listen_address(ports_.pull_listen, context.resolver());
    if (!local) return of_option("pull_listen", local.error());
    auto socket = transport::PullSocket::bind(context, *local, guard, connections);
    if (!socket) return of_option("pull_listen", socket.error());
    ports_.pull_listen = (*socket)->endpoint();
    pull_ = std::make_unique<PullPort>(std::move(*socket), log_);
  }
  if (!ports_.pub_listen.empty()) {
    const auto local = transport::listen_address(ports_.pub_listen, context.resolver());
    if (!local) return of_option("pub_listen", local.error());
    pub_ = std::make_unique<PubPort>(ports_.pub_types, log_);
    const Result<std::string> endpoint = pub_->bind(context, local->text(), guard, connections);
    if (!endpoint) return of_option("pub_listen", endpoint.error());
    ports_.pub_listen = *endpoint;
  }
  return {};
}

void NodePorts::configure(DataConfig& config) {
  if (pub_ != nullptr) pub_->begin_run(config.self.name, config.self.incarnation);
  config.event_sink = pub_.get();
  config.add_counters = [this, others = config.add_counters](auto& counters) {
    others(counters);
    if (pull_ != nullptr) pull_->add_counters(counters);
    if (pub_ != nullptr) pub_->add_counters(counters);
  };
}

void NodePorts::start(Link& link) {
  if (pull_ != nullptr) pull_->start(link);
}

void NodePorts::service(Time now) {
  if (pub_ != nullptr) pub_->service(now);
}

void NodePorts::close_revoked() {
  if (pub_ != nullptr) pub_->close_revoked();
}

void NodePorts::close_input(Time deadline) {
  if (pull_ != nullptr) pull_->finish(deadline);
}

bool NodePorts::has_input() const {
  return pull_ != nullptr && !pull_->is_drained();
}

void NodePorts::finish_output(Time deadline) {
  if (pub_ == nullptr) return;
  while (!pub_->is_idle() && !stopped_ && transport::now() < deadline)
    std::this_thread::sleep_for(GracefulStop::kStepInterval);
  const auto left = std::chrono::floor<milliseconds>(deadline - transport::now());
  pub_->close(std::clamp(left, milliseconds(0), milliseconds(1000)));
}

Status NodePorts::with_losses(Status left) const {
  if (pull_ == nullptr || (pull_->is_drained() && !pull_->gave_up())) return left;
  const std::string loss = pull_->waiting() == 0 ? "a sender had not closed its connection to"
                                                 : "at least " + std::to_string(pull_->waiting()) +
                                                       " messages were left at";
  return {Errc::timeout, (left.ok() ? "" : left.text() + "; ") + loss +
                             " the PULL port: allow more time, or stop its senders first"};
}

void NodePorts::stop() {
  stopped_ = true;
  if (pull_ != nullptr) pull_->stop();
  if (pub_ != nullptr) pub_->close({});
}

}  // namespace runtime
}  // namespace shardbus
