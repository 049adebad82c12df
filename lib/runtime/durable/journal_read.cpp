#include "runtime/durable/journal_read.hpp"

namespace shardbus::runtime {

void JournalRead::add(JournalRange range, const core::EventTail* tail) {
  std::optional<JournalSlice> recent = tail != nullptr ? tail->read(range) : std::nullopt;
  if (!recent) {
    places_.push_back(slices_.size());
    missing_.push_back(std::move(range));
  }
  slices_.push_back(std::move(recent).value_or(JournalSlice()));
}

void JournalRead::send(StoreLink& link, std::uint32_t database, Done done) && {
  if (missing_.empty()) return done(std::move(slices_));
  const auto reader = std::dynamic_pointer_cast<JournalReader>(link.database(database));
  if (reader == nullptr)
    return done(Status(Errc::config_mismatch, "a custom store has no feed; use a built-in one"));
  auto merge = [slices = std::move(slices_), places = std::move(places_),
                then = std::move(done)](Result<std::vector<JournalSlice>> read) mutable {
    if (!read) return then(read.error());
    for (std::size_t i = 0; i < places.size(); ++i) slices[places[i]] = std::move(read->at(i));
    then(std::move(slices));
  };
  reader->read_journals(std::move(missing_), link.completions()->into_pass(std::move(merge)));
}

}  // namespace shardbus::runtime
