#include "runtime/subscriptions/lease_census.hpp"

#include "runtime/subscriptions/registry_keeper.hpp"
#include "wire/fields.hpp"

namespace shardbus::subscription {

void LeaseCensus::confirm(const Parts& parts, const std::vector<DurableShard*>& shards,
                          const ReplyAddress& to) {
  runtime::Calls& calls = parts.entities.calls;
  if (shards.empty()) return calls.answer(to, {Errc::ok, {}, pack_nothing()});
  const runtime::TypeInfo& type = *shards.front()->entities.kind.info;
  const auto answer = std::make_shared<std::string>();
  const auto left = std::make_shared<std::size_t>(shards.size());
  wire::Writer out(*answer);
  out.array(3);
  out.uint(type.map().version);
  out.uint(type.shard_count + type.map().cuts.size());
  out.array(shards.size());
  for (DurableShard* const shard : shards) {
    const ShardId id = shard->entities.id;
    auto checked = [&calls, to, answer, left, id, is_used = type.uses(id)](bool leased) {
      (leased && is_used) ? wire::Writer(*answer).uint(id.value) : wire::Writer(*answer).nil();
      if (--*left == 0) calls.answer(to, {Errc::ok, {}, *answer});
    };
    parts.table.check_lease(*shard, 0, std::move(checked));
  }
}

void LeaseCensus::take(const Parts& parts, Of role, const std::string& type,
                       std::function<void(const Status&)> done) {
  const std::vector<DatabaseServer> servers = parts.servers();
  std::string request;
  wire::Writer out(request);
  out.map(2);
  out.str(role == Of::receivers ? "receiver" : "source");
  out.str(type);
  out.str("timelines");
  out.map(servers.size());
  for (const DatabaseServer& server : servers) {
    out.uint(server.database);
    out.uint(server.timeline);
  }
  const auto unread = std::make_shared<Status>();
  auto each = [this, unread](const std::string& name, const ReplyView& reply) {
    if (reply.ok()) note(reply.payload);
    if (Status read = outcome_of_sync(name, reply); !read) *unread = std::move(read);
  };
  auto ended = [this, &parts, role, type, unread, done = std::move(done)] {
    const bool needs_leases = role != Of::sources_if_any || parts.has_source(type);
    // With several databases, any member may later serve a shard without reading the registry.
    const bool needs_members = !needs_leases || parts.link.databases() != nullptr;
    if (!*unread && (needs_members || !complete_)) return done(*unread);
    if (needs_leases && !complete_)
      return done({Errc::not_ready, "no node confirms some leases of " + type +
                                        "; check its hosts and `shardbusctl status`"});
    *this = {};
    done({});
  };
  parts.ask_members(kSyncMethod, request, each, ended);
}

void LeaseCensus::note(std::string_view answer) {
  constexpr std::size_t kVersionsMax = 16;
  wire::Cursor in(answer);
  if (in.take_nil() || in.array() < 3) return;
  if (confirmed_.size() > kVersionsMax) confirmed_.clear();
  std::set<std::uint64_t>& shards = confirmed_[in.uint()];
  const std::uint64_t total = in.uint();
  for (std::uint32_t left = in.array(); left > 0; --left) {
    if (in.take_nil()) continue;
    const std::uint64_t shard = in.uint();
    if (in.ok()) shards.insert(shard);
  }
  complete_ = complete_ || (in.ok() && shards.size() == total);
}

}  // namespace shardbus::subscription
