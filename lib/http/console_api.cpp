#include "http/console_api.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "http/text.hpp"

namespace shardbus::http {

namespace {

// None of these changes anything, starts an entity or reveals its state.
constexpr std::array<std::string_view, 12> kPassedQueries{
    "status", "members", "owners",  "where",   "moves",         "history",
    "stats",  "entity",  "workers", "latency", "database_plan", "releases"};

std::optional<std::string> parameter(const Target& request, const std::string& name) {
  const auto found = request.parameters.find(name);
  return found == request.parameters.end() ? std::nullopt : std::optional(found->second);
}

template <class T>
T whole_number(const std::string& name, std::string_view text, int base) {
  T value = 0;
  const char* const end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, value, base);
  if (error == std::errc() && at == end) return value;
  throw ResultError({Errc::invalid_argument, name + " has '" + std::string(text) + "'; use " +
                                                 (base == 16 ? "hex digits" : "a whole number")});
}

std::uint32_t number_parameter(const Target& request, const std::string& name,
                               std::uint32_t otherwise) {
  const std::optional<std::string> text = parameter(request, name);
  return text ? whole_number<std::uint32_t>(name, *text, 10) : otherwise;
}

Json arguments_of(const Target& request) {
  Json arguments = {{"limit", number_parameter(request, "limit", 100)}};
  if (const auto type = parameter(request, "type")) arguments["type"] = *type;
  if (const auto id = parameter(request, "id")) arguments["id"] = *id;
  if (const auto hex = parameter(request, "id_hex")) {
    if (hex->size() % 2 != 0)
      throw ResultError({Errc::invalid_argument, "id_hex needs two hex digits for each byte"});
    std::string id;
    for (std::size_t i = 0; i < hex->size(); i += 2)
      id += static_cast<char>(whole_number<unsigned char>("id_hex", hex->substr(i, 2), 16));
    arguments["id"] = id;
  }
  return arguments;
}

Json traffic_json(const ClusterTraffic& traffic) {
  Json out = {{"window_ms", traffic.window.count()},
              {"rate", traffic.rate},
              {"missing", traffic.missing},
              {"mean_node_rate", traffic.mean_node_rate},
              {"mean_shard_rate", traffic.mean_shard_rate}};
  out["nodes"] = out["shards"] = out["keys"] = Json::array();
  const auto add = [&out](const char* list, const auto& row, Json fields) {
    fields.update({{"node", row.node}, {"rate", row.rate}, {"share", row.share}});
    out[list].push_back(std::move(fields));
  };
  for (const NodeTraffic& node : traffic.nodes) add("nodes", node, {{"queued", node.queued}});
  for (const ShardTraffic& one : traffic.shards)
    add("shards", one, {{"type", one.type}, {"shard", one.shard}, {"queued", one.queued}});
  for (const HotKey& key : traffic.keys) {
    add("keys", key,
        {{"type", key.type},
         {"id", key.id},
         {"shard", key.shard},
         {"reads", key.reads},
         {"method", key.method},
         {"remedy", key.remedy},
         {"advice", key.advice}});
  }
  return out;
}

// JSON has only Unicode strings.
void encode_bytes(Json& value) {
  if (value.is_structured()) {
    for (Json& part : value) encode_bytes(part);
    return;
  }
  if (value.is_binary()) value = std::string(value.get_binary().begin(), value.get_binary().end());
  if (!value.is_string()) return;
  const auto& bytes = value.get_ref<const std::string&>();
  if (as_utf8(bytes) != bytes) value = Json::object({{"$bin", to_hex(bytes)}});
}

Json run_query(const NodeQueries& node, const std::string& query, const Target& request,
               Access access) {
  const std::string name = parameter(request, "node").value_or("");
  if (query == "store_status") return node.store_status(name).value();
  if (query == "access")
    return {{"admin", access >= Access::admin}, {"changes", access == Access::change}};
  if (query == "subscriptions")
    return node.ask(name, access >= Access::admin ? "parked_sources" : query, nullptr).value();
  const ApplicationData data(node, name, access);
  if (query == "failures") return data.failures();
  if (query == "entities") return data.entities(request);
  if (query == "dead_letters") {
    const std::string after = parameter(request, "after").value_or("0");
    return data.dead_letters(whole_number<std::uint64_t>("after", after, 10));
  }
  if (query == "state") {
    const Json entity = arguments_of(request);
    return data.state(entity.value("type", ""), entity.value("id", ""));
  }
  if (query == "traffic") {
    const TrafficQuery limits{number_parameter(request, "keys", 10),
                              number_parameter(request, "shards", 10)};
    return traffic_json(node.traffic(limits).value());
  }
  if (std::ranges::find(kPassedQueries, query) == kPassedQueries.end())
    throw ResultError({Errc::no_such_method, "the console has no query '" + query + "'"});
  return node.ask(name, query, arguments_of(request)).value();
}

Json change_of(const Target& request) {
  constexpr std::array<std::string_view, 5> kActions{"pause", "resume", "replay", "retry", "skip"};
  const std::string action = parameter(request, "action").value_or("");
  if (std::ranges::count(kActions, action) == 0) {
    throw ResultError({Errc::invalid_argument, "the console has no action '" + action +
                                                   "'; use pause, resume, replay, retry or skip"});
  }
  Json change = {{"action", action}};
  for (const char* const name : {"receiver", "source", "id", "notice"}) {
    if (const auto value = parameter(request, name)) change[name] = *value;
  }
  if (action == "skip") {
    change["revision"] =
        whole_number<std::uint64_t>("revision", parameter(request, "revision").value_or(""), 10);
  }
  return change;
}

int http_status_of(Errc code) {
  switch (code) {
    case Errc::invalid_argument:
    case Errc::decode_failed:
    case Errc::too_large:
      return 400;
    case Errc::not_authorised:
      return 403;
    case Errc::no_such_method:
    case Errc::no_such_node:
    case Errc::no_such_type:
    case Errc::config_mismatch:
      return 404;
    default:
      return 503;
  }
}

template <class Work>
Response outcome_of(Work work) {
  Response response{200, {}, "application/json"};
  Json body;
  try {
    body = work();
  } catch (const ResultError& thrown) {
    const Status& error = thrown.status();
    const std::string_view sentence = error_info(error.code()).sentence;
    response.status = http_status_of(error.code());
    body = {{"error", error.name()},
            {"text", as_utf8(error.text().empty() ? sentence : error.text())}};
  }
  encode_bytes(body);
  response.body = body.dump(-1, ' ', false, Json::error_handler_t::replace);
  return response;
}

}  // namespace

Response answer_console(const NodeQueries& node, const std::string& query, const Target& request,
                        Access access) {
  return outcome_of([&] { return run_query(node, query, request, access); });
}

Response change_subscription(const NodeQueries& node, const Target& request, Access access,
                             bool scripted) {
  return outcome_of([&] {
    if (access < Access::change)
      throw ResultError({Errc::not_authorised, "a change needs the admin token"});
    // A browser adds its stored login to the forms of any other site.
    if (!scripted)
      throw ResultError({Errc::not_authorised, "a change needs the header X-Requested-With"});
    const std::string member = parameter(request, "node").value_or("");
    return node.ask(member, "change_subscription", change_of(request)).value();
  });
}

}  // namespace shardbus::http
