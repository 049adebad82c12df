// Stored data as text for people. Values in tables are shortened; a state is not.
#pragma once

#include <string>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

std::string render_store_status(const Json& status);
std::string render_backup(const Json& backup);
std::string render_stored_entity(const Json& entity);
// Events, reminders, outbox messages or dead letters.
std::string render_stored_records(const Json& records);

}  // namespace shardbusctl
