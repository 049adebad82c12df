// The messenger behind EntityRef::with_operation.
#include "api/operation.hpp"

#include <utility>

#include "shardbus/entity_ref.hpp"
#include "wire/headers.hpp"

namespace shardbus::detail {

namespace {

class OperationMessenger final : public Messenger {
 public:
  OperationMessenger(std::shared_ptr<Messenger> inner, std::string id)
      : inner_(std::move(inner)), id_(std::move(id)) {
    if (id_.empty() || id_.size() > wire::kOperationBytesMax) {
      valid_ = {Errc::invalid_argument,
                "the operation id has " + std::to_string(id_.size()) + " bytes; allowed: 1 to 64"};
    }
  }

  Status tell(const Outgoing& message) override {
    std::string headers;
    return valid_ ? inner_->tell(tagged(message, headers)) : valid_;
  }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    if (!valid_) return done({valid_.code(), valid_.text(), {}});
    std::string headers;
    inner_->ask(tagged(message, headers), timeout, std::move(done));
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    if (!valid_) return valid_;
    std::string headers;
    return inner_->ask_and_wait(tagged(message, headers), timeout);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }

  [[nodiscard]] const std::shared_ptr<Messenger>& inner() const { return inner_; }
  [[nodiscard]] const std::string& id() const { return id_; }

 private:
  Outgoing tagged(Outgoing message, std::string& headers) const {
    message.headers = headers = wire::with_operation(message.headers, id_);
    return message;
  }

  std::shared_ptr<Messenger> inner_;
  std::string id_;
  Status valid_;
};

}  // namespace

std::shared_ptr<Messenger> with_operation(std::shared_ptr<Messenger> via, std::string id) {
  return std::make_shared<OperationMessenger>(std::move(via), std::move(id));
}

std::optional<std::string> take_operation(std::shared_ptr<Messenger>& via) {
  const auto operation = as_wrapper<OperationMessenger>(via);
  if (operation == nullptr) return std::nullopt;
  via = operation->inner();
  return operation->id();
}

}  // namespace shardbus::detail
