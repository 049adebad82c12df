#include "runtime/durable/purges.hpp"

#include "runtime/durable/checked_asker.hpp"
#include "wire/writer.hpp"

namespace shardbus::runtime {

Status Purges::start(Record& record, const ReplyAddress& caller) {
  constexpr std::size_t kOpenMax = 1024;
  if (scrubber_ == nullptr)
    return {Errc::config_mismatch, "a custom store cannot purge; erase the entity in a handler"};
  if (Status checked =
          require_checked_asker(entities_.context, links_, NodeKey{caller.node}, "purge");
      !checked)
    return checked;
  if (open_ == kOpenMax)
    return {Errc::overloaded, "this node has 1024 open purges; wait for their results"};
  ++open_;
  DurableShard& shard = record.shard;
  const bool had_state = record.is_stored();
  recorder_.erase(record);
  if (record.history != nullptr) record.history->index().store_no_late_replies();
  table_.write(record, 0);  // so that the lease is checked even if there is nothing to erase
  const Purge purge{
      caller, &shard, {{shard.type(), record.id, shard.number}, record.stored.revision}, had_state};
  entities_.outputs.after_commit(
      shard.entities.output, OutputSource::of(record.id), [this, purge](bool committed) {
        if (!committed) return finish(purge, Status(Errc::unknown_outcome, "the commit failed"));
        waiting_.push_back(purge);
        if (waiting_.size() == 1) scrub_first();
      });
  return {};
}

void Purges::scrub_first() {
  scrubber_->scrub(waiting_.front().what,
                   link_.completions()->into_pass([this](const Result<Scrubbed>& result) {
                     const Purge purge = std::move(waiting_.front());
                     waiting_.pop_front();
                     if (!waiting_.empty()) scrub_first();
                     finish(purge, result);
                   }));
}

void Purges::finish(const Purge& purge, const Result<Scrubbed>& result) {
  --open_;
  const auto record = purge.shard->records.find(purge.what.entity.id);
  if (record != purge.shard->records.end() && record->second->history != nullptr)
    record->second->history->index().drop_cache();
  if (!result) {
    const std::string text = "the purge is incomplete, so repeat it: " + result.error().text();
    return entities_.calls.answer(purge.caller, {Errc::unknown_outcome, text, {}});
  }
  std::string reply;
  wire::Writer out(reply);
  out.map(3);
  out.str("state");
  out.boolean(purge.had_state);
  out.str("replies");
  out.uint(result->replies);
  out.str("dead_letters");
  out.uint(result->dead_letters);
  entities_.calls.answer(purge.caller, {Errc::ok, {}, reply});
}

}  // namespace shardbus::runtime
