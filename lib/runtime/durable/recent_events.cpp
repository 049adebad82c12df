#include "runtime/durable/recent_events.hpp"

namespace shardbus::runtime {

void RecentEvents::on_committed(Tail& tail, const store::EntityWrite& write, std::uint64_t epoch,
                                std::int64_t time_ms) {
  if (write.revision == write.expected_revision) {
    if (tail != nullptr) tail->drop_to(write.remove_events_to);
    return;
  }
  if (time_ms == 0) return tail.reset();
  std::size_t bytes = sizeof(Added) + 2 * sizeof(core::EventTail);
  // A vector may be half empty.
  for (const store::Event& event : write.events) bytes += 2 * sizeof event + event.data.size();
  // One huge write would displace the events of all other entities.
  if (bytes > bytes_max_ / 4) return tail.reset();
  if (tail == nullptr) tail = std::make_shared<core::EventTail>();
  tail->apply(write, epoch, time_ms);
  added_.push_back({tail, write.revision, bytes});
  for (bytes_ += bytes; bytes_ > bytes_max_; added_.pop_front()) {
    const Added& oldest = added_.front();
    if (const Tail its = oldest.tail.lock()) its->drop_to(oldest.revision);
    bytes_ -= oldest.bytes;
  }
}

}  // namespace shardbus::runtime
