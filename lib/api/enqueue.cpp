// The messenger behind EntityRef::enqueue.
#include <utility>

#include "shardbus/entity_ref.hpp"
#include "transport/validate.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::detail {
namespace {

constexpr const char* kNodeCannotEnqueue =
    "the node is older than 0.4.0; upgrade all nodes to enqueue";

// Turns each ask into a stored tell. Only an older node answers that with no_such_type.
class EnqueueMessenger final : public Messenger {
 public:
  explicit EnqueueMessenger(std::shared_ptr<Messenger> inner) : inner_(std::move(inner)) {}

  Status tell(const Outgoing& message) override { return inner_->tell(message); }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    std::string payload;
    inner_->ask(wrapped(message, payload), timeout,
                [done = std::move(done)](const ReplyView& reply) mutable {
                  if (reply.error != Errc::no_such_type) return done(reply);
                  done({Errc::version_mismatch, kNodeCannotEnqueue, {}});
                });
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    std::string payload;
    Result<std::string> reply = inner_->ask_and_wait(wrapped(message, payload), timeout);
    if (reply || reply.error().code() != Errc::no_such_type) return reply;
    return Status(Errc::version_mismatch, kNodeCannotEnqueue);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }

 private:
  // A message with an invalid type goes on unchanged, to be refused in the usual words.
  static Outgoing wrapped(Outgoing message, std::string& payload) {
    if (!transport::is_text(message.type, wire::kTypeBytesMax)) return message;
    payload = wire::packed(wire::EnqueueRequest{message.type, message.payload});
    message.type = wire::kEnqueue;
    message.payload = payload;
    return message;
  }

  std::shared_ptr<Messenger> inner_;
};

}  // namespace

std::shared_ptr<Messenger> enqueuing(std::shared_ptr<Messenger> via) {
  return std::make_shared<EnqueueMessenger>(std::move(via));
}

}  // namespace shardbus::detail
