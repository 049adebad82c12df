#include "http/application_data.hpp"

#include "http/preview.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::http {

namespace {

constexpr std::size_t kLettersPerPage = 20;
constexpr std::size_t kPayloadPreviewBytes = 300;
constexpr std::size_t kStatePreviewBytes = 4000;

Json with_keys(const Json& record, std::initializer_list<const char*> keys) {
  Json kept = Json::object();
  for (const char* key : keys) kept[key] = record.at(key);
  return kept;
}

// Bin becomes a string, which takes one copy where the JSON library would parse each byte.
Json stored_record(const msgpack::object& value) {
  Json out = Json::array();
  switch (value.type) {
    case msgpack::type::BIN:
      return value.as<std::string>();
    case msgpack::type::ARRAY:
      for (const msgpack::object& item : value.via.array) out.push_back(stored_record(item));
      return out;
    case msgpack::type::MAP:
      out = Json::object();
      for (const auto& [key, item] : value.via.map)
        out[key.as<std::string>()] = stored_record(item);
      return out;
    default:
      return Json::from_msgpack(pack(value));
  }
}

}  // namespace

Json ApplicationData::read_store(const std::string& method, const Json& arguments) const {
  const std::string bytes = node_.read_store(member_, method, arguments).value();
  return stored_record(msgpack::unpack(bytes.data(), bytes.size()).get());
}

Json ApplicationData::failures() const {
  Json rows = node_.ask(member_, "failures").value();
  if (access_ == Access::admin) return rows;
  for (Json& row : rows) {
    row = with_keys(row, {"type", "method", "count", "ago_ms", "latest"});
    for (Json& one : row["latest"]) one = with_keys(one, {"id", "ago_ms"});
  }
  return rows;
}

Json ApplicationData::dead_letters(std::uint64_t after) const {
  Json rows = Json::array();
  // One letter beyond the page shows that there are more. The store may give fewer than asked.
  while (rows.size() <= kLettersPerPage) {
    const Json page = read_store("store_dead_letters",
                                 {{"after", after}, {"limit", kLettersPerPage + 1 - rows.size()}});
    if (page.empty()) return {{"letters", rows}, {"next", nullptr}};
    for (const Json& letter : page) {
      Json& row = rows.emplace_back(with_keys(
          letter, {"time_ms", "sender_type", "sender_id", "type", "id", "method", "error"}));
      after = letter.at("number");
      row["number"] = std::to_string(after);  // JavaScript would round a large one
      if (access_ != Access::admin) continue;
      row["text"] = letter.at("text");
      row["payload"] = preview(letter.at("payload").get<std::string_view>(), kPayloadPreviewBytes);
    }
  }
  rows.erase(kLettersPerPage);
  return {{"letters", rows}, {"next", rows.back().at("number")}};
}

Json ApplicationData::state(const std::string& type, const std::string& id) const {
  if (access_ != Access::admin)
    throw ResultError({Errc::not_authorised, "stored state needs the admin token"});
  const Json stored = read_store("store_state", {{"type", type}, {"id", id}, {"limit", 1}});
  Json out = with_keys(stored, {"revision", "state_revision", "state_version"});
  out["state"] = nullptr;
  if (stored.at("has_state") == true)
    out["state"] = preview(stored.at("state").get<std::string_view>(), kStatePreviewBytes);
  out["has_later_events"] = !stored.at("events").empty();
  for (const char* list : {"outbox", "reminders"}) out[list] = stored.at(list).size();
  return out;
}

}  // namespace shardbus::http
