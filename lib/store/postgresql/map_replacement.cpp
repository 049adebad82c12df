#include "store/postgresql/map_replacement.hpp"

namespace shardbus::store::postgresql {
namespace {

// Like shardbus.repartition in partitions.sql.
constexpr const char* kReplaceMapBody = R"(
BEGIN
  LOOP
    CALL shardbus.begin_write(v_wait_ms);
    PERFORM FROM shardbus.leases WHERE (type, shard) = (v_type, v_busy) FOR UPDATE;
    PERFORM FROM shardbus.types WHERE type = v_type FOR UPDATE;
    PERFORM shardbus.refuse_away(v_type, v_root);
    SELECT * INTO v_stored FROM shardbus.partitions
    WHERE (type, layout, root) = (v_type, v_layout, v_root);
    EXIT WHEN (coalesce(v_stored.version, 0), coalesce(v_stored.map, '')) <> (v_old, v_old_map);
    SELECT o_busy INTO v_busy FROM shardbus.try_repartition(
      v_type, v_layout, v_root, v_version, v_map,
      ARRAY(SELECT ROW(shard)::shardbus.shard FROM unnest(v_shards) shard), NULL);
    EXIT WHEN v_busy IS NULL;
    ROLLBACK;
    v_wait_ms := v_deadline - shardbus.now_ms();
    IF v_wait_ms <= 0 THEN
      RAISE lock_not_available USING MESSAGE = 'the previous owner of a shard is still writing';
    END IF;
  END LOOP;
END $$)";

// A block has no parameters, so each value is written with digits alone.
std::string declare_number(const char* name, std::uint64_t value) {
  return std::string(name) + " bigint := " + std::to_string(value) + "; ";
}

std::string declare_bytes(const char* name, std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text = std::string(name) + " bytea := decode('";
  for (const char byte : bytes) {
    text += kDigits[static_cast<unsigned char>(byte) >> 4U];
    text += kDigits[static_cast<unsigned char>(byte) & 15U];
  }
  return text + "', 'hex'); ";
}

}  // namespace

std::string map_replacement_sql(std::int64_t type, const Partition& old, const Partition& next,
                                const std::vector<std::uint32_t>& shards,
                                const std::string& wait_ms) {
  std::string list;
  for (const std::uint32_t shard : shards)
    list += (list.empty() ? "" : ",") + std::to_string(shard);
  return "DO $$ DECLARE v_stored shardbus.partitions; v_busy bigint; v_shards bigint[] := '{" +
         list + "}'; " + declare_number("v_type", static_cast<std::uint64_t>(type)) +
         declare_bytes("v_layout", next.layout) + declare_number("v_root", next.root) +
         declare_number("v_old", old.version) + declare_bytes("v_old_map", old.map) +
         declare_number("v_version", next.version) + declare_bytes("v_map", next.map) +
         "v_wait_ms bigint := " + wait_ms +
         "; v_deadline bigint := shardbus.now_ms() + v_wait_ms;" + kReplaceMapBody;
}

}  // namespace shardbus::store::postgresql
