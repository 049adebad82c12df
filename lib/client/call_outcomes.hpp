// What becomes of a client's calls.
#pragma once

#include <array>

#include "client/callbacks.hpp"
#include "client/client_sessions.hpp"
#include "core/delivery/pending_asks.hpp"
#include "wire/big_endian.hpp"

namespace shardbus::client {

// A slot number as the correlation that comes back: one msgpack uint 64.
struct SlotText {
  std::array<char, 9> bytes{};
  explicit SlotText(std::uint64_t slot) {
    bytes[0] = '\xcf';
    wire::store_big_endian(&bytes[1], slot, 8);
  }
  [[nodiscard]] std::string_view view() const { return {bytes.data(), bytes.size()}; }
};

inline std::uint64_t slot_of(std::string_view opaque) {
  if (opaque.size() != 9 || opaque[0] != '\xcf') return 0;
  return wire::load_big_endian(&opaque[1], 8);
}

// Guarantees that each ask ends once, with an error that says whether it may have been sent, and
// that each lost tell is counted and logged.
class CallOutcomes {
 public:
  struct Origin {
    ReplyCallback callback;
  };
  using Asks = core::PendingAsks<Origin>;
  // Tells that nodes have refused by their access rules, and the last reason.
  struct Denials {
    std::uint64_t tells = 0;
    std::string why{};
  };
  // The node that has an ask knows better than this client whether it was begun, and says so at the
  // same deadline.
  static constexpr Duration kGrace = std::chrono::milliseconds(100);

  CallOutcomes(ClientPort& port, const ClientSessions& sessions, std::uint32_t pending_asks)
      : port_(port), sessions_(sessions), asks_(pending_asks), callbacks_(port) {}

  [[nodiscard]] Asks& asks() { return asks_; }
  [[nodiscard]] Callbacks& callbacks() { return callbacks_; }
  void sent_to(std::uint64_t slot, NodeKey node);
  void wait_for_node(std::uint64_t slot);

  void on_reply(const wire::Envelope& envelope);
  // Slot 0 is a tell.
  void refuse(std::uint64_t slot, Errc code, std::string_view type);
  void fail_target(NodeKey node, Errc code, std::string_view text);
  void expire(Time now);
  void stop(std::string_view text);
  // Counts and logs a tell that was refused after its caller had gone on.
  void report_tell(Errc outcome, std::string_view type, std::uint64_t tells = 1);

  [[nodiscard]] std::uint64_t tells_dropped() const { return tells_dropped_; }
  [[nodiscard]] const Denials& denials() const { return denials_; }
  // The text beside the code of a message that was refused here.
  [[nodiscard]] std::string_view reason_of(Errc code, std::string_view type) const;

 private:
  ClientPort& port_;
  const ClientSessions& sessions_;
  Asks asks_;
  Callbacks callbacks_;
  std::uint64_t tells_dropped_ = 0;
  Denials denials_;
};

}  // namespace shardbus::client
