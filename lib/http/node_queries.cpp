#include "http/node_queries.hpp"

#include <atomic>
#include <future>
#include <utility>

#include "shardbus/codec.hpp"

namespace shardbus::http {

namespace {

// A scrape must not fail because another member is slow.
constexpr milliseconds kMemberTimeout{1000};

// A node's own blocking ask waits for its polling thread, which an inline handler can hold forever.
class BoundedMessenger final : public Messenger {
 public:
  explicit BoundedMessenger(std::shared_ptr<Messenger> inner) : inner_(std::move(inner)) {}

  Status tell(const Outgoing& message) override { return inner_->tell(message); }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }

  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    // Asks that were given up here stay in the node's inbox, which the application needs too.
    constexpr std::uint32_t kOpenMax = 8192;
    if (*open_ >= kOpenMax) return done({Errc::overloaded, "the node is not answering", {}});
    ++*open_;
    inner_->ask(message, timeout,
                [open = open_, done = std::move(done)](const ReplyView& reply) mutable {
                  --*open;
                  done(reply);
                });
  }

  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    std::promise<Result<std::string>> promise;
    std::future<Result<std::string>> result = promise.get_future();
    ask(message, timeout, [promise = std::move(promise)](const ReplyView& reply) mutable {
      if (reply.ok()) return promise.set_value(std::string(reply.payload));
      promise.set_value(reply.status());
    });
    if (result.wait_for(timeout) == std::future_status::ready) return result.get();
    return Status(Errc::timeout, "the node did not answer; an inline handler may be blocking it");
  }

 private:
  std::shared_ptr<Messenger> inner_;
  std::shared_ptr<std::atomic<std::uint32_t>> open_ =
      std::make_shared<std::atomic<std::uint32_t>>(0);
};

struct StorePart {
  std::uint64_t transfer = 0;
  std::uint64_t size = 0;
  std::string data;
  MSGPACK_DEFINE_MAP(transfer, size, data)
};

Result<Json> parse_reply(const std::string& bytes) {
  Json parsed = Json::from_msgpack(bytes.begin(), bytes.end(), true, false);
  if (parsed.is_discarded()) return Status(Errc::decode_failed, "the node's reply is not msgpack");
  return parsed;
}

}  // namespace

NodeQueries::NodeQueries(std::shared_ptr<Messenger> via)
    : via_(std::make_shared<BoundedMessenger>(std::move(via))) {}

Result<std::string> NodeQueries::ask_bytes(const std::string& node, const std::string& method,
                                           const Json& arguments, milliseconds timeout) const {
  std::string payload;
  Json::to_msgpack(arguments, payload);
  return via_->ask_and_wait({"$node", node, method, payload}, timeout);
}

Result<Json> NodeQueries::ask(const std::string& node, const std::string& method,
                              const Json& arguments, milliseconds timeout) const {
  const auto reply = ask_bytes(node, method, arguments, timeout);
  if (!reply) return reply.error();
  return parse_reply(*reply);
}

Result<std::string> NodeQueries::read_store(const std::string& node, const std::string& method,
                                            const Json& arguments) const {
  constexpr std::uint64_t kResultMax = 32U << 20;
  std::string result;
  Result<std::string> reply = ask_bytes(node, method, arguments, kTimeout);
  while (reply) {
    const Result<StorePart> part = unpack<StorePart>(*reply);
    if (!part) return part.error();
    if (part->size > kResultMax) {
      return Status(Errc::too_large, std::to_string(part->size) +
                                         " bytes are too many for the console; use shardbusctl");
    }
    result += part->data;
    if (result.size() >= part->size) return result;
    reply = ask_bytes(node, "store_part", {{"transfer", part->transfer}, {"offset", result.size()}},
                      kTimeout);
  }
  return reply;
}

Result<Json> NodeQueries::store_status(const std::string& node) const {
  const Result<std::string> status = read_store(node, "store_status", {});
  if (!status) return status.error();
  return parse_reply(*status);
}

Result<ClusterTraffic> NodeQueries::traffic(const TrafficQuery& query) const {
  return ClusterControl(via_, kMemberTimeout).traffic(query);
}

}  // namespace shardbus::http
