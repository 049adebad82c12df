#include "transport/newcomers.hpp"

#include <utility>

namespace shardbus::transport {

void Newcomers::settle(Entry& entry) {
  by_age_.erase(std::exchange(entry.age, 0));
}

void Newcomers::on_accepted(Port port, const Accepted& connection) {
  if (connection.descriptor < 0) return;
  Entry& entry = entries_[connection.descriptor];
  if (entry.connection == connection) return;
  settle(entry);
  entry = {connection, port, connection.peer(), ++accepted_};
  by_age_[entry.age] = connection.descriptor;
}

void Newcomers::on_first_message(const Accepted& connection) {
  if (connection.descriptor < 0) return;
  Entry& entry = entries_[connection.descriptor];
  settle(entry);
  entry.connection = connection;
  entry.key.clear();
}

void Newcomers::on_admitted(Port port, const std::string& peer, const std::string& key) {
  for (const auto& [age, descriptor] : by_age_) {
    Entry& entry = entries_.at(descriptor);
    if (entry.port != port || entry.peer != peer) continue;
    entry.key = key;
    return settle(entry);
  }
}

void Newcomers::cut_admitted(const std::function<bool(const std::string& key)>& is_revoked) {
  for (const auto& [descriptor, entry] : entries_) {
    if (!entry.key.empty() && is_revoked(entry.key)) entry.connection.cut();
  }
}

// The event may be an earlier connection's, whose descriptor a newcomer has by now. On the same
// port, that one's own `on_accepted` then follows and counts it again.
std::string Newcomers::on_closed(Port port, int descriptor) {
  const auto found = entries_.find(descriptor);
  if (found == entries_.end() || found->second.port != port) return Entry{}.peer;
  Entry& entry = found->second;
  if (entry.age != 0) entry.connection = {};
  settle(entry);
  return std::exchange(entry.peer, Entry{}.peer);
}

void Newcomers::cut_oldest() {
  if (by_age_.empty()) return;
  Entry& entry = entries_.at(by_age_.begin()->second);
  entry.connection.cut();
  settle(entry);
}

}  // namespace shardbus::transport
