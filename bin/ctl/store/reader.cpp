#include "ctl/store/reader.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/nearest.hpp"
#include "ctl/id_text.hpp"
#include "ctl/store/await.hpp"

namespace shardbusctl {
namespace {

struct ResultPart {
  std::uint64_t transfer = 0;
  std::uint64_t size = 0;
  std::string data;
  MSGPACK_DEFINE_MAP(transfer, size, data)
};

}  // namespace

Json stored_value(std::string_view bytes) {
  auto value = msgpack_to_json(bytes);
  return value ? std::move(*value) : Json{{"$raw", hex_of(bytes)}};
}

Json record_json(const msgpack::object& value, std::string_view key) {
  if (value.type == msgpack::type::BIN) {
    const auto bytes = value.as<std::string_view>();
    const bool packed = key == "state" || key == "event" || key == "payload" || key == "headers";
    return packed ? stored_value(bytes) : id_json(bytes);
  }
  if (value.type == msgpack::type::ARRAY) {
    Json array = Json::array();
    for (const msgpack::object& item : value.via.array) array.push_back(record_json(item));
    return array;
  }
  if (value.type != msgpack::type::MAP) return stored_value(shardbus::pack(value));
  Json object = Json::object();
  for (const msgpack::object_kv& entry : value.via.map) {
    const auto name = entry.key.as<std::string>();
    object[name] = record_json(entry.val, name);
  }
  return object;
}

void hint_at_cluster(const Globals& globals, const StoreSource& source) {
  if (source.url && !globals.json)
    print_progress("this is the data of cluster " + shell_word(source.cluster) +
                   "; --cluster names another");
}

std::shared_ptr<shardbus::Store> open_store_or_fail(const std::string& url,
                                                    const std::string& cluster,
                                                    shardbus::StoreAccess access,
                                                    milliseconds timeout) {
  if (url == "memory")
    fail(Exit::usage,
         "--store memory exists only inside a node; use sqlite:PATH or postgresql://...");
  timeout = std::clamp(timeout, milliseconds(100), milliseconds(600'000));
  const auto store =
      shardbus::open_store({.url = url, .connections = 2, .timeout = timeout}, cluster, access);
  if (store) return *store;
  // Not `fail(status)`, which takes version_mismatch for a node that cannot be reached.
  const bool usage = store.error().code() == shardbus::Errc::invalid_argument;
  throw Failure{usage ? Exit::usage : Exit::failed, store.error().message(), store.error()};
}

StoreReader::StoreReader(const Globals& globals, const StoreSource& source) {
  if (source.url) {
    store_ = open_store_or_fail(*source.url, source.cluster, shardbus::StoreAccess::read_only,
                                globals.timeout);
  } else {
    session_.emplace(globals);
  }
}

Json StoreReader::query(std::string_view method, const Json& arguments) {
  return record_json(*query_packed(method, arguments));
}

msgpack::object_handle StoreReader::query_packed(std::string_view method, const Json& arguments) {
  const auto result = try_bytes(method, arguments);
  if (result) return msgpack::unpack(result->data(), result->size());
  if (result.error().code() != shardbus::Errc::no_such_method) fail(result.error());
  fail({shardbus::Errc::no_such_method,
        "this node's version has no stores; ask another, or use --store"});
}

void StoreReader::warn_if_unknown(const std::string& type) {
  // These come first, because `store_types` counts every row.
  if (store_ && std::ranges::count(store_->describe().types, type) > 0) return;
  if (session_) {
    const std::string which(shardbus::pack(std::map<std::string, std::string>{{"type", type}}));
    const auto owners =
        session_->try_ask({kNodeType, "", "owners", which}, session_->globals().timeout);
    if (owners && !owners->at("types").empty()) return;
  }
  const auto types = try_query("store_types", nullptr);
  if (!types) return;  // The command has its result, which a failed hint must not take away.
  std::vector<std::string> names;
  for (const Json& one : *types) {
    if (one.at("type") == id_json(type)) return;
    if (one.at("type").is_string()) names.push_back(one.at("type").get<std::string>());
  }
  if (names.empty() && store_) return;  // The cluster's name is the likelier mistake.
  const std::string meant = shardbus_tools::nearest(type, names);
  print_progress("warning: the store has no type '" + printable(type) + "'; " +
                 (meant.empty() ? "`store status` lists the stored types"
                                : "did you mean '" + printable(meant) + "'?"));
}

shardbus::Result<Json> StoreReader::try_query(std::string_view method, const Json& arguments) {
  const auto bytes = try_bytes(method, arguments);
  if (!bytes) return bytes.error();
  return record_json(*msgpack::unpack(bytes->data(), bytes->size()));
}

shardbus::Result<std::string> StoreReader::try_bytes(std::string_view method,
                                                     const Json& arguments) {
  const auto payload = json_to_msgpack(arguments.dump());
  if (!payload) return payload.error();
  const auto directly = [&](shardbus::Store::Done<std::string> done) {
    shardbus::query_store(*store_, method, *payload, std::move(done));
  };
  return store_ ? await_store<std::string>(directly) : through_node(method, *payload);
}

shardbus::Result<std::string> StoreReader::through_node(std::string_view method,
                                                        std::string_view payload) {
  std::string whole, request(payload);
  while (true) {
    const auto reply = session_->ask_bytes({kNodeType, "", method, request});
    if (!reply) return reply.error();
    const auto part = shardbus::unpack<ResultPart>(*reply);
    if (!part) return part.error();
    whole += part->data;
    if (whole.size() >= part->size) return whole;
    method = "store_part";
    request = json_to_msgpack(Json{{"transfer", part->transfer}, {"offset", whole.size()}}.dump())
                  .value();
  }
}

}  // namespace shardbusctl
