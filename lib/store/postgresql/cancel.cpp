#include "store/postgresql/cancel.hpp"

#include <array>
#include <atomic>
#include <future>

#include "transport/threads.hpp"

namespace shardbus::store::postgresql {

// PQcancel has no time limit. So it gets a thread, and a silent server only so many of those.
void cancel_and_close(Handle connection) {
  constexpr int kRequestsMax = 256;
  static std::atomic<int> requests{0};
  if (requests >= kRequestsMax) return;
  const auto sent = std::make_shared<std::promise<void>>();
  const std::future<void> done = sent->get_future();
  try {
    transport::start_thread("sb-store-dial", [kept =
                                                  std::make_shared<Handle>(std::move(connection)),
                                              sent] {
      ++requests;
      PGcancel* const request = PQgetCancel(kept->get());
      std::array<char, 256> ignored{};
      PQcancel(request, ignored.data(), ignored.size());
      PQfreeCancel(request);
      kept->reset();
      --requests;
      sent->set_value();
    }).detach();
  } catch (const std::system_error&) {
    return;  // The connection is closed all the same.
  }
  done.wait_for(milliseconds(50));  // The process may be about to exit.
}

}  // namespace shardbus::store::postgresql
