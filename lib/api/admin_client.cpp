#include "api/admin_client.hpp"

#include <future>
#include <span>

#include "base/model/behaviour.hpp"

namespace shardbus::detail {

AdminValue AdminValue::operator[](std::string_view key) const {
  if (value_.type != msgpack::type::MAP) throw msgpack::type_error();
  for (const msgpack::object_kv& entry : std::span(value_.via.map.ptr, value_.via.map.size)) {
    if (entry.key.as<std::string_view>() == key) return AdminValue(entry.val);
  }
  return AdminValue(msgpack::object());
}

std::vector<AdminValue> AdminValue::items() const {
  if (nil()) return {};
  if (value_.type != msgpack::type::ARRAY) throw msgpack::type_error();
  return {value_.via.array.ptr, value_.via.array.ptr + value_.via.array.size};
}

AdminReply AdminClient::ask(const std::string& node, const std::string& method,
                            std::string_view payload) const {
  const auto reply = via_->ask_and_wait({"$node", node, method, payload}, timeout_);
  if (reply) return AdminReply(unpack<msgpack::object>(*reply));
  throw ResultError(explain(node, method, reply.error()));
}

Status AdminClient::explain(const std::string& node, const std::string& method,
                            const Status& error) {
  const Errc code = error.code();
  const std::string who = node.empty() ? "the connected node" : "node '" + node + "'";
  if (code == Errc::no_such_method)
    return {Errc::version_mismatch, who + " does not support `" + method + "`; upgrade it"};
  if (code == Errc::no_such_node) return {code, who + " is not a member"};
  const std::string& text = error.text();
  return {code, who + ": " + (text.empty() ? std::string(error_info(code).sentence) : text)};
}

std::vector<Result<std::string>> AdminClient::ask_all(const std::vector<std::string>& nodes,
                                                      const std::string& method,
                                                      std::string_view payload) const {
  // The timeout of an ask does not fire while an inline handler blocks the connected node.
  const auto until = std::chrono::steady_clock::now() + std::min(timeout_, kLongestDelay) +
                     std::chrono::seconds(1);
  std::vector<std::future<Result<std::string>>> pending;
  for (const std::string& node : nodes) {
    std::promise<Result<std::string>> promise;
    pending.push_back(promise.get_future());
    via_->ask({"$node", node, method, payload}, timeout_,
              [promise = std::move(promise)](const ReplyView& reply) mutable {
                if (reply.ok()) return promise.set_value(std::string(reply.payload));
                promise.set_value(reply.status());
              });
  }
  std::vector<Result<std::string>> replies;
  for (auto& one : pending) {
    const bool answered = one.wait_until(until) == std::future_status::ready;
    replies.push_back(answered ? one.get() : Status(Errc::timeout));
  }
  return replies;
}

std::vector<AdminMember> AdminClient::members() const {
  const AdminReply reply = ask("", "members");
  std::vector<AdminMember> members;
  for (const AdminValue& one : reply.items()) {
    members.push_back(
        {one["name"].text(), one["reachable"].as<bool>(), one["coordinator"].as<bool>()});
  }
  if (members.empty()) throw ResultError({Errc::not_ready, "the node has not joined a cluster"});
  return members;
}

}  // namespace shardbus::detail
