// `ReplyPort<T>`: the right to answer one ask, now or later, here or on another node.
#pragma once

#include <atomic>
#include <memory>
#include <msgpack.hpp>
#include <string>
#include <utility>

#include "shardbus/codec.hpp"
#include "shardbus/message.hpp"
#include "shardbus/rejected.hpp"

namespace shardbus {

namespace detail {

struct PortHolder;

// Shared by the copies of one port. The last copy that goes unanswered and was not packed into a
// message answers `no_reply`, so that no ask is left to its timeout.
class SHARDBUS_EXPORT PortState {
 public:
  PortState(std::weak_ptr<Messenger> via, ReplyAddress address);
  ~PortState();
  PortState(const PortState&) = delete;
  PortState& operator=(const PortState&) = delete;

  Status answer(const ReplyView& reply);
  [[nodiscard]] bool settled() const { return settled_; }
  ReplyAddress pass_on() {
    settled_ = true;
    return address_;
  }

 private:
  std::weak_ptr<Messenger> via_;
  ReplyAddress address_;
  std::atomic<bool> settled_{false};
  std::unique_ptr<PortHolder> holder_;  // set if the port was given to an entity that is saved
};

// The messenger of the handler that runs on this thread, or null; ports that it unpacks answer
// through it.
SHARDBUS_EXPORT const std::weak_ptr<Messenger>* current_messenger();

}  // namespace detail

// A port whose answer type is not named yet; converts to any ReplyPort<T>.
class AnyReplyPort {
 public:
  AnyReplyPort() = default;
  explicit AnyReplyPort(std::shared_ptr<detail::PortState> state) : state_(std::move(state)) {}
  AnyReplyPort(std::weak_ptr<Messenger> via, ReplyAddress address)
      : state_(address.valid() ? std::make_shared<detail::PortState>(std::move(via), address)
                               : nullptr) {}

  // False for a message that was told, not asked: answers go nowhere.
  [[nodiscard]] bool valid() const { return state_ != nullptr; }
  Status fail(Errc code, std::string_view text) const {
    return state_ == nullptr ? Status() : state_->answer({code, text, {}});
  }
  Status reject(const Rejected& why) const {
    return state_ == nullptr ? Status() : state_->answer(ReplyView::of(why.status()));
  }
  [[nodiscard]] const std::shared_ptr<detail::PortState>& state() const { return state_; }

 protected:
  std::shared_ptr<detail::PortState> state_;
};

// The port of one delivery, on the stack of whoever runs the handler: most answer before they
// return, and so nothing is allocated or shared. `keep` makes the port that may stay.
//
// Threads: the handler's. Once it ends unanswered and not kept, the asker gets `no_reply`.
class SHARDBUS_EXPORT DeliveryPort {
 public:
  // `via` and `messenger`, which is the same or null once that has ended, outlive this.
  DeliveryPort(const std::weak_ptr<Messenger>& via, Messenger* messenger, ReplyAddress address)
      : via_(via), messenger_(messenger), address_(address) {}
  ~DeliveryPort();
  DeliveryPort(const DeliveryPort&) = delete;
  DeliveryPort& operator=(const DeliveryPort&) = delete;

  // False for a message that was told, not asked: the node notes an error, and all else goes
  // nowhere.
  [[nodiscard]] bool valid() const { return address_.valid(); }
  // Errors: invalid_argument (answered or passed on before), stopped (the node has ended).
  Status answer(const ReplyView& reply);
  Status fail(Errc code, std::string_view text) { return answer({code, text, {}}); }
  // Whether it was answered or passed on.
  [[nodiscard]] bool settled() const { return kept_ == nullptr ? settled_ : kept_->settled(); }
  // A port with the same right, to be answered later or passed on.
  [[nodiscard]] AnyReplyPort keep();

 private:
  const std::weak_ptr<Messenger>& via_;
  Messenger* messenger_;
  ReplyAddress address_;
  bool settled_ = false;
  std::shared_ptr<detail::PortState> kept_;
};

// The right to answer one ask with a T. Copyable; the first answer counts. May be a field of a
// message (MSGPACK_DEFINE_MAP): whoever receives it answers the first asker directly.
//
// Threads: one at a time per port.
template <class T>
class ReplyPort : public AnyReplyPort {
 public:
  ReplyPort() = default;
  ReplyPort(const AnyReplyPort& any) : AnyReplyPort(any) {}

  Status answer(const T& value) const {
    return state_ == nullptr ? Status() : state_->answer({Errc::ok, {}, pack(value)});
  }
  // `invalid_argument`, `not_authorised` and `revision_conflict` reject the message: use them
  // before changing any state. Any other code that means "not delivered", such as that of a nested
  // call, reaches the caller as `handler_failed` with its name in the text, because this handler
  // has run.
  Status fail(Errc code, std::string_view text) const {
    if (code != Errc::no_such_method) return AnyReplyPort::fail(code, text);
    return AnyReplyPort::fail(Errc::handler_failed, Status(code, std::string(text)).message());
  }

  template <class Packer>
  void msgpack_pack(Packer& packer) const {
    const ReplyAddress address = state_ == nullptr ? ReplyAddress{} : state_->pass_on();
    packer.pack_array(2);
    packer.pack(address.node);
    packer.pack(address.slot);
  }
  void msgpack_unpack(const msgpack::object& object) {
    std::pair<std::uint64_t, std::uint64_t> pair;
    object.convert(pair);
    const std::weak_ptr<Messenger>* via = detail::current_messenger();
    *this = AnyReplyPort(via == nullptr ? std::weak_ptr<Messenger>() : *via,
                         ReplyAddress{pair.first, pair.second});
  }
};

}  // namespace shardbus
