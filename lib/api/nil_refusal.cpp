// The messenger behind the calls of a TypedRef whose reply cannot be empty.
#include "api/operation.hpp"
#include "shardbus/typed_ref.hpp"
#include "wire/watch_codec.hpp"

namespace shardbus::detail {
namespace {

constexpr std::string_view kNilReply =
    "the reply is nil; if the method may answer with nothing, make its reply type an optional";

bool is_nil_reply(std::string_view payload) {
  return payload.empty() || payload == pack_nothing();
}

bool is_nil_value_of_watch(std::string_view payload) {
  const auto answer = wire::parse_watch_answer(payload);
  return answer && answer->value && is_nil_reply(*answer->value);
}

class NilRefusingMessenger final : public Messenger {
 public:
  explicit NilRefusingMessenger(std::shared_ptr<Messenger> inner) : inner_(std::move(inner)) {}

  Status tell(const Outgoing& message) override { return inner_->tell(message); }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    const auto is_nil = message.type == wire::kWatch ? is_nil_value_of_watch : is_nil_reply;
    inner_->ask(message, timeout, [is_nil, done = std::move(done)](const ReplyView& reply) mutable {
      if (!reply.ok() || !is_nil(reply.payload)) return done(reply);
      done({Errc::decode_failed, kNilReply, {}});
    });
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    Result<std::string> reply = inner_->ask_and_wait(message, timeout);
    refuse_nil(reply);
    return reply;
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }

  [[nodiscard]] const std::shared_ptr<Messenger>& inner() const { return inner_; }

 private:
  std::shared_ptr<Messenger> inner_;
};

}  // namespace

std::shared_ptr<Messenger> refusing_nil(std::shared_ptr<Messenger> via) {
  return std::make_shared<NilRefusingMessenger>(std::move(via));
}

EntityRef refusing_nil(const EntityRef& entity) {
  return {refusing_nil(entity.messenger()), entity.type(), entity.id()};
}

void refuse_nil(Result<std::string>& reply) {
  if (reply && is_nil_reply(*reply)) reply = Status(Errc::decode_failed, std::string(kNilReply));
}

bool take_nil_refusal(std::shared_ptr<Messenger>& via) {
  const auto refusal = as_wrapper<NilRefusingMessenger>(via);
  if (refusal != nullptr) via = refusal->inner();
  return refusal != nullptr;
}

}  // namespace shardbus::detail
