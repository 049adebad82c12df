#include "http/gateway/json.hpp"
#include "http/text.hpp"
#include "shardbus/detail/json_writer.hpp"

namespace shardbus::http {

namespace {

constexpr std::size_t kReplyDepthMax = 256;
constexpr detail::JsonStyle kReplyStyle{.times = detail::JsonTimes::shortest,
                                        .readable_escapes = true};

}  // namespace

void append_json(std::string& out, const msgpack::object& value) {
  detail::write_json(out, value, kReplyStyle);
}

Result<msgpack::object_handle> unpack_reply(std::string_view payload) {
  if (payload.empty()) return msgpack::object_handle();
  // First without a tree, for which msgpack would allocate whatever sizes the bytes claim.
  msgpack::null_visitor skip;
  std::size_t end = 0;
  if (!msgpack::parse(payload.data(), payload.size(), end, skip) || end != payload.size())
    return Status(Errc::decode_failed, "the reply is not one MessagePack value, so it has no JSON");
  try {
    return msgpack::unpack(payload.data(), payload.size(), nullptr, nullptr,
                           {end, end, end, end, end, kReplyDepthMax});
  } catch (const msgpack::unpack_error&) {
    return Status(Errc::decode_failed,
                  "the reply is nested more than " + std::to_string(kReplyDepthMax) + " deep");
  }
}

Result<std::string> to_json(std::string_view payload) {
  const Result<msgpack::object_handle> value = unpack_reply(payload);
  if (!value) return value.error();
  std::string text;
  append_json(text, value->get());
  return text;
}

std::string json_string(std::string_view bytes) {
  std::string text;
  append_json(text, msgpack::object(std::string_view(as_utf8(bytes))));
  return text;
}

}  // namespace shardbus::http
