#include "runtime/node/pub_port.hpp"

#include "runtime/durable/event_publisher.hpp"
#include "wire/events_codec.hpp"
#include "wire/writer.hpp"

namespace shardbus::runtime {

PubPort::PubPort(const std::vector<std::string>& types, observe::Log& log) : log_(log) {
  for (const std::string& type : types) counts_[type] = 0;
}

Result<std::string> PubPort::bind(transport::ZmqContext& context, const std::string& endpoint,
                                  transport::Guard* guard, std::size_t connections) {
  if (Status bound = socket_.bind(context, endpoint, guard, connections); !bound) return bound;
  return socket_.endpoint();
}

std::vector<std::string> PubPort::types() const {
  std::vector<std::string> names;
  names.reserve(counts_.size());
  for (const auto& entry : counts_) names.push_back(entry.first);
  return names;
}

void PubPort::begin_run(const std::string& node, std::uint64_t incarnation) {
  const std::lock_guard lock(mutex_);
  run_ = node + "/" + std::to_string(incarnation) + "-";
  waiting_ = 0;
}

void PubPort::publish(const std::string& type, std::string_view id,
                      std::span<const store::Event> events) {
  const std::string topic = type + "/" + std::string(id) + "/";
  const auto entity = wire::EntityTag::of(type, id);
  const std::lock_guard lock(mutex_);
  for (const store::Event& event : events)
    socket_.send(topic, wire::EventPosition::of(event).text(entity), event.data);
  counts_.at(type) += events.size();
  sent_ += events.size();
}

void PubPort::skip(const std::string& type, std::uint64_t events, std::string_view why) {
  if (!why.empty()) {
    skipped_ += events;
    log_.write(
        LogLevel::warn, "pub.skipped",
        "type=" + type + " events=" + std::to_string(events) + " reason=" + std::string(why));
  }
  const std::lock_guard lock(mutex_);
  counts_.at(type) += events;
}

// A new subscriber gets a heartbeat early, which tells it that its subscriptions are in effect.
void PubPort::service(Time now) {
  std::unique_lock lock(mutex_);
  const transport::PubSocket::News news = socket_.service(now);
  subscribers_ = socket_.subscribers();
  has_newcomer_ = has_newcomer_ || news.subscribed;
  if (now - last_heartbeat_ >= milliseconds(has_newcomer_ ? 50 : 1000)) {
    last_heartbeat_ = now;
    has_newcomer_ = false;
    send_heartbeats();
  }
  lock.unlock();
  disconnects_ += news.cuts.size();
  for (const std::string& cut : news.cuts) log_.write(LogLevel::warn, "pub.disconnected", cut);
}

void PubPort::send_heartbeats() {
  const std::string run = run_ + std::to_string(doubts_);
  for (const auto& [type, count] : counts_) {
    std::string packed;
    wire::Writer(packed).uint(count);
    socket_.send("$heartbeat/" + type + "/", run, packed);
  }
}

void PubPort::close_revoked() {
  const std::lock_guard lock(mutex_);
  socket_.close_revoked();
}

void PubPort::close(milliseconds linger) {
  if (!is_idle() || linger == milliseconds(0)) lose_count();
  const std::lock_guard lock(mutex_);
  send_heartbeats();
  socket_.close(linger);
}

void PubPort::add_counters(std::map<std::string, std::uint64_t>& counters) const {
  counters["pub_events"] = sent_;
  counters["pub_skipped"] = skipped_;
  counters["pub_disconnects"] = disconnects_;
  counters["pub_subscribers"] = subscribers_;
  counters["pub_waiting"] = waiting_;
  counters["pub_waiting_limit"] = EventPublisher::kWaitingMax;
  counters["pub_queued_bytes"] = socket_.queued_bytes();
}

}  // namespace shardbus::runtime
