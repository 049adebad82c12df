#include "runtime/node/admin_parts.hpp"

#include <algorithm>

#include "runtime/node/admin_writer.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kAdminPartBytes = 512U << 10;
constexpr std::size_t kKeptResultsMax = 16;
constexpr std::size_t kKeptResultBytesMax = 256U << 20;  // a larger result is kept alone
constexpr Duration kKeptResultTime = std::chrono::seconds(30);

struct PartArguments {
  std::uint64_t transfer = 0;
  std::uint64_t offset = 0;
  MSGPACK_DEFINE_MAP(transfer, offset)
};

}  // namespace

std::string AdminParts::first(Time now, std::string result) {
  std::erase_if(kept_, [now](const Kept& one) { return now - one.used > kKeptResultTime; });
  if (result.size() <= kAdminPartBytes) return part({0, now, std::move(result)}, 0);
  make_room(result.size());
  // From the clock, so that an asker who reconnects to another node is not given its result.
  const auto micros = std::chrono::floor<std::chrono::microseconds>(now.time_since_epoch());
  last_transfer_ = std::max(last_transfer_ + 1, static_cast<std::uint64_t>(micros.count()));
  kept_.push_back({last_transfer_, now, std::move(result)});
  return part(kept_.back(), 0);
}

Result<std::string> AdminParts::next(Time now, std::string_view payload) {
  const auto given = unpack<PartArguments>(payload);
  if (!given) return given.error();
  const auto found = std::ranges::find(kept_, given->transfer, &Kept::transfer);
  if (found == kept_.end())
    return Status(Errc::overloaded, "the node no longer has this result; repeat the query");
  if (given->offset >= found->bytes.size()) {
    return Status(Errc::invalid_argument, "offset is " + std::to_string(given->offset) +
                                              "; the result has " +
                                              std::to_string(found->bytes.size()) + " bytes");
  }
  found->used = now;
  std::string reply = part(*found, given->offset);
  if (given->offset + kAdminPartBytes >= found->bytes.size()) kept_.erase(found);
  return reply;
}

std::string AdminParts::part(const Kept& result, std::size_t offset) {
  AdminWriter out;
  out.map(3);
  out.entry("transfer", result.transfer);
  out.entry("size", static_cast<std::uint64_t>(result.bytes.size()));
  out.value(std::string_view("data"));
  out.bytes(std::string_view(result.bytes).substr(offset, kAdminPartBytes));
  return std::string(out.result());
}

void AdminParts::make_room(std::size_t bytes) {
  for (const Kept& one : kept_) bytes += one.bytes.size();
  while (!kept_.empty() && (kept_.size() >= kKeptResultsMax || bytes > kKeptResultBytesMax)) {
    bytes -= kept_.front().bytes.size();
    kept_.pop_front();
  }
}

}  // namespace shardbus::runtime
