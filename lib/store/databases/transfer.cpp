#include "store/databases/transfer.hpp"

#include <thread>

namespace shardbus::store::databases {
namespace {

using Stage = MoveProgress::Stage;

constexpr std::size_t kCopyBytes = 4U << 20;  // of values, in one statement
constexpr std::uint32_t kChangesPerBatch = 4000;

std::uint64_t count_rows(Side& side) {
  std::uint64_t total = 0;
  for (const RowTable& table : RowTable::all()) total += table.count(side);
  return total;
}

void count_row(const RowTable& table, MoveProgress& progress) {
  ++progress.rows;
  if (&table == &RowTable::all().front()) ++progress.entities;
}

}  // namespace

void Pacer::enter(Stage stage) {
  progress.stage = stage;
  if (stage != Stage::done && stage != Stage::cutting_over)
    progress.scanned = progress.rows = progress.entities = 0;
  if (callback) callback(progress);
}

void Pacer::after_batch(std::size_t scanned) {
  progress.scanned += scanned;
  progress.total = std::max(progress.total, progress.scanned);
  if (callback) callback(progress);
  if (scanned > 0) std::this_thread::sleep_for(options.rest);
}

void sweep(Side& side, const Leg& leg, Pacer& pacer, bool remove) {
  pacer.progress.total = count_rows(side);
  pacer.enter(remove ? Stage::dropping : Stage::counting);
  for (const RowTable& table : RowTable::all()) {
    std::optional<RowKey> cursor;
    do {
      const std::vector<ListedRow> page = table.list(side, cursor, pacer.options.batch, false);
      std::vector<RowKey> keys;
      for (const ListedRow& row : page) {
        if (!leg.roots.contains(table.root(row.key, leg.shard_count))) continue;
        keys.push_back(row.key);
        count_row(table, pacer.progress);
      }
      if (remove && !keys.empty()) table.remove(side, keys);
      if (remove) pacer.progress.written += keys.size();
      cursor = page.size() < pacer.options.batch ? std::nullopt : std::optional(page.back().key);
      pacer.after_batch(page.size());
    } while (cursor);
  }
}

Transfer::Transfer(Fleet& fleet, const Leg& leg, Pacer& pacer)
    : leg_(leg), pacer_(pacer), cut_over_(fleet, leg) {}

void Transfer::run(bool patient) {
  constexpr int kBriefAttempts = 40;
  log_.start();
  pacer_.progress.total = count_rows(source_);
  pacer_.enter(Stage::copying);
  compare([this](std::size_t table, const std::vector<ListedRow>& rows) {
    std::vector<RowKey> keys;
    keys.reserve(rows.size());
    for (const ListedRow& row : rows) keys.push_back(row.key);
    copy(RowTable::all()[table], keys);
  });
  pacer_.enter(Stage::verifying);
  compare([this](std::size_t table, const std::vector<ListedRow>& rows) { verify(table, rows); });
  pacer_.enter(Stage::cutting_over);
  cut_over_.await_nodes([this] { catch_up(); });
  for (int attempt = 1; !try_cut_over(patient || attempt > kBriefAttempts); ++attempt) {
    pacer_.after_batch(0);
    std::this_thread::sleep_for(milliseconds(20));  // for the commits that had to wait
  }
}

void Transfer::compare(const Differing& handle) {
  for (std::size_t table = 0; table < RowTable::all().size(); ++table) {
    std::optional<RowKey> cursor;
    do {
      handle(table, next_difference(RowTable::all()[table], cursor));
      catch_up();
    } while (cursor);
  }
}

// Reads a page of each side, and compares them as far as both go. No cursor: that was the end.
std::vector<ListedRow> Transfer::next_difference(const RowTable& table,
                                                 std::optional<RowKey>& cursor) {
  const std::uint32_t batch = pacer_.options.batch;
  std::vector<ListedRow> ours = table.list(source_, cursor, batch, true);
  std::vector<ListedRow> theirs = table.list(target_, cursor, batch, true);
  cursor.reset();
  for (const std::vector<ListedRow>* const page : {&ours, &theirs}) {
    if (page->size() == batch && (!cursor || page->back().key < *cursor)) cursor = page->back().key;
  }
  std::map<RowKey, ListedRow> differing;
  std::size_t scanned = 0;
  for (ListedRow& row : ours) {
    if (cursor && row.key > *cursor) break;
    ++scanned;
    if (!moves(table, row.key)) continue;
    count_row(table, pacer_.progress);
    differing[row.key] = row;
  }
  for (ListedRow& row : theirs) {
    if ((cursor && row.key > *cursor) || !moves(table, row.key)) continue;
    const auto [known, added] = differing.try_emplace(row.key, row);
    if (!added && known->second.digest == row.digest) differing.erase(known);
  }
  pacer_.after_batch(scanned);
  std::vector<ListedRow> rows;
  rows.reserve(differing.size());
  for (auto& [key, row] : differing) rows.push_back(std::move(row));
  return rows;
}

// A row may differ only if its change is still in the log.
void Transfer::verify(std::size_t table, const std::vector<ListedRow>& rows) {
  std::vector<RowKey> keys;
  for (const ListedRow& row : rows) {
    if (!row.expiring) keys.push_back(row.key);
  }
  if (const std::uint64_t wrong = log_.unchanged(table, keys)) {
    fail(Errc::store_corrupt, "verification failed: " + std::to_string(wrong) +
                                  " rows of shardbus." + RowTable::all()[table].columns().table +
                                  " differ in database '" + pacer_.progress.to +
                                  "'; check whether something else writes there");
  }
}

// Makes the target's rows equal to the source's. False: they are larger than the allowance.
bool Transfer::copy(const RowTable& table, std::span<const RowKey> keys) {
  while (!keys.empty()) {
    const RowTable::Fetched fetched = table.fetch(source_, keys, kCopyBytes);
    if (fetched.bytes > allowance_) return false;
    if (allowance_ != SIZE_MAX) allowance_ -= fetched.bytes;
    target_.db.script("BEGIN; SET LOCAL synchronous_commit = off");
    table.remove(target_, keys.first(fetched.keys));
    table.insert(target_, fetched.rows);
    target_.db.script("COMMIT");
    pacer_.progress.written += fetched.keys;
    keys = keys.subspan(fetched.keys);
  }
  return true;
}

// Copies one batch of changes. Gives its size, or nothing if it exceeds the allowance.
std::optional<std::size_t> Transfer::catch_up() {
  log_.keep_alive();
  const ChangeLog::Page page = log_.read(kChangesPerBatch);
  for (const auto& [number, changed] : page.keys) {
    const RowTable& table = RowTable::all().at(number);
    std::vector<RowKey> keys;
    for (const RowKey& key : changed) {
      if (moves(table, key)) keys.push_back(key);
    }
    if (!copy(table, keys)) return std::nullopt;
  }
  log_.consume(page);
  return page.size;
}

// If nodes write faster than this copies, each attempt gains on them while they wait.
bool Transfer::try_cut_over(bool patient) {
  constexpr int kRoundsMax = 8;
  constexpr std::size_t kFewChanges = 200;
  for (int round = 0; round < kRoundsMax && catch_up() > kFewChanges;) ++round;
  const Clock::time_point began = Clock::now();
  frozen_ = cut_over_.freeze(milliseconds(patient ? 30'000 : 750));
  bool complete = false;
  if (frozen_) {
    allowance_ = patient ? SIZE_MAX : 2 * kCopyBytes;
    const Clock::time_point until = Clock::now() + milliseconds(150);
    std::optional<std::size_t> copied;
    do {
      copied = catch_up();
    } while (copied == kChangesPerBatch && Clock::now() < until);
    allowance_ = SIZE_MAX;
    complete = copied && *copied < kChangesPerBatch;
    complete ? cut_over_.complete() : cut_over_.thaw();
    frozen_ = false;
  }
  pacer_.progress.pause =
      std::max(pacer_.progress.pause, std::chrono::ceil<milliseconds>(Clock::now() - began));
  return complete;
}

}  // namespace shardbus::store::databases
