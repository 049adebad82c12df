#include "runtime/calls/interrupted_tells.hpp"

#include "wire/headers.hpp"
#include "wire/text.hpp"

namespace shardbus::runtime {

void InterruptedTells::add(store::OutboxMessage tell, std::string_view why) {
  constexpr std::size_t kReasonBytesMax = 256, kAddedBytesMax = 2048;
  if (tell.method != kMethod) {
    // If a commit in doubt stores the letter twice, the id lets only one copy run.
    const std::string own =
        "$" + std::to_string(context_.self().value) + ".t" + std::to_string(++numbers_);
    const std::string operation(wire::parse_headers(tell.headers).operation.value_or(own));
    if (tell.headers.size() > wire::kHeadersBytesMax - kAddedBytesMax) tell.headers.clear();
    std::string scratch;
    std::string note(
        wire::clean_text(why.substr(0, std::min(why.find('\n'), kReasonBytesMax)), scratch));
    note.append(1, '\n').append(std::exchange(tell.method, kMethod));
    tell.headers =
        wire::with_text_header(wire::with_operation(tell.headers, operation), kMethod, note);
  }
  notices_.push_back(std::move(tell));
}

std::optional<std::string> InterruptedTells::unwrap(store::OutboxMessage& notice) {
  const std::string_view note = wire::parse_headers(notice.headers).interrupted;
  const std::size_t end = note.find('\n');
  if (end == std::string_view::npos || note.size() - end > wire::kMethodBytesMax + 1)
    return std::nullopt;
  notice.method = note.substr(end + 1);
  return std::string(note.substr(0, end));
}

}  // namespace shardbus::runtime
