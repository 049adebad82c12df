#include "api/admin_client.hpp"

#include <span>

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
  const Errc code = reply.error().code();
  const std::string who = node.empty() ? "the connected node" : "node '" + node + "'";
  if (code == Errc::no_such_method) {
    throw ResultError(
        {Errc::version_mismatch, who + " does not support `" + method + "`; upgrade it"});
  }
  if (code == Errc::no_such_node) throw ResultError({code, who + " is not a member"});
  const std::string& text = reply.error().text();
  throw ResultError(
      {code, who + ": " + (text.empty() ? std::string(error_info(code).sentence) : text)});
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
