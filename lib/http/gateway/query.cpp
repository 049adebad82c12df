#include "http/gateway/query.hpp"

#include <charconv>

#include "http/gateway/json.hpp"
#include "http/text.hpp"
#include "shardbus/query.hpp"
#include "wire/text.hpp"

namespace shardbus::http {

namespace {

Status bad_parameter(std::string_view name, std::string_view value, const std::string& remedy) {
  return {Errc::invalid_argument, excerpt(name) + "=" + excerpt(value) + ": " + remedy};
}

Status add_condition(Packed& out, std::string_view text) {
  const auto parts = detail::split_condition(text);
  if (!parts) return bad_parameter("where", text, parts.error().text());
  const auto [field, op, value] = *parts;
  out.packer().pack_array(3).pack(field).pack(op);
  if (!is_json(value)) {
    out.add(value);
    return {};
  }
  bool wide = false;  // it compares by its digits all the same
  const Result<std::string> packed = from_json(value, &wide);
  if (!packed) return bad_parameter("where", text, packed.error().text());
  out.bytes += *packed;
  return {};
}

Status add_setting(Packed& out, const std::string& name, const std::string& value) {
  out.add(name);
  if (name == "order_by") {
    out.add(value);
  } else if (name == "descending") {
    const std::string word = lower_case(value);
    const bool yes = word.empty() || word == "true" || word == "1";
    if (!yes && word != "false" && word != "0")
      return bad_parameter(name, value, "use true or false");
    out.add(yes);
  } else if (name == "limit") {
    std::uint32_t limit = 0;
    const char* const end = value.data() + value.size();
    if (std::from_chars(value.data(), end, limit).ptr != end || limit < 1 || limit > 1000)
      return bad_parameter(name, value, "use a number from 1 to 1000");
    out.add(limit);
  } else if (name == "after") {
    const std::optional<std::string> cursor = from_hex(value);
    if (!cursor) return bad_parameter(name, value, "use `next` of the previous page");
    cursor->empty() ? out.add(msgpack::type::nil_t()) : out.add_binary(*cursor);
  } else {
    return bad_parameter(name, "", "unknown; use where, order_by, descending, limit or after");
  }
  return {};
}

struct QueryPage {
  std::vector<std::pair<msgpack::object, msgpack::object>> rows;
  std::optional<std::string> next;
  MSGPACK_DEFINE_MAP(rows, next)
};

}  // namespace

Result<std::string> pack_query(std::string_view type, const Target& target) {
  const auto& parameters = target.parameters;
  const auto conditions = static_cast<std::uint32_t>(parameters.count("where"));
  Packed out, settings;
  out.packer().pack_map(static_cast<std::uint32_t>(parameters.size()) - conditions + 2);
  out.packer().pack("type").pack(type).pack("where").pack_array(conditions);
  for (const auto& [name, value] : parameters) {
    if (!wire::valid_utf8(value)) return bad_parameter(name, value, "encode it as UTF-8");
    if (name != "where" && parameters.count(name) > 1)
      return bad_parameter(name, value, "give it only once");
    Status added = name == "where" ? add_condition(out, value) : add_setting(settings, name, value);
    if (!added) return added;
  }
  return out.bytes + settings.bytes;
}

Result<std::string> page_to_json(std::string_view payload) try {
  const Result<msgpack::object_handle> reply = unpack_reply(payload);
  if (!reply) return reply.error();
  const auto page = reply->get().as<QueryPage>();
  std::string out = "{\"rows\":[";
  for (const auto& [id, view] : page.rows) {
    out += out.back() == '[' ? "{\"id\":" : ",{\"id\":";
    const auto text = id.as<std::string_view>();
    wire::valid_utf8(text) ? void(out += json_string(text)) : append_json(out, id);
    append_json(out += ",\"view\":", view);
    out += '}';
  }
  return out + "],\"next\":" + (page.next ? json_string(to_hex(*page.next)) : "null") + "}";
} catch (const msgpack::type_error&) {
  return Status(Errc::decode_failed, "the node's reply is not a page of views");
}

}  // namespace shardbus::http
