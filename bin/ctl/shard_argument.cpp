#include "ctl/shard_argument.hpp"

#include <charconv>

#include "ctl/session.hpp"

namespace shardbusctl {

ShardArgument parse_shard(const std::string& text) {
  const std::size_t colon = text.rfind(':');
  ShardArgument shard;
  if (colon != std::string::npos && colon != 0) {
    shard.type = text.substr(0, colon);
    const char* end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data() + colon + 1, end, shard.number);
    if (parsed.ec == std::errc{} && parsed.ptr == end) return shard;
  }
  fail(Exit::usage, "'" + text + "' is no shard; give TYPE:NUMBER, such as counter:17 (see " +
                        "`shardbusctl shards --type TYPE`)");
}

}  // namespace shardbusctl
