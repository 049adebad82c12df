#include "client/exit_flush.hpp"

#include <unistd.h>
#include <cstdlib>
#include <mutex>
#include <vector>

#include "client/client_core.hpp"

namespace shardbus::client {
namespace {

struct Running {
  std::mutex mutex;
  std::vector<std::pair<pid_t, std::weak_ptr<ClientCore>>> clients;
};

Running& running() {
  static auto* const kAll = new Running;  // never destroyed: other threads may still connect
  return *kAll;
}

void flush_all() {
  if (ClientCore::inside_callback()) return;
  std::vector<std::shared_ptr<ClientCore>> clients;
  {
    // In a forked child, the lock may belong to a thread that is gone.
    const std::unique_lock lock(running().mutex, std::try_to_lock);
    if (!lock) return;
    for (const auto& [process, client] : running().clients) {
      if (process == getpid()) clients.push_back(client.lock());
    }
  }
  for (const std::shared_ptr<ClientCore>& client : clients) {
    if (client == nullptr || client->stopped() || !client->has_told()) continue;
    const Status flushed = client->flush({}, ClientCore::Losses::ignore);
    if (flushed || flushed.code() == Errc::stopped) continue;
    // To stderr, because the application's log may have been destroyed by now.
    observe::Log({}, "client")
        .write(LogLevel::warn, "delivery.tell_dropped", "reason=exit text=" + flushed.text());
  }
}

}  // namespace

void flush_at_exit(const std::shared_ptr<ClientCore>& client) {
  static const int kRegistered = std::atexit(flush_all);
  (void)kRegistered;
  const std::lock_guard lock(running().mutex);
  std::erase_if(running().clients, [](const auto& one) { return one.second.expired(); });
  running().clients.emplace_back(getpid(), client);
}

}  // namespace shardbus::client
