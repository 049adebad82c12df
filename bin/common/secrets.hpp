// Recognises keys and tokens that were typed where a message would repeat them.
#pragma once

#include <string_view>

namespace shardbus_tools {

// Whether `text` is a CURVE key in Z85, perhaps quoted or slightly cut, or holds a secret
// certificate. Public and secret keys look alike.
bool looks_like_key(std::string_view text);

// Whether `text`, given for a file, is clearly a path and so safe to print. A token can be any
// text, so what is not recognised as a path counts as a secret. Looks at the file system.
bool is_printable_path(std::string_view text);

// The error for a value that is not.
inline constexpr std::string_view kNotAPath =
    "the value names no file, and is not shown because it may be a secret; give the path of a "
    "file, not its content";

}  // namespace shardbus_tools
