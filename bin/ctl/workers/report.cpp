#include "ctl/workers/report.hpp"

#include <algorithm>
#include <shardbus/codec.hpp>

#include "ctl/id_text.hpp"
#include "ctl/problems.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

constexpr const char* kWithoutWorkers = "its release does not report workers";

void append_rows(Json& all, const std::string& node, const Json& rows) {
  for (const Json& row : rows) all.emplace_back(Json{{"node", node}}).update(row);
}

// Null if there is none, or if a member that has made some does not say when.
Json latest_dead_letter_age(const MemberReplies& replies) {
  Json latest;
  for (const auto& [node, reply] : replies) {
    if (!reply || reply->at("dead_letters") == 0) continue;
    const Json age = reply->value("dead_letter_ago_ms", Json());
    if (age.is_null()) return nullptr;
    if (latest.is_null() || age < latest) latest = age;
  }
  return latest;
}

// Ids are bin on the wire, even if they are text.
Json readable_id(const Json& id) {
  return id_json(shardbus::unpack<std::string>(json_to_msgpack(id.dump()).value()).value());
}

std::string types_with_versions(const Json& worker) {
  std::string text;
  for (const Json& type : worker.at("types")) {
    text.append(text.empty() ? "" : ", ").append(cell(type.at("type")));
    if (!type.at("version").is_null()) text += " v" + cell(type.at("version"));
    const Json numbers = worker.value("releases", Json::object());
    const auto number = numbers.find(type.at("type").get<std::string>());
    if (number != numbers.end()) text += " (release " + cell(*number) + ")";
  }
  return text;
}

}  // namespace

Json missing_members(const MemberReplies& replies, const char* if_older) {
  Json missing = Json::array();
  for (const auto& [node, reply] : replies) {
    if (reply) continue;
    const shardbus::Status& error = reply.error();
    const bool older = error.code() == shardbus::Errc::no_such_method;
    missing.push_back(
        {{"node", node}, {"error", error.name()}, {"text", older ? if_older : error.message()}});
  }
  return missing;
}

std::string render_missing_members(const Json& report) {
  std::string text;
  for (const Json& one : report.at("missing"))
    text += "No report from " + cell(one.at("node")) + ": " + cell(one.at("text")) + "\n";
  return text;
}

Json join_workers(const MemberReplies& replies) {
  Json all = {{"workers", Json::array()}, {"unhosted", Json::array()},
              {"waiting", Json::array()}, {"failures", Json::array()},
              {"dead_letters", 0},        {"outbox_oldest_ms", nullptr}};
  for (const auto& [node, reply] : replies) {
    if (!reply) continue;
    for (const char* list : {"workers", "waiting", "failures"})
      append_rows(all[list], node, reply->at(list));
    if (const Json rows = reply->value("subscriptions", Json()); !rows.empty())
      append_rows(all["subscriptions"], node, rows);
    Json& unhosted = all["unhosted"];
    for (const Json& type : reply->at("unhosted")) {
      if (std::count(unhosted.begin(), unhosted.end(), type) == 0) unhosted.push_back(type);
    }
    all["dead_letters"] =
        all["dead_letters"].get<std::uint64_t>() + reply->at("dead_letters").get<std::uint64_t>();
    // Null is less than any number.
    all["outbox_oldest_ms"] = std::max(all["outbox_oldest_ms"], reply->at("outbox_oldest_ms"));
  }
  for (Json& worker : all["workers"]) {
    std::uint64_t shards = 0;
    for (const Json& type : worker.at("types")) shards += type.at("shards").get<std::uint64_t>();
    worker["shards"] = shards;
  }
  all["dead_letter_ago_ms"] = latest_dead_letter_age(replies);
  all["problems"] = application_problems(all);
  all["missing"] = missing_members(replies, kWithoutWorkers);
  return all;
}

Json join_failures(const MemberReplies& replies) {
  Json failures = Json::array();
  for (const auto& [node, reply] : replies) {
    if (reply) append_rows(failures, node, *reply);
  }
  for (Json& failure : failures) {
    for (Json& one : failure.at("latest")) one["id"] = readable_id(one.at("id"));
  }
  return {{"failures", failures}, {"missing", missing_members(replies, kWithoutWorkers)}};
}

std::string render_workers(const Json& report) {
  Json rows = Json::array();
  for (const Json& worker : report.at("workers")) {
    Json& row = rows.emplace_back();
    for (const char* column : {"node", "id", "name", "language", "package", "state", "shards",
                               "entities", "rate", "errors"})
      row[column] = worker.at(column);
    row["types"] = types_with_versions(worker);
  }
  const std::string notes =
      render_problems(report.at("problems").get<Problems>()) + render_missing_members(report);
  return render_records(rows) + (notes.empty() ? "" : "\n" + notes);
}

std::string render_failures(const Json& report) {
  std::string text;
  for (const Json& failure : report.at("failures")) {
    text += cell(failure.at("type")) + "." + cell(failure.at("method")) + " on " +
            cell(failure.at("node")) + ": " + cell(failure.at("count")) + " failed\n";
    for (const Json& one : failure.at("latest")) {
      text += "  " + std::to_string(one.at("ago_ms").get<std::uint64_t>() / 1000) + " s ago, " +
              cell(one.at("id")) + ": " + cell(one.at("text")) + "\n";
    }
  }
  return (text.empty() ? "none\n" : text) + render_missing_members(report);
}

}  // namespace shardbusctl
