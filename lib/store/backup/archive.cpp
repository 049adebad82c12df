#include "store/backup/archive.hpp"

#include <msgpack.hpp>

namespace shardbus::store::backup {
namespace {

// Every record is an array that starts with one of these, or with a Table.
enum class Tag : std::uint8_t {
  header = 0,
  shard = 100,
  end = 101,
  database = 102,
  confinement = 103
};

constexpr std::size_t kFullBlockBytes = 1U << 20;
constexpr std::array kShardNumbers{
    &ShardInventory::entities,     &ShardInventory::events,    &ShardInventory::operations,
    &ShardInventory::outbox,       &ShardInventory::reminders, &ShardInventory::remembered,
    &ShardInventory::dead_letters, &ShardInventory::bytes,     &ShardInventory::checksum};

class RecordPacker {
 public:
  template <class Kind>
  RecordPacker(std::string& block, Kind kind, std::size_t fields) : block_(block) {
    array(1 + fields).number(static_cast<unsigned>(kind));
  }

  RecordPacker& array(std::size_t size) {
    packer_.pack_array(static_cast<std::uint32_t>(size));
    return *this;
  }
  template <class T>
  RecordPacker& number(const T& value) {
    packer_.pack(value);
    return *this;
  }
  RecordPacker& bytes(std::string_view value) {
    packer_.pack_bin(static_cast<std::uint32_t>(value.size()));
    block_ += value;
    return *this;
  }
  RecordPacker& tags(const Tags& all) {
    array(all.size());
    for (const auto& [key, value] : all) array(2).bytes(key).bytes(value);
    return *this;
  }
  void write(const char* data, std::size_t size) { block_.append(data, size); }

 private:
  std::string& block_;
  msgpack::packer<RecordPacker> packer_{*this};
};

// An array of a known length. Throws msgpack::type_error.
std::span<const msgpack::object> fields_of(const msgpack::object& array, std::size_t count) {
  if (array.type != msgpack::type::ARRAY || array.via.array.size != count)
    throw msgpack::type_error();
  return {array.via.array.ptr, count};
}

Row unpack_row(Table table, const msgpack::object& record) {
  const RowShape& shape = shape_of(table);
  const auto fields = fields_of(record, 8);
  Row row{table, fields[1].as<std::string_view>(), fields[2].as<std::string_view>()};
  const auto numbers = fields_of(fields[3], shape.numbers.size());
  for (std::size_t i = 0; i < numbers.size(); ++i) numbers[i].convert(row.numbers[i]);
  const auto texts = fields_of(fields[4], shape.texts.size());
  for (std::size_t i = 0; i < texts.size(); ++i) texts[i].convert(row.texts[i]);
  fields[5].convert(row.size);
  fields[6].convert(row.offset);
  fields[7].convert(row.piece);
  return row;
}

ShardInventory unpack_shard(const msgpack::object& record) {
  const auto fields = fields_of(record, 3 + kShardNumbers.size());
  ShardInventory shard{fields[1].as<std::string>()};
  fields[2].convert(shard.shard);
  for (std::size_t i = 0; i < kShardNumbers.size(); ++i)
    fields[3 + i].convert(shard.*kShardNumbers[i]);
  return shard;
}

class RecordReader {
 public:
  explicit RecordReader(BlockReader& file) : file_(file) {}

  // Returns the record's tag.
  std::uint8_t next() {
    if (rest_.empty()) rest_ = file_.next();
    const auto borrow = [](msgpack::type::object_type, std::size_t, void*) { return true; };
    const msgpack::unpack_limit limit(4096, 0, rest_.size(), rest_.size(), 0, 3);
    std::size_t size = 0;
    zone_.clear();
    record_ = msgpack::unpack(zone_, rest_.data(), rest_.size(), size, borrow, nullptr, limit);
    bytes_ = rest_.substr(0, size);
    rest_.remove_prefix(size);
    if (record_.type != msgpack::type::ARRAY || record_.via.array.size == 0)
      throw msgpack::type_error();
    return record_.via.array.ptr[0].as<std::uint8_t>();
  }
  [[nodiscard]] const msgpack::object& record() const { return record_; }
  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  [[nodiscard]] bool at_end() { return rest_.empty() && file_.at_end(); }

 private:
  BlockReader& file_;
  msgpack::zone zone_;
  msgpack::object record_;
  std::string_view bytes_;
  std::string_view rest_;
};

// Follows the header. Returns the tag of the next record.
std::uint8_t unpack_settings(RecordReader& records, Directory& settings) {
  const auto tags_in = [](const msgpack::object& field) {
    const auto pairs = field.as<std::vector<std::pair<std::string, std::string>>>();
    return Tags(pairs.begin(), pairs.end());
  };
  std::uint8_t tag = records.next();
  for (; Tag{tag} == Tag::database; tag = records.next()) {
    const auto fields = fields_of(records.record(), 4);
    settings.databases.push_back({.name = fields[1].as<std::string>(),
                                  .tags = tags_in(fields[2]),
                                  .connections = fields[3].as<std::uint32_t>()});
  }
  for (; Tag{tag} == Tag::confinement; tag = records.next()) {
    const auto fields = fields_of(records.record(), 3);
    settings.confined[fields[1].as<std::string>()] = tags_in(fields[2]);
  }
  return tag;
}

template <class Read>
auto read_from_start(BlockReader& file, Read read) {
  file.rewind();
  try {
    return read();
  } catch (const msgpack::type_error&) {
    file.damaged("a record has the wrong fields");
  } catch (const msgpack::unpack_error&) {
    file.damaged("a record cannot be decoded");
  }
}

BackupInfo read_records(BlockReader& file, const RowDatabase::Sink& sink) {
  const auto checked = [&](auto step) {
    try {
      step();
    } catch (const ResultError& error) {
      file.damaged(error.status().text());
    }
  };
  RecordReader records(file);
  if (Tag{records.next()} != Tag::header) file.damaged("it has no header");
  const auto header = fields_of(records.record(), 4);
  BackupInfo info{file.format(), header[1].as<std::string>(), header[2].as<std::int64_t>(),
                  header[3].as<std::vector<std::string>>()};
  Inventory inventory;
  Directory settings;
  std::uint8_t tag = unpack_settings(records, settings);
  for (; tag >= 1 && tag <= kTables.size(); tag = records.next()) {
    const Row row = unpack_row(Table{tag}, records.record());
    checked([&] { inventory.add(row, records.bytes()); });
    if (sink) sink(row);
  }
  checked([&] { inventory.finish(info); });
  for (const ShardInventory& found : info.shards) {
    if (Tag{tag} != Tag::shard || unpack_shard(records.record()) != found) {
      file.damaged("the rows of type " + found.type + " differ from its inventory");
    }
    tag = records.next();
  }
  if (Tag{tag} != Tag::end) file.damaged("its inventory lists rows that it lacks");
  if (!records.at_end()) file.damaged("data follows its end");
  info.bytes = file.position();
  return info;
}

}  // namespace

ArchiveWriter::ArchiveWriter(BlockWriter& file, BackupInfo info, const Directory& settings)
    : file_(file), info_(std::move(info)) {
  const bool has_settings = !settings.confined.empty() ||
                            std::ranges::any_of(settings.databases, [](const Database& one) {
                              return !one.tags.empty() || one.connections != 0;
                            });
  info_.format = std::max(info_.format, has_settings ? kSettingsFormat : 1U);
  file_.set_format(info_.format);
  RecordPacker out(block_, Tag::header, 3);
  out.bytes(info_.cluster).number(info_.time_ms).array(info_.databases.size());
  for (const std::string& location : info_.databases) out.bytes(location);
  if (!has_settings) return;
  for (const Database& one : settings.databases)
    RecordPacker(block_, Tag::database, 3).bytes(one.name).tags(one.tags).number(one.connections);
  for (const auto& [type, tags] : settings.confined)
    RecordPacker(block_, Tag::confinement, 2).bytes(type).tags(tags);
}

void ArchiveWriter::end_record() {
  if (block_.size() < kFullBlockBytes) return;
  file_.add(block_);
  block_.clear();
}

void ArchiveWriter::add(const Row& row) {
  const RowShape& shape = shape_of(row.table);
  const std::size_t start = block_.size();
  RecordPacker out(block_, row.table, 7);
  out.bytes(row.type).bytes(row.id).array(shape.numbers.size());
  for (std::size_t i = 0; i < shape.numbers.size(); ++i) out.number(row.numbers[i]);
  out.array(shape.texts.size());
  for (std::size_t i = 0; i < shape.texts.size(); ++i) out.bytes(row.texts[i]);
  out.number(row.size).number(row.offset).bytes(row.piece);
  inventory_.add(row, std::string_view(block_).substr(start));
  end_record();
}

BackupInfo ArchiveWriter::finish() {
  inventory_.finish(info_);
  for (const ShardInventory& shard : info_.shards) {
    RecordPacker out(block_, Tag::shard, 2 + kShardNumbers.size());
    out.bytes(shard.type).number(shard.shard);
    for (const auto member : kShardNumbers) out.number(shard.*member);
    end_record();
  }
  const RecordPacker end(block_, Tag::end, 0);
  file_.add(block_);
  info_.bytes = file_.publish();
  return std::move(info_);
}

BackupInfo read_archive(BlockReader& file, const RowDatabase::Sink& sink) {
  return read_from_start(file, [&] { return read_records(file, sink); });
}

Directory read_settings(BlockReader& file) {
  return read_from_start(file, [&file] {
    RecordReader records(file);
    Directory settings;
    records.next();
    unpack_settings(records, settings);
    return settings;
  });
}

}  // namespace shardbus::store::backup
