#include "runtime/backends/worker_parts.hpp"

#include <algorithm>

#include "wire/durable_codec.hpp"
#include "wire/transfer_codec.hpp"

namespace shardbus::runtime {

namespace {

// A PONG waits behind at most this much, and the worker's lease depends on it.
constexpr std::uint64_t kWindowBytes = std::uint64_t{1} << 20;
constexpr std::uint64_t kAckBytes = std::uint64_t{64} << 10;

}  // namespace

void WorkerParts::send(const Worker& worker, std::uint64_t turn,
                       std::shared_ptr<const std::string> data, std::string last) {
  Flow& flow = flows_[worker.session];
  flow.paced = worker.transfer;
  flow.queue.push_back({turn, std::move(data), std::move(last)});
  pump(worker.session, flow);
}

void WorkerParts::pump(std::uint64_t session, Flow& flow) {
  std::string envelope;
  while (!flow.queue.empty() && (!flow.paced || flow.sent - flow.acknowledged < kWindowBytes)) {
    Queued& next = flow.queue.front();
    const std::string_view bytes =
        std::string_view(*next.data).substr(next.offset, wire::kStatePartBytes);
    envelope.clear();
    wire::encode(envelope, wire::Part{next.turn, bytes});
    sessions_.send_state(session, envelope);
    flow.sent += bytes.size();
    next.offset += bytes.size();
    if (next.offset < next.data->size()) continue;
    sessions_.send_state(session, next.last);
    flow.queue.pop_front();
  }
}

bool WorkerParts::withdraw(std::uint64_t session, std::uint64_t turn) {
  const auto flow = flows_.find(session);
  if (flow == flows_.end()) return false;
  std::deque<Queued>& queue = flow->second.queue;
  const auto found = std::ranges::find(queue, turn, &Queued::turn);
  if (found == queue.end()) return false;
  if (found->offset > 0) {
    std::string envelope;
    wire::encode(envelope, wire::Part{turn, {}});
    sessions_.send_state(session, envelope);
  }
  queue.erase(found);
  return true;
}

void WorkerParts::on_ack(std::uint64_t session, std::uint64_t bytes) {
  Flow& flow = flows_[session];
  if (bytes <= flow.acknowledged || bytes > flow.sent) return;
  flow.acknowledged = bytes;
  context_.state_flowed = context_.now;
  pump(session, flow);
}

void WorkerParts::on_received(const Worker& worker, std::size_t bytes) {
  if (!worker.transfer) return;
  Flow& flow = flows_[worker.session];
  flow.received += bytes;
  if (flow.received - flow.confirmed < kAckBytes) return;
  flow.confirmed = flow.received;
  std::string envelope;
  wire::encode(envelope, wire::PartAck{flow.received});
  sessions_.send_raw(worker.session, envelope);
}

}  // namespace shardbus::runtime
