// The receiver's side of a subscription.
#pragma once

#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

// A delivery takes effect only if it continues the receiver's cursor, and in the same commit as the
// cursor's change. Any other is answered with the cursor, so its source can continue from there.
class Cursors {
 public:
  static constexpr std::size_t kSourcesMax = 65536;  // of one receiver, which loads them all

  explicit Cursors(runtime::DurableTable& table) : table_(table) {}

  // For an entity without turns. Gives the answer, unless the handler is to run.
  std::optional<OwnedReply> screen(Record& record, const Delivery& delivery, bool has_handler);
  // Whether it will continue the cursor if the turns from `oldest_turn` on succeed.
  static bool continues(Record& record, const Delivery& delivery, std::uint64_t oldest_turn);
  static void on_started(Record& record, const Delivery& delivery, std::uint64_t turn);
  // False: it does not continue the cursor.
  bool advance(Record& record, const Delivery& delivery);

 private:
  runtime::DurableTable& table_;
};

}  // namespace shardbus::subscription
