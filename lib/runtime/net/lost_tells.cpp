#include "runtime/net/lost_tells.hpp"

#include <string>

#include "wire/codec.hpp"

namespace shardbus::runtime {

void count_lost_tells(DataContext& context, std::string_view frame) {
  std::size_t tells = 0;
  wire::Envelope envelope;
  while (!frame.empty() && wire::next_envelope(frame, envelope) == Errc::ok) {
    if (envelope.kind != wire::Kind::tell) continue;
    ++tells;
    context.count_dropped_tell(Errc::unknown_outcome);
  }
  if (tells == 0) return;
  context.listener->log(LogLevel::warn, "delivery.tell_dropped",
                        "reason=unknown_outcome number=" + std::to_string(tells) +
                            " text=the connection ended before they were sent");
}

}  // namespace shardbus::runtime
