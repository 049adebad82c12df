// Tells a worker in bulk which activations have ended without a turn (lib/wire/DURABLE.md).
#pragma once

#include <vector>

#include "runtime/net/sessions.hpp"
#include "wire/durable_codec.hpp"

namespace shardbus::runtime {

// The worker does not answer, so a stop waits for none of these activations.
class WorkerDrops {
 public:
  void add(Sessions& sessions, std::uint64_t session, std::uint64_t activation) {
    unsent_.activations.push_back(activation);
    if (unsent_.activations.size() == wire::Drop::kActivationsMax) flush(sessions, session);
  }
  void flush(Sessions& sessions, std::uint64_t session) {
    if (unsent_.activations.empty()) return;
    std::string envelope;
    wire::encode(envelope, std::exchange(unsent_, {}));
    sessions.send_state(session, envelope);
  }

 private:
  wire::Drop unsent_;
};

}  // namespace shardbus::runtime
