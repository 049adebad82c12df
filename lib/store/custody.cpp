#include "store/custody.hpp"

#include <sstream>

#include "base/hash.hpp"

namespace shardbus::store {
namespace {

constexpr std::uint32_t kPlainFormat = 1, kLapsesFormat = 2;

struct Receipt {
  static std::optional<Receipt> decode(std::string_view text) {
    std::istringstream in{std::string(text)};
    in.imbue(std::locale::classic());
    std::uint32_t format = 0;
    Receipt read;
    in >> format >> read.custody >> read.holder >> read.archive_ms;
    if (format == kLapsesFormat) read_lapses(in, read.lapses);
    const bool is_known = format == kPlainFormat || format == kLapsesFormat;
    return in && is_known ? std::optional(read) : std::nullopt;
  }
  static void read_lapses(std::istream& in, Lapses& lapses) {
    std::size_t left = 0;
    in >> left;
    for (std::uint64_t type = 0; left > 0 && in >> type; --left) in >> lapses.by_hash[type];
  }
  [[nodiscard]] std::string encode() const {
    const std::uint32_t format = lapses.by_hash.empty() ? kPlainFormat : kLapsesFormat;
    std::string text = std::to_string(format) + " " + std::to_string(custody) + " " +
                       std::to_string(holder) + " " + std::to_string(archive_ms);
    if (format == kLapsesFormat) text += " " + std::to_string(lapses.by_hash.size());
    for (const auto& [type, lapse] : lapses.by_hash)
      text += " " + std::to_string(type) + " " + std::to_string(lapse);
    return text;
  }

  std::uint64_t custody = 0;
  std::uint64_t holder = 0;
  std::int64_t archive_ms = -1;
  Lapses lapses{};
};

std::uint64_t hash_of(const Holder& holder) {
  return fnv1a64(std::string(holder.identity) + " " + std::to_string(holder.older_tool_version) +
                 " " + std::string(holder.cluster));
}

}  // namespace

Custody custody_of(std::string_view receipt, const Holder& holder) {
  const std::optional<Receipt> read = Receipt::decode(receipt);
  if (!read) return {hash_of(holder)};
  if (read->holder == hash_of(holder)) return {read->custody, read->lapses};
  // The holder's own hash may be the very number that the cluster had there before it left.
  return {fnv1a64(std::to_string(read->custody), hash_of(holder)), read->lapses};
}

std::string hand_over(std::string_view receipt, const Holder& from, const Holder& to) {
  const Custody custody = custody_of(receipt, from);
  return Receipt{custody.number, hash_of(to), -1, custody.lapses}.encode();
}

std::string receipt_for_archive(std::string_view receipt, const Holder& holder,
                                std::int64_t time_ms, const Lapses& lapses) {
  Custody custody = custody_of(receipt, holder);
  for (const auto& [type, lapse] : lapses.by_hash) {
    std::uint64_t& highest = custody.lapses.by_hash[type];
    highest = std::max(highest, lapse);
  }
  return Receipt{custody.number, hash_of(holder), time_ms, custody.lapses}.encode();
}

std::optional<Lapses> lapses_of_archive(std::string_view receipt, std::int64_t time_ms) {
  const std::optional<Receipt> read = Receipt::decode(receipt);
  return read && read->archive_ms == time_ms ? std::optional(read->lapses) : std::nullopt;
}

std::string receipt_from_archive(std::string_view receipt, std::int64_t time_ms, const Holder& to) {
  const std::optional<Receipt> read = Receipt::decode(receipt);
  if (!read || read->archive_ms != time_ms) return std::string(receipt);
  return Receipt{read->custody, hash_of(to), -1, read->lapses}.encode();
}

}  // namespace shardbus::store
