#include "caller.hpp"

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <vector>

namespace conformance {
namespace {

using Dynamic = shardbus::Result<msgpack::object>;

Dynamic payload_of(const Json& command) {
  return shardbus::unpack<msgpack::object>(from_hex(command.value("payload", "c0")));
}

// Counts the asks in flight, and keeps the first error.
class Window {
 public:
  // Waits until fewer than `limit` are in flight, and adds one. False after an error.
  bool enter(std::size_t limit) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return in_flight_ < limit; });
    if (!first_error_.ok()) return false;
    ++in_flight_;
    return true;
  }
  void leave(const shardbus::Status& status) {
    const std::lock_guard lock(mutex_);
    if (first_error_.ok()) first_error_ = status;
    --in_flight_;
    changed_.notify_all();
  }
  shardbus::Status drain() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return in_flight_ == 0; });
    return first_error_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t in_flight_ = 0;
  shardbus::Status first_error_;
};

}  // namespace

Json Caller::connect(const Json& command) {
  if (command.contains("name")) throw std::invalid_argument("a C++ client has no name");
  shardbus::ClientOptions options;
  command.at("addresses").get_to(options.nodes);
  options.connect_timeout = timeout_of(command);
  options.security = {command.value("client_key", ""), command.value("server_key", "")};
  // Scenarios set limits on the broker and rely on its order among clients, so do not bypass it.
  options.smart = false;
  clients_.put(command.at("client"), shardbus::Client::connect(options).value());
  return Json::object();
}

Json Caller::close(const Json& command) {
  clients_.take(command.at("client"))->stop();
  return Json::object();
}

void Caller::start_ask(const Json& command) {
  if (command.contains("cancel_after_ms")) throw std::invalid_argument("C++ cannot cancel an ask");
  const Dynamic payload = payload_of(command);
  entity(command).ask<msgpack::object>(
      command.at("method").get<std::string>(), payload.value(), timeout_of(command),
      [command](const Dynamic& reply) {
        write_result(command, reply ? Json{{"value", to_hex(shardbus::pack(*reply))}}
                                    : result_of(reply.error()));
      });
}

void Caller::start_enqueue(const Json& command) {
  const Dynamic payload = payload_of(command);
  entity(command).enqueue(command.at("method").get<std::string>(), payload.value(), timeout_of(command),
      [command](const shardbus::Result<void>& stored) {
        write_result(command, stored ? Json{{"value", "c0"}} : result_of(stored.error()));
      });
}

Json Caller::tell(const Json& command) {
  const shardbus::EntityRef target = entity(command);
  const Dynamic payload = payload_of(command);
  const std::string method = command.at("method");
  const std::size_t count = command.at("count");
  const auto timeout = timeout_of(command);
  shardbus::Status status;
  std::size_t accepted = 0;
  for (; accepted < count; ++accepted) {
    status = target.tell_wait(method, payload.value(), timeout);
    if (!status) break;
  }
  Json result = result_of(status);
  result["accepted"] = accepted;
  return result;
}

Json Caller::flush(const Json& command) {
  const shardbus::Status status = clients_.get(command.at("client"))->flush(timeout_of(command));
  if (status.ok()) return Json::object();
  return {{"error", "undelivered"}, {"text", status.message()}};
}

Json Caller::load(const Json& command) {
  std::vector<shardbus::EntityRef> targets;
  while (targets.size() < command.at("entities").get<std::size_t>()) {
    targets.push_back(entity(command, std::to_string(targets.size())));
  }
  const Dynamic payload = payload_of(command);
  const std::string method = command.at("method");
  const std::size_t count = command.at("count");
  const std::size_t in_flight = command.at("in_flight");
  const auto timeout = timeout_of(command);
  const auto window = std::make_shared<Window>();
  const auto began = std::chrono::steady_clock::now();
  for (std::size_t i = 0; i < count && window->enter(in_flight); ++i) {
    targets[i % targets.size()].ask<msgpack::object>(
        method, payload.value(), timeout, [window](const Dynamic& reply) {
          window->leave(reply ? shardbus::Status() : reply.error());
        });
  }
  window->drain().check();
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - began;
  return {{"seconds", elapsed.count()}};
}

Json Caller::read(const Json& command) {
  const std::string name = command.at("name");
  if (command.at("action") == "next") {
    const shardbus::Result<Record> record = watches_.get(name)->next();
    if (!record) return result_of(record.error());
    const Json item = {record->total, record->at.time_since_epoch().count()};
    return {{"items", Json::array({item})}};
  }
  if (command.at("action") == "watch") {
    watches_.put(name, entity(command).watch<Record>(command.at("method").get<std::string>(), 100));
  } else {
    watches_.take(name)->close();
  }
  return Json::object();
}

shardbus::EntityRef Caller::entity(const Json& command, const std::string& id_suffix) {
  const std::string id = command.contains("id") ? command.at("id").get<std::string>()
                                                : from_hex(command.at("id_hex").get<std::string>());
  auto target = clients_.get(command.at("client"))->entity(command.at("type"), id + id_suffix);
  if (command.value("retry", false)) target = target.with_retry();
  if (command.contains("operation")) target = target.with_operation(command.at("operation"));
  if (command.contains("traceparent")) {
    target = target.with_trace(command.value("traceparent", ""), command.value("tracestate", ""));
  }
  return target;
}

}  // namespace conformance
