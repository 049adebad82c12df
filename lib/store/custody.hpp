// The custody of a cluster, and the receipt that keeps it through a restore. "The floor of
// epochs" in README.md has the design. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/model/epoch_floor.hpp"

namespace shardbus::store {

// The receipt is the layout of this type, so that it needs no schema or archive format of its own.
inline constexpr const char* kReceiptType = "$custody";

// What a tool before 0.4.0 changes when it restores a cluster or moves its shards.
struct Holder {
  std::string_view identity;  // of the first database
  std::string_view cluster;
  std::uint64_t older_tool_version = 0;  // see DirectoryRecord
};

// Each `receipt` is the stored one, and may be empty. One that is unreadable counts as missing,
// which changes the number and so errs on the safe side.
Custody custody_of(std::string_view receipt, const Holder& holder);
// The receipt that lets `to` continue the custody of `from`.
std::string hand_over(std::string_view receipt, const Holder& from, const Holder& to);
// The receipt for an archive that is taken at that time. It also stays valid for `holder`.
// `lapses` are those of the databases.
std::string receipt_for_archive(std::string_view receipt, const Holder& holder,
                                std::int64_t time_ms, const Lapses& lapses = {});
// Nothing unless the receipt was made for that archive.
std::optional<Lapses> lapses_of_archive(std::string_view receipt, std::int64_t time_ms);
// The receipt for the target of a restore. It is the same unless it was made for that archive,
// because an older tool copies whichever receipt it finds.
std::string receipt_from_archive(std::string_view receipt, std::int64_t time_ms, const Holder& to);

}  // namespace shardbus::store
