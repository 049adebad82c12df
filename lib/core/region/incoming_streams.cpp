#include "core/region/incoming_streams.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace shardbus::core {

void IncomingStreams::open_transfer(const StreamId& id) {
  invariant(!transfer_open() && arrived_.empty(), "a shard has one incoming transfer at a time");
  invariant(streams_.empty() || streams_.back().id.generation < id.generation,
            "a transfer is newer than all streams before it");
  streams_.push_back({id});
  source_ = id;
}

void IncomingStreams::close_transfer() {
  if (transfer_open()) streams_.pop_back();
}

IncomingStreams::Item IncomingStreams::accept(const StreamId& id, std::uint64_t index, bool tail) {
  if (index == 0) {  // whatever belongs to an older stream of that node came before this
    std::erase_if(streams_, [&](const Stream& other) {
      return other.id.from == id.from && other.id.generation < id.generation;
    });
  }
  const auto stream = std::ranges::find(streams_, id, &Stream::id);
  invariant(stream != streams_.end(), "an item is accepted only into a known stream");
  if (index < stream->expected) {
    return stream->complete && tail ? Item::repeated_tail : Item::repeated;
  }
  const bool gap = index > stream->expected;
  if (gap && !stream->complete) return Item::early;
  stream->expected = index + 1;
  if (stream->complete) return gap ? Item::forwarded_after_gap : Item::forwarded;
  stream->complete = tail;
  return Item::of_transfer;
}

void IncomingStreams::lose_arrived(RegionOutputs& out) {
  for (StreamItem& item : take_arrived()) {
    if (auto* message = std::get_if<Parked>(&item)) {
      out.emplace_back(FailParked{std::move(*message), Errc::unknown_outcome});
    }
  }
}

bool IncomingStreams::repeat_ack(NodeKey node, RegionOutputs& out) const {
  for (const Stream& stream : streams_) {
    if (stream.id.from != node || !stream.complete) continue;
    out.emplace_back(AckStream{node, stream.id.generation, stream.expected - 1});
    return true;
  }
  return false;
}

void IncomingStreams::on_dead(NodeKey node) {
  std::erase_if(streams_, [node](const Stream& stream) { return stream.id.from == node; });
}

bool IncomingStreams::knows(const StreamId& id) const {
  return std::ranges::find(streams_, id, &Stream::id) != streams_.end();
}

std::string IncomingStreams::state_text() const {
  std::string text;
  for (const Stream& stream : streams_) {
    text += " from" + std::to_string(stream.id.from.value) + "=" + std::to_string(stream.expected);
  }
  return text;
}

}  // namespace shardbus::core
