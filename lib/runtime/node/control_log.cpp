#include "runtime/node/control_log.hpp"

#include <cctype>
#include <charconv>

#include "transport/now.hpp"

namespace shardbus::runtime {

std::string way_out(const control::Event& event) {
  if (event.name == "join.refused") {
    if (event.code == Errc::duplicate_node) return "; choose another --name for this node";
    if (event.code == Errc::cluster_mismatch) return "; set --cluster to that of the seeds";
  }
  if (event.name == "join.two_clusters")
    return "; give every node the same seeds, as only the first of them may found a cluster";
  return "";
}

// The cores speak of nodes by key; a person knows their names.
std::string ControlLog::with_names(const std::string& text) const {
  constexpr std::size_t kDigitsMin = 6;  // fewer are no key
  std::string result;
  for (std::size_t at = 0; at < text.size();) {
    std::size_t end = at + 1;
    const bool begins = at == 0 || std::isalnum(static_cast<unsigned char>(text[at - 1])) == 0;
    while (end < text.size() && std::isdigit(static_cast<unsigned char>(text[end])) != 0) ++end;
    std::uint64_t key = 0;
    const bool is_key = begins && text[at] == 'n' && end - at > kDigitsMin &&
                        std::from_chars(&text[at + 1], text.data() + end, key).ec == std::errc{};
    if (!is_key) end = at + 1;
    result.append(text, at, end - at);
    at = end;
    if (!is_key || !driver_.started()) continue;
    const std::string name = driver_.control().name_of(NodeKey{key});
    if (!name.starts_with('#')) result += "(" + name + ")";
  }
  return result;
}

void ControlLog::tell(LogLevel level, std::string_view event, const std::string& text) {
  // Joining is tried again and again, by this node and by those that it has to refuse.
  if (level < LogLevel::warn || !event.starts_with("join.")) return log_.write(level, event, text);
  const auto shown = repeats_.pass(transport::now(), std::string(event), text);
  if (shown) log_.write(level, event, *shown);
}

void ControlLog::tell(const control::Event& event) {
  tell(static_cast<LogLevel>(static_cast<int>(event.severity)), event.name,
       with_names(event.text) + way_out(event));
}

}  // namespace shardbus::runtime
