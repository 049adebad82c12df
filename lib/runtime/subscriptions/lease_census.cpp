#include "runtime/subscriptions/lease_census.hpp"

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
