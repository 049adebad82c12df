#include "shardbus/split_key.hpp"

#include "api/admin_client.hpp"
#include "api/hotkeys/copy_calls.hpp"
#include "api/hotkeys/relay.hpp"
#include "api/hotkeys/spread.hpp"
#include "api/operation.hpp"
#include "api/reply_source.hpp"
#include "base/hash.hpp"
#include "core/placement/score.hpp"
#include "shardbus/control.hpp"
#include "transport/now.hpp"
#include "transport/validate.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus {
namespace {

using detail::Copies;
using detail::CopiesPtr;
using detail::Failover;

// Sends what is addressed to the key to one copy or to all. With `merge` the copies are parts,
// without it replicas.
class SplitMessenger final : public Messenger, public detail::ReplySource {
 public:
  SplitMessenger(CopiesPtr copies, std::vector<std::string> reads, const ReplicaOptions& options,
                 std::shared_ptr<const detail::MergeReplies> merge)
      : copies_(std::move(copies)),
        reads_(std::move(reads)),
        options_(options),
        merge_(std::move(merge)) {}

  Status tell(const Outgoing& message) override {
    if (!splits(message)) return copies_->via->tell(message);
    if (goes_to_all(message)) return detail::tell_all_copies(*copies_, message);
    return detail::tell_one_copy(*copies_, choose(message), message);
  }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    if (!splits(message, timeout)) return copies_->via->ask(message, timeout, std::move(done));
    if (!goes_to_all(message))
      return detail::ask_one_copy(copies_, choose(message), message, timeout, std::move(done));
    const bool merges = reads_.has(message.method) && message.type != wire::kEnqueue;
    detail::ask_all_copies(copies_, merges ? merge_ : nullptr, message, timeout,
                           std::move(done));
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    if (!splits(message, timeout)) return copies_->via->ask_and_wait(message, timeout);
    return detail::ask_blocking(*this, message, timeout);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return copies_->via->answer(to, reply);
  }
  [[nodiscard]] std::string reply_source() const override {
    return std::to_string(copies_->ids.size()) + (options_.skip_empty ? " skipping " : " ") +
           (merge_ == nullptr ? "replicas" : merge_->target_type().name());
  }

 private:
  // An invalid call goes on unchanged, to be refused once.
  [[nodiscard]] bool splits(const Outgoing& message,
                            milliseconds timeout = kDefaultAskTimeout) const {
    const auto stored = message.type == wire::kEnqueue ? wire::parse_enqueue_request(message.payload) : std::nullopt;
    return (stored ? stored->type : message.type) == copies_->type && message.id == copies_->ids.front() &&
           transport::fault_of(message, timeout) == transport::Fault::none;
  }
  [[nodiscard]] bool goes_to_all(const Outgoing& message) const {
    return message.method == kActivateMethod || message.method == kPassivateMethod ||
           reads_.has(message.method) == (merge_ != nullptr);
  }
  // Only the copy that has seen an operation id recognises its repeat.
  [[nodiscard]] detail::OneCopy choose(const Outgoing& message) const {
    const std::size_t count = copies_->ids.size();
    if (merge_ == nullptr) return {copies_->turn++ % count, Failover::if_retryable, options_};
    if (const auto id = detail::operation_of(message)) return {fnv1a64(*id) % count};
    return {copies_->turn++ % count, Failover::if_undelivered};
  }

  CopiesPtr copies_;
  detail::ReadMethods reads_;
  ReplicaOptions options_;
  std::shared_ptr<const detail::MergeReplies> merge_;
};

struct WhereQuery {
  std::string type, id;
  MSGPACK_DEFINE_MAP(type, id)
};

std::shared_ptr<Copies> no_copies_yet(const EntityRef& entity) {
  auto copies = std::make_shared<Copies>();
  copies->via = entity.messenger();
  copies->operation = detail::take_operation(copies->via);
  copies->type = entity.type();
  // Short-lived keys must not all begin at copy 0.
  const auto ticks = static_cast<std::uint64_t>(transport::now().time_since_epoch().count());
  copies->turn = placement::mixed(ticks) >> 32;
  return copies;
}

// A given operation id stays outermost, where the choice of a copy sees it.
EntityRef reference_to(const Copies& copies, std::shared_ptr<Messenger> via,
                       const std::string& id) {
  const EntityRef entity(std::move(via), copies.type, id);
  return copies.operation ? entity.with_operation(*copies.operation) : entity;
}

}  // namespace

Result<SplitKey> SplitKey::open(const EntityRef& entity, std::uint32_t copies,
                                milliseconds timeout) {
  return detail::as_result([&] {
    const std::shared_ptr<Copies> chosen = no_copies_yet(entity);
    const auto shard_of_id = [&, control = ClusterControl(chosen->via, timeout)](const auto& id) {
      const auto found = control.owner_for(entity.type(), id);
      return found.value().shard;
    };
    (void)shard_of_id(entity.id());  // explains a type that nobody hosts
    const detail::AdminReply where =
        detail::AdminClient(chosen->via, timeout)
            .ask("", "where", pack(WhereQuery{entity.type(), entity.id()}));
    const auto shard_count = where["shard_count"].as<std::uint32_t>();
    if (where["partitioner"].nil()) return with_shard_count(entity, copies, shard_count).value();
    detail::choose_copies(*chosen, entity.id(), copies, shard_count, shard_of_id);
    return SplitKey(chosen);
  });
}

Result<SplitKey> SplitKey::with_shard_count(const EntityRef& entity, std::uint32_t copies,
                                            std::uint32_t shard_count) {
  return detail::as_result([&] {
    const std::shared_ptr<Copies> chosen = no_copies_yet(entity);
    detail::choose_copies(*chosen, entity.id(), copies, shard_count,
                          [=](const std::string& id) { return shard_of(id, shard_count).value; });
    return SplitKey(chosen);
  });
}

std::string_view SplitKey::original_id(std::string_view id) {
  return detail::original_of_copy(id);
}

std::vector<EntityRef> SplitKey::copies() const {
  std::vector<EntityRef> all;
  for (const std::string& id : copies_->ids)
    all.push_back(reference_to(*copies_, copies_->via, id));
  return all;
}

Result<std::vector<CopyPlacement>> SplitKey::place(const SpreadOptions& options) const {
  return detail::as_result([&] { return detail::pin_copies(*copies_, options); });
}

Result<std::vector<CopyPlacement>> SplitKey::unplace(const SpreadOptions& options) const {
  return detail::as_result([&] { return detail::unpin_copies(*copies_, options); });
}

EntityRef SplitKey::replicated(std::vector<std::string> reads,
                               const ReplicaOptions& options) const {
  auto via = std::make_shared<SplitMessenger>(copies_, std::move(reads), options, nullptr);
  return reference_to(*copies_, std::move(via), copies_->ids.front());
}

EntityRef SplitKey::merged(std::vector<std::string> reads, detail::MergeReplies merge) const {
  auto via = std::make_shared<SplitMessenger>(
      copies_, std::move(reads), ReplicaOptions{},
      std::make_shared<const detail::MergeReplies>(std::move(merge)));
  return reference_to(*copies_, std::move(via), copies_->ids.front());
}

}  // namespace shardbus
