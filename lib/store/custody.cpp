#include "store/custody.hpp"

#include <optional>
#include <sstream>

#include "base/hash.hpp"

namespace shardbus::store {
namespace {

constexpr std::uint32_t kReceiptFormat = 1;

struct Receipt {
  static std::optional<Receipt> decode(std::string_view text) {
    std::istringstream in{std::string(text)};
    in.imbue(std::locale::classic());
    std::uint32_t format = 0;
    Receipt read;
    in >> format >> read.custody >> read.holder >> read.archive_ms;
    return in && format == kReceiptFormat ? std::optional(read) : std::nullopt;
  }
  [[nodiscard]] std::string encode() const {
    return std::to_string(kReceiptFormat) + " " + std::to_string(custody) + " " +
           std::to_string(holder) + " " + std::to_string(archive_ms);
  }

  std::uint64_t custody = 0;
  std::uint64_t holder = 0;
  std::int64_t archive_ms = -1;
};

std::uint64_t hash_of(const Holder& holder) {
  return fnv1a64(std::string(holder.identity) + " " + std::to_string(holder.older_tool_version) +
                 " " + std::string(holder.cluster));
}

}  // namespace

std::uint64_t custody_of(std::string_view receipt, const Holder& holder) {
  const std::optional<Receipt> read = Receipt::decode(receipt);
  if (!read) return hash_of(holder);
  if (read->holder == hash_of(holder)) return read->custody;
  // The holder's own hash may be the very number that the cluster had there before it left.
  return fnv1a64(std::to_string(read->custody), hash_of(holder));
}

std::string hand_over(std::string_view receipt, const Holder& from, const Holder& to) {
  return Receipt{custody_of(receipt, from), hash_of(to)}.encode();
}

std::string receipt_for_archive(std::string_view receipt, const Holder& holder,
                                std::int64_t time_ms) {
  return Receipt{custody_of(receipt, holder), hash_of(holder), time_ms}.encode();
}

bool is_for_archive(std::string_view receipt, std::int64_t time_ms) {
  const std::optional<Receipt> read = Receipt::decode(receipt);
  return read && read->archive_ms == time_ms;
}

std::string receipt_from_archive(std::string_view receipt, std::int64_t time_ms, const Holder& to) {
  const std::optional<Receipt> read = Receipt::decode(receipt);
  if (!read || read->archive_ms != time_ms) return std::string(receipt);
  return Receipt{read->custody, hash_of(to)}.encode();
}

}  // namespace shardbus::store
