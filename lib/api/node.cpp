#include "shardbus/node.hpp"

#include "api/describe/type_description.hpp"
#include "api/node_impl.hpp"
#include "transport/seeds.hpp"

namespace shardbus {

Result<Node> Node::start(NodeOptions options) {
  return start_with_ports(std::move(options), {});
}

Result<Node> Node::start_with_ports(NodeOptions options, PlainPorts ports) {
  auto core = runtime::NodeCore::start(std::move(options), std::move(ports));
  if (!core) return core.error();
  return Node(transport::make_fork_safe<Impl>(std::move(*core)));
}

Node::Node(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Node::Node(Node&&) noexcept = default;
Node& Node::operator=(Node&&) noexcept = default;
Node::~Node() = default;

Status Node::host(EntityType type) {
  return impl_->core->host(detail::with_description(std::move(type)));
}

Status Node::ensure_hosted(EntityType type) {
  return impl_->core->host(detail::with_description(std::move(type)), /*may_repeat=*/true);
}

EntityRef Node::entity(std::string type, std::string id) const {
  return {impl_->messenger, std::move(type), std::move(id)};
}

const std::shared_ptr<Messenger>& Node::messenger() const {
  return impl_->messenger;
}

Status Node::wait_ready(milliseconds timeout, std::uint32_t members) const {
  return impl_->core->wait_ready(timeout, members);
}

Status Node::flush(milliseconds timeout) const {
  return impl_->core->flush(timeout);
}

Status Node::reload_access() {
  return impl_->core->reload_access();
}

std::string Node::listen_address() const {
  return impl_->core->info().front;
}
PlainPorts Node::ports() const {
  return impl_->core->ports();
}
std::string Node::name() const {
  return impl_->core->info().name;
}
Status Node::leave(milliseconds deadline) {
  return impl_->core->leave(deadline);
}
void Node::leave_async(milliseconds deadline, UniqueFunction<void(Status)> done) {
  Impl& impl = *impl_;  // `done` may destroy this object, but ~Impl waits for the lock
  const std::lock_guard lock(impl.mutex);
  impl.leaves.push_back(impl.core->leave_async(deadline, std::move(done)));
}
void Node::stop() {
  impl_->core->stop();
}

Result<std::string> check_seed_file(const std::string& path) {
  const transport::SeedFile file = transport::read_seed_file(path);
  if (file.entries.empty() && !file.trouble.empty()) return Status(Errc::bad_address, file.trouble);
  return file.trouble;
}

}  // namespace shardbus
