#include "runtime/entity/failure_log.hpp"

#include <algorithm>

#include "wire/text.hpp"

namespace shardbus::runtime {

void FailureLog::add(const std::string& type, std::string_view method, Failure failure) {
  constexpr std::size_t kMethodsMax = 256, kLatestMax = 3, kTextBytesMax = 512;
  std::string scratch;
  failure.text = std::string(wire::clean_text(failure.text.substr(0, kTextBytesMax), scratch));
  Method& entry = methods_[{type, std::string(method)}];
  ++entry.count;
  entry.latest.push_back(std::move(failure));
  if (entry.latest.size() > kLatestMax) entry.latest.pop_front();
  if (methods_.size() <= kMethodsMax) return;
  methods_.erase(std::ranges::min_element(
      methods_, {}, [](const auto& one) { return one.second.latest.back().at; }));
}

}  // namespace shardbus::runtime
