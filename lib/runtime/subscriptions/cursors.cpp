#include "runtime/subscriptions/cursors.hpp"

namespace shardbus::subscription {
namespace {

using Received = EntityPositions::Received;

// Null if the receiver has no room for another source.
const Received* find_cursor(Record& record, std::string_view name) {
  static constexpr Received kUnused;
  const auto& cursors = EntityPositions::of(record).cursors;
  const auto found = cursors.find(name);
  if (found != cursors.end()) return &found->second;
  return cursors.size() < Cursors::kSourcesMax ? &kUnused : nullptr;
}

auto& cursor_entry(Record& record, std::string_view name) {
  auto& cursors = EntityPositions::of(record).cursors;
  const auto found = cursors.find(name);
  return found != cursors.end() ? *found : *cursors.emplace(name, Received{}).first;
}

}  // namespace

std::optional<OwnedReply> Cursors::screen(Record& record, const Delivery& delivery,
                                          bool has_handler) {
  const Received* const own = find_cursor(record, delivery.name);
  if (own == nullptr) {
    return OwnedReply{Errc::too_large,
                      "its receiver has 65536 sources; subscribe with more `buckets`, or by id"};
  }
  if (delivery.kind == Delivery::Kind::probe || !own->applied.matches(delivery.from))
    return OwnedReply{Errc::ok, own->applied.encode()};
  if (has_handler) return std::nullopt;
  advance(record, delivery);
  return OwnedReply{};
}

bool Cursors::continues(Record& record, const Delivery& delivery, std::uint64_t oldest_turn) {
  const Received* const own = find_cursor(record, delivery.name);
  return own != nullptr &&
         (own->turn >= oldest_turn ? own->started : own->applied).matches(delivery.from);
}

void Cursors::on_started(Record& record, const Delivery& delivery, std::uint64_t turn) {
  Received& own = cursor_entry(record, delivery.name).second;
  own.started = delivery.to;
  own.turn = turn;
}

bool Cursors::advance(Record& record, const Delivery& delivery) {
  auto& [name, own] = cursor_entry(record, delivery.name);
  if (!own.applied.matches(delivery.from)) return false;
  own.applied = delivery.to;
  put_row(table_, record, cursor_row(name, own.applied));
  return true;
}

}  // namespace shardbus::subscription
