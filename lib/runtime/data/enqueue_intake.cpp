#include "runtime/data/enqueue_intake.hpp"

#include "wire/enqueue_codec.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {
namespace {

// Afterwards, the headers of `ask` point into `storage`.
Status address_to_queue(wire::Message& ask, std::string& storage) {
  const auto request = wire::parse_enqueue_request(ask.payload);
  if (!request) {
    return {Errc::invalid_argument,
            "the payload of `$enqueue` must be [type, payload], with a type of 1 to 64 bytes"};
  }
  if (request->type.starts_with('$') || ask.method.starts_with('$') || ask.method.empty()) {
    return {Errc::invalid_argument,
            std::string(request->type) + "." + std::string(ask.method) +
                " cannot be enqueued; name a type and a method that do not start with $"};
  }
  const wire::Headers given = wire::parse_headers(ask.headers);
  if (given.bad_operation)
    return {Errc::invalid_argument, "the operation id must be a string of 1 to 64 bytes"};
  if (given.read) return {Errc::invalid_argument, "a read cannot be enqueued; ask it instead"};
  const std::string kept = wire::headers_for_receiver(ask.headers);
  storage = wire::headers_for_queue(ask.headers, {request->type, kept});
  if (kept.size() > wire::kUserHeadersBytesMax || storage.size() > wire::kHeadersBytesMax) {
    return {Errc::too_large, "the headers have " + std::to_string(ask.headers.size()) +
                                 " bytes, and a stored tell may have 3072; use the payload"};
  }
  ask.headers = storage;
  ask.payload = request->payload;
  return {};
}

}  // namespace

Errc take_enqueue(DataParts& parts, const wire::Message& ask, std::uint64_t slot) {
  parts.asks.slots().at(slot).origin.admin = false;  // it is counted like any call
  wire::Message routed = ask;
  std::string headers;
  Status taken = address_to_queue(routed, headers);
  if (taken) taken = parts.queues.objection();
  if (!taken) {
    parts.asks.refuse(parts.context.self(), slot, taken.code(), taken.text());
    return Errc::ok;
  }
  parts.queues.want();
  return parts.router.submit_to_queue(routed, slot, parts.asks.slots().at(slot).deadline);
}

}  // namespace shardbus::runtime
