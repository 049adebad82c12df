#include "store/sql_rows.hpp"

#include <array>

#include "store/checksum.hpp"
#include "wire/big_endian.hpp"

namespace shardbus::store {
namespace {

enum class EntityPart : std::uint8_t { entity, event, outbox, reminder, operation, view };
constexpr std::size_t kPartOverhead = 128;

// An operator who repairs a row by hand sets its checksum to NULL.
Status verify_record(const SqlRow& row, const char* what) {
  if (row.is_null(2) || row.u64(2) == record_checksum(row.u64(0), row.u32(1), row.view(5))) {
    return {};
  }
  return {Errc::store_corrupt, std::string("the stored ") + what + " of revision " +
                                   std::to_string(row.u64(0)) +
                                   " does not match its checksum; restore it from a backup"};
}

Event unverified_event(const SqlRow& row) {
  return {row.u64(0), row.u32(1), row.bytes(5), row.u64(3), row.i64(4)};
}

OutboxMessage read_outbox_message(const SqlRow& row) {
  return {row.u64(0),   row.bytes(6), row.bytes(7), row.bytes(8),
          row.bytes(9), row.bytes(5), row.i64(1)};
}

}  // namespace

std::uint64_t SqlRow::u64(int column) const {
  return static_cast<std::uint64_t>(i64(column));
}
std::uint32_t SqlRow::u32(int column) const {
  return static_cast<std::uint32_t>(i64(column));
}
std::string SqlRow::bytes(int column) const {
  return std::string(view(column));
}

std::uint32_t record_checksum(std::uint64_t revision, std::uint32_t version,
                              std::string_view data) {
  std::array<char, 12> head{};
  wire::store_big_endian<4>(wire::store_big_endian(head.data(), revision, 8), version, 4);
  return crc32_of(data, crc32_of({head.data(), head.size()}));
}

std::uint32_t checksum_of(const State& state) {
  return record_checksum(state.revision, state.version, sql_data(state).bytes);
}

std::uint32_t checksum_of(const Event& event) {
  return record_checksum(event.revision, event.version, event.data);
}

std::vector<Outcome> read_outcomes(std::string_view bytes, std::size_t expected) {
  if (bytes.size() != expected) {
    fail(Errc::store_unavailable, "the writer has used this number for a different commit");
  }
  std::vector<Outcome> outcomes;
  outcomes.reserve(expected);
  for (const char byte : bytes) outcomes.push_back(static_cast<Outcome>(byte));
  return outcomes;
}

std::size_t add_entity_part(StoredEntity& entity, const SqlRow& row) {
  if (!entity.fault.ok()) return 0;
  switch (static_cast<EntityPart>(row.i64(10))) {
    case EntityPart::entity:
      entity.fault = verify_record(row, "state");
      entity.state = {row.u64(0), row.u32(1)};
      if (!row.is_null(5)) entity.state.data = std::make_shared<const std::string>(row.view(5));
      entity.epoch = row.u64(3);
      entity.revision = row.u64(4);
      break;
    case EntityPart::event:
      entity.fault = verify_record(row, "event");
      entity.events.push_back(unverified_event(row));
      break;
    case EntityPart::outbox:
      entity.outbox.push_back(read_outbox_message(row));
      break;
    case EntityPart::reminder:
      entity.reminders.push_back(
          {row.bytes(6), row.i64(0), row.i64(1), row.bytes(7), row.bytes(5)});
      break;
    case EntityPart::operation:
      entity.operations.push_back(row.bytes(5));
      break;
    case EntityPart::view:
      entity.view = row.view(5);
      break;
  }
  return kPartOverhead + row.view(5).size();
}

void finish_entity(StoredEntity& entity) {
  if (!entity.fault.ok()) entity = StoredEntity{.fault = entity.fault};
  std::ranges::sort(entity.events, {}, &Event::revision);
  std::ranges::sort(entity.outbox, {}, &OutboxMessage::sequence);
}

Event read_event(const SqlRow& row) {
  verify_record(row, "event").check();
  return unverified_event(row);
}

void add_event(const SqlRow& row, JournalSlice& slice) {
  if (slice.fault) slice.fault = verify_record(row, "event");
  slice.events.push_back(unverified_event(row));
}

DeadLetter read_dead_letter(const SqlRow& row) {
  return {.message = read_outbox_message(row),
          .code = static_cast<Errc>(row.i64(3)),
          .text = row.bytes(10),
          .number = row.u64(2),
          .sender_type = row.bytes(11),
          .sender_id = row.bytes(12),
          .time_ms = row.i64(4)};
}

Operation read_operation(const SqlRow& row) {
  return {row.bytes(0), row.u64(1), static_cast<Errc>(row.i64(2)), row.bytes(3)};
}

Lease read_lease(const SqlRow& row) {
  return {false, row.u64(0), {row.u64(1), row.bytes(2), row.u64(3)}, row.bytes(4)};
}

Partition read_partition(const SqlRow& row) {
  return {row.bytes(0), row.bytes(1), row.u32(2), row.u64(3), row.bytes(4)};
}

StoredIndex read_stored_index(const SqlRow& row) {
  StoredIndex index{row.bytes(0), row.u64(1), row.u64(2), row.u64(3)};
  if (!row.is_null(4)) index.built_to = row.bytes(4);
  index.dropped = row.i64(5) != 0;
  index.has_unkeyed = row.i64(6) != 0;
  return index;
}

TypeSummary read_summary(const SqlRow& row) {
  return {row.bytes(0), row.u64(1), row.u64(2), row.u64(3), row.u64(4),
          row.u64(5),   row.u64(6), row.u64(7), row.u64(8), row.u64(9)};
}

void check_schema_version(const std::string& location, std::int64_t version, std::uint32_t newest) {
  if (version >= 1 && version <= newest) return;
  const std::string found = location + " has schema version " + std::to_string(version);
  if (version < 1) fail(Errc::store_corrupt, found + ", which does not exist; restore a backup");
  fail(Errc::version_mismatch, found + ", which is newer than version " + std::to_string(newest) +
                                   " of this release; upgrade shardbus");
}

void refuse_unfinished_restore(const std::string& location) {
  fail(Errc::store_unavailable, "a restore into " + location +
                                    " has not finished; wait for it, or run `shardbusctl store "
                                    "restore` again if it was interrupted");
}

}  // namespace shardbus::store
