#include "store/postgresql/row_array.hpp"

#include "wire/big_endian.hpp"

namespace shardbus::store::postgresql {
namespace {

constexpr std::size_t kArrayHeaderBytes = 20;

char* put_word(char* at, std::uint64_t value) {
  return wire::store_big_endian<4>(at, value, 4);
}

char* put_field(char* at, const SqlValue& field) {
  if (field.kind == SqlValue::Kind::null) return put_word(at, UINT32_MAX);
  if (field.kind == SqlValue::Kind::number) {
    return wire::store_big_endian(put_word(at, 8), static_cast<std::uint64_t>(field.number), 8);
  }
  return std::copy(field.bytes.begin(), field.bytes.end(), put_word(at, field.bytes.size()));
}

}  // namespace

RowArray::RowArray(const RowTypes& types, std::string_view name) : name_(name) {
  if (const auto found = types.find(name); found != types.end()) type_ = &found->second;
}

void RowArray::add(SqlValues fields) {
  if (type_ == nullptr) {
    fail(Errc::store_corrupt,
         "the database lacks the type shardbus." + std::string(name_) + "; restore a backup");
  }
  std::size_t size = 4 + 8 * type_->field_oids.size();
  for (const SqlValue& field : fields) {
    size += field.kind == SqlValue::Kind::number ? 8 : field.bytes.size();
  }
  const std::size_t start = std::max(bytes_.size(), kArrayHeaderBytes);
  bytes_.resize(start + 4 + size);
  char* at = bytes_.data();
  // Dimensions, whether an element is NULL, element type, length, first index.
  for (const std::uint32_t word : {1U, 0U, type_->oid, ++rows_, 1U}) at = put_word(at, word);
  at = put_word(put_word(&bytes_[start], size), type_->field_oids.size());
  const SqlValue* field = fields.begin();
  for (const std::uint32_t oid : type_->field_oids) {
    at = put_field(put_word(at, oid), field == fields.end() ? SqlValue() : *field++);
  }
}

}  // namespace shardbus::store::postgresql
