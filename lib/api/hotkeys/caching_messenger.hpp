// The messenger behind ReadCache::wrap.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "api/hotkeys/relay.hpp"
#include "api/hotkeys/shared_reads.hpp"
#include "api/reply_source.hpp"

namespace shardbus::detail {

class CachingMessenger final : public Messenger, public ReplySource {
 public:
  CachingMessenger(std::shared_ptr<Messenger> inner, std::shared_ptr<SharedReads> cache,
                   ReadMethods reads)
      : inner_(std::move(inner)), cache_(std::move(cache)), reads_(std::move(reads)) {}

  Status tell(const Outgoing& message) override;
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override;
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }

  [[nodiscard]] const std::shared_ptr<Messenger>& inner() const { return inner_; }
  [[nodiscard]] std::string reply_source() const override { return reply_source_of(*inner_); }
  // The same cache and methods over another messenger.
  [[nodiscard]] std::shared_ptr<Messenger> over(std::shared_ptr<Messenger> inner) const {
    return std::make_shared<CachingMessenger>(std::move(inner), cache_, reads_);
  }

 private:
  [[nodiscard]] bool writes(const Outgoing& message) const;
  [[nodiscard]] bool shares(const Outgoing& message, milliseconds timeout) const;

  std::shared_ptr<Messenger> inner_;
  std::shared_ptr<SharedReads> cache_;
  ReadMethods reads_;
};

}  // namespace shardbus::detail
