#include "ctl/store/render.hpp"

#include <array>
#include <ctime>
#include <nlohmann/json.hpp>

#include "ctl/id_text.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

std::string utc_text(std::int64_t unix_ms) {
  const std::time_t seconds = unix_ms / 1000;
  std::tm parts{};
  std::array<char, 40> text{};
  if (::gmtime_r(&seconds, &parts) == nullptr) return std::to_string(unix_ms);
  return {text.data(), std::strftime(text.data(), text.size(), "%FT%TZ", &parts)};
}

std::string abridged(const Json& value, std::size_t end = 100) {
  std::string text = value.dump();
  if (text.size() <= end) return text;
  while ((static_cast<unsigned char>(text[end]) & 0xc0U) == 0x80U) --end;
  return text.substr(0, end) + "... (see --json)";
}

std::string field_line(std::string name, const std::string& value) {
  name.resize(16, ' ');
  return name + value + "\n";
}

}  // namespace

std::string render_store_status(const Json& status) {
  std::string text;
  for (const auto& [name, value] : status.items()) {
    if (name != "types") text += field_line(name, cell(value));
  }
  return status.at("types").empty() ? text : text + "\n" + render_records(status.at("types"));
}

std::string render_backup(const Json& backup) {
  std::string text = field_line("time", utc_text(backup.at("time_ms").get<std::int64_t>()));
  for (const char* name : {"cluster", "format", "bytes"})
    text += field_line(name, cell(backup.at(name)));
  for (const Json& location : backup.at("databases"))
    text += field_line("taken from", cell(location));
  if (const Json& count = backup.at("release_histories"); count != 0)
    text += field_line("releases", "of " + cell(count) + (count == 1 ? " type" : " types"));
  return text + "\n" + render_records(backup.at(backup.contains("shards") ? "shards" : "types"));
}

std::string render_stored_entity(const Json& entity) {
  std::string text;
  if (entity.contains("has_spared_events")) {
    text =
        "this entity is erased, but its events are kept for a subscription; `events TYPE ID` shows "
        "them, and `purge TYPE ID` deletes them now\n";
  }
  if (entity.at("stored") == false)
    return text.empty() ? "nothing is stored for this entity\n" : text;
  for (const char* name : {"type", "id", "revision", "epoch", "state_revision", "state_version"})
    text += field_line(name, cell(entity.at(name)));
  text += field_line("state", entity.at("has_state") == true
                                  ? printable(abridged(entity.at("state"), 4000))
                                  : "-");
  for (const std::string name : {"events", "outbox", "reminders"}) {
    if (entity.at(name).empty()) continue;
    text += "\n" + name + (name == "events" ? " after the state:\n" : ":\n");
    text += render_stored_records(entity.at(name));
  }
  return text;
}

std::string render_stored_records(const Json& records) {
  Json rows = Json::array();
  for (const Json& record : records) {
    Json& row = rows.emplace_back();
    for (const auto& [name, value] : record.items()) {
      if (name == "event" || name == "payload") {
        row[name] = abridged(value);
      } else if (name == "time_ms" || name == "due_ms" || name == "verified_ms" ||
                 name == "oldest_ms") {
        row[name.substr(0, name.find('_'))] = utc_text(value.get<std::int64_t>());
      } else if (name != "headers" && name != "sequence" && name != "created_ms") {
        row[name] = value;
      }
    }
  }
  return render_records(rows);
}

}  // namespace shardbusctl
