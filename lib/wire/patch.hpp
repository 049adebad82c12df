// Patches of large states (DURABLE.md). The functions are pure, and accept any bytes.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "shardbus/store_records.hpp"
#include "wire/cursor.hpp"

namespace shardbus::wire {

// The next value. Cursor::raw has the depth limit of an envelope, which a state may exceed.
std::string_view take_value(Cursor& in);

// Also true for a patch of a later format, which the other functions refuse.
bool is_patch(std::string_view event);

// Includes the extension values of an application that look like edits.
std::uint64_t count_edits(std::string_view value);

// Whether one of its edits removes a key.
bool removes_entry(std::string_view patch);

// Whether it can be merged after `previous`, which is a patch or else a whole state.
bool patch_fits(std::string_view patch, std::string_view previous, bool previous_is_patch);

// Takes time in proportion to the bytes given. Nothing: one of them does not fit.
std::optional<std::string> merge_patches(std::string_view state,
                                         std::span<const std::string> patches);

// Replaces the state and the patches that follow it by their result, or sets `fault`.
void merge_stored_patches(store::StoredEntity& entity);

}  // namespace shardbus::wire
