#include "http/application_data.hpp"

#include "http/gateway/query.hpp"
#include "http/preview.hpp"
#include "http/text.hpp"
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

struct ListedPage {
  std::vector<std::pair<std::string, msgpack::object>> rows;
  std::vector<std::string> ids;
  std::optional<std::string> next;
  MSGPACK_DEFINE_MAP(rows, ids, next)
};

// Without the parameters that select all entities.
Target listing_of(const Target& request) {
  Target listing;
  listing.parameters.emplace("limit", "50");
  for (const auto& [name, value] : request.parameters) {
    if (name == "type" || (name == "descending" && value == "false")) continue;
    for (std::string_view rest = value; !rest.empty();) {
      const std::string_view line = take_until(rest, '\n');
      if (line.find_first_not_of(" \r") != std::string_view::npos)
        listing.parameters.emplace(name, line);
    }
  }
  return listing;
}

}  // namespace

Json ApplicationData::entities(const Target& request) const {
  if (access_ < Access::admin)
    throw ResultError({Errc::not_authorised, "stored entities need the admin token"});
  const auto named = request.parameters.find("type");
  const std::string type = named == request.parameters.end() ? "" : named->second;
  const Target listing = listing_of(request);
  const auto after = listing.parameters.find("after");
  // A cursor of ids is an id, and is told apart by a sign that no hexadecimal digit is.
  const bool continues_ids = after != listing.parameters.end() && after->second.starts_with('-');
  Result<std::string> reply = Status(Errc::invalid_argument).with_cause(kCauseNoView);
  if (!continues_ids) reply = node_.ask_packed("query", pack_query(type, listing).value());
  const bool lists_ids = continues_ids || (!reply && reply.error().cause() == kCauseNoView &&
                                           listing.parameters.size() == 1);
  if (lists_ids) {
    Json arguments = {{"type", type}, {"limit", 50}};
    if (continues_ids) arguments["after"] = from_hex(after->second.substr(1)).value_or("");
    std::string payload;
    Json::to_msgpack(arguments, payload);
    reply = node_.ask_packed("stored_ids", payload);
  }
  const std::string& bytes = reply.value();
  const msgpack::object_handle tree = msgpack::unpack(bytes.data(), bytes.size());
  const auto page = tree.get().as<ListedPage>();
  Json rows = Json::array();
  for (const auto& [id, view] : page.rows)
    rows.push_back({{"id", id}, {"view", preview(pack(view), kPayloadPreviewBytes)}});
  for (const std::string& id : page.ids) rows.push_back({{"id", id}, {"view", ""}});
  return {{"rows", rows},
          {"next", page.next ? Json((lists_ids ? "-" : "") + to_hex(*page.next)) : Json()}};
}

Json ApplicationData::read_store(const std::string& method, const Json& arguments) const {
  const std::string bytes = node_.read_store(member_, method, arguments).value();
  return stored_record(msgpack::unpack(bytes.data(), bytes.size()).get());
}

Json ApplicationData::failures() const {
  Json rows = node_.ask(member_, "failures").value();
  if (access_ >= Access::admin) return rows;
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
      if (access_ < Access::admin) continue;
      row["text"] = letter.at("text");
      row["payload"] = preview(letter.at("payload").get<std::string_view>(), kPayloadPreviewBytes);
    }
  }
  rows.erase(kLettersPerPage);
  return {{"letters", rows}, {"next", rows.back().at("number")}};
}

Json ApplicationData::state(const std::string& type, const std::string& id) const {
  if (access_ < Access::admin)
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
