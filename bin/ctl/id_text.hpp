// Entity ids and other untrusted bytes as output.
#pragma once

#include <string>
#include <string_view>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

std::string hex_of(std::string_view bytes);

// Replaces control characters, which a terminal would act on, by \xNN.
std::string printable(std::string_view text);

// One word that bash reads back as exactly these bytes.
std::string shell_word(std::string_view id);

// A string if the id is UTF-8, otherwise {"$bin": "hex"}.
Json id_json(std::string_view id);

}  // namespace shardbusctl
