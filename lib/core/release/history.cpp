#include "core/release/history.hpp"

#include <algorithm>
#include <optional>

#include "base/invariant.hpp"
#include "wire/fields.hpp"

namespace shardbus::release {
namespace {

bool is_needed(const Difference& one) {
  return one.effect != Difference::Effect::none &&
         (one.widens || one.part == Difference::Part::type) && one.part != Difference::Part::view &&
         one.part != Difference::Part::reply;
}

std::string consequence(const Difference& one) {
  using enum Difference::Part;
  if (one.part == method || one.part == parameters)
    return "stored messages that use it become dead letters";
  if (one.part == type) return "entities of that version answer recovery_failed";
  if (one.change == Difference::Change::field) return "its stored values are dropped";
  return "entities that have stored it answer recovery_failed";
}

}  // namespace

Result<History> History::decode(std::string_view bytes) {
  History history;
  wire::Cursor in(bytes);
  wire::read_list(in, kReleasesMax, history.releases_, [&](Release& one) {
    const bool has_backfill = wire::Cursor(in).array() >= 7;
    wire::read_array(in, has_backfill ? 7 : 5, [&] {
      one.number = in.narrow<std::uint32_t>();
      one.revision = in.uint();
      one.since_ms = static_cast<std::int64_t>(in.uint());
      one.retired = in.boolean();
      const Result<DescriptionPtr> read = read_description(in.bytes(Description::kBytesMax));
      if (!read) return in.fail();
      one.description = *read;
      if (has_backfill) one.backfill = Backfill{std::string(in.bytes(bytes.size())), in.boolean()};
    });
  });
  const auto misplaced = [](const Release& a, const Release& b) { return a.number >= b.number; };
  if (in.ok() && in.remaining() == 0 &&
      std::ranges::adjacent_find(history.releases_, misplaced) == history.releases_.end())
    return history;
  return Status(Errc::store_corrupt, "the stored list of releases is unreadable");
}

std::string History::encode() const {
  std::string bytes;
  wire::Writer out(bytes);
  out.array(releases_.size());
  for (const Release& one : releases_) {
    out.array(one.backfill ? 7 : 5);
    out.uint(one.number);
    out.uint(one.revision);
    out.uint(static_cast<std::uint64_t>(std::max<std::int64_t>(one.since_ms, 0)));
    out.boolean(one.retired);
    out.bin(one.description->packed);
    if (!one.backfill) continue;
    out.bin(one.backfill->from);
    out.boolean(one.backfill->done);
  }
  return bytes;
}

const Release* History::find(std::uint64_t digest) const {
  const auto found = std::ranges::find(releases_, digest,
                                       [](const Release& one) { return one.description->digest; });
  return found == releases_.end() ? nullptr : &*found;
}

bool History::is_live(std::uint64_t digest) const {
  const Release* const found = find(digest);
  return found != nullptr && !found->retired;
}

bool History::keeps_its_place(const Description& candidate) const {
  const Release* const known = find(candidate.digest);
  if (known == nullptr || !known->retired) return known != nullptr;
  return std::ranges::all_of(
             releases_,
             [&](const Release& later) {
               return later.number <= known->number || later.retired ||
                      first_conflict(differences(candidate, *later.description)).empty();
             }) &&
         known != &releases_.back();
}

// Retiring a release gives up what it has beyond the live ones of its version, and nothing else.
// Its values may still be stored, so another type for one of its fields stays a conflict.
std::string History::conflict(const Description& candidate) const {
  if (keeps_its_place(candidate)) return {};
  bool has_live = false, extends_one = false;
  for (const Release& one : releases_) {
    if (one.retired || one.description->version != candidate.version) continue;
    has_live = true;
    extends_one |= first_conflict(differences(*one.description, candidate)).empty();
  }
  for (auto one = releases_.rbegin(); one != releases_.rend(); ++one) {
    const bool same_version = one->description->version == candidate.version;
    std::vector<Difference> found = differences(*one->description, candidate);
    if (one->retired && (has_live || !same_version))
      std::erase_if(
          found, [](const Difference& any) { return any.change != Difference::Change::retyped; });
    const std::string text = first_conflict(found);
    if (text.empty()) continue;
    std::string why = "compared with release " + std::to_string(one->number) + ", it " + text;
    if (std::ranges::count(found, Difference::Change::unapplied, &Difference::change) > 0)
      return why + "; keep `apply` until all entities are written, and that release is retired";
    if (!same_version) return why + "; add one that converts the stored data";
    why += "; keep that declaration, or raise its version to " +
           std::to_string(candidate.version + 1) + " and add an upgrade";
    if (!extends_one || one->retired) return why;
    return why + ", or give up that release with `shardbusctl releases retire`";
  }
  return {};
}

void History::add(DescriptionPtr description, std::uint64_t revision, std::int64_t now_ms,
                  const std::set<std::uint64_t>& running) {
  if (keeps_its_place(*description)) {
    for (Release& one : releases_) {
      if (one.description->digest == description->digest && !may_write(description->digest))
        one = {one.number, revision, one.since_ms, false, one.description};
    }
    return;
  }
  const std::uint32_t number = releases_.empty() ? 1 : releases_.back().number + 1;
  std::erase_if(releases_,
                [&](const Release& one) { return one.description->digest == description->digest; });
  releases_.push_back({number, revision, now_ms, false, std::move(description)});
  prune(running);
  invariant(releases_.back().number == number, "the latest release is never forgotten");
}

Result<std::vector<std::string>> History::losses_of(std::uint64_t digest) const {
  const Release* const leaving = find(digest);
  if (leaving == nullptr)
    return Status(Errc::invalid_argument, "there is no such release; list them first");
  // Only what every other live release lacks is lost.
  std::optional<std::vector<Difference>> unique;
  for (const Release& other : releases_) {
    if (other.retired || &other == leaving) continue;
    std::vector<Difference> found = differences(*other.description, *leaving->description);
    std::erase_if(found, [](const Difference& one) { return !is_needed(one); });
    if (!unique) unique = found;
    const bool stores_alike = other.description->version == leaving->description->version;
    std::erase_if(*unique, [&](const Difference& one) {
      const bool stored =
          one.part == Difference::Part::state || one.part == Difference::Part::events;
      if (one.part == Difference::Part::type)
        return other.description->version >= leaving->description->version;
      if (stored && !stores_alike) return false;
      const auto lacks = [&](const Difference& same) {
        return same.text == one.text ||
               (same.part == Difference::Part::method && same.method == one.method);
      };
      return std::ranges::none_of(found, lacks);
    });
  }
  if (!unique) {
    return Status(Errc::invalid_argument, "release " + std::to_string(leaving->number) +
                                              " is the only one left; deploy its successor first");
  }
  std::vector<std::string> losses;
  for (const Difference& one : *unique)
    losses.push_back("it " + one.text + ": " + consequence(one));
  return losses;
}

// A repeat keeps the first revision, from which Gaps tells the order of the retirements.
void History::retire(std::uint64_t digest, std::uint64_t revision) {
  for (Release& one : releases_) {
    if (one.description->digest == digest && !std::exchange(one.retired, true))
      one.revision = revision;
  }
}

void History::note_backfill(std::uint64_t digest, std::uint64_t revision, const Backfill& reached) {
  for (Release& one : releases_) {
    if (one.description->digest == digest && one.revision == revision) one.backfill = reached;
  }
}

bool History::is_covered(const Release& release) const {
  return std::ranges::any_of(releases_, [&release](const Release& later) {
    return later.number > release.number && !later.retired &&
           std::ranges::none_of(differences(*later.description, *release.description), is_needed);
  });
}

void History::prune(const std::set<std::uint64_t>& running) {
  const auto bytes = [this] {
    std::size_t sum = 0;
    for (const Release& one : releases_) sum += one.description->packed.size();
    return sum;
  };
  while (releases_.size() > kReleasesMax || bytes() > kBytesMax) {
    // The latest ones are the likely targets of a rollback.
    const auto old = releases_.begin() + std::ssize(releases_) / 2;
    const auto idle = [&running](const Release& one) {
      return !running.contains(one.description->digest);
    };
    // A retired one goes last, because dormant entities may still have fields of it to drop.
    auto found = std::find_if(releases_.begin(), old, [&](const Release& one) {
      return !one.retired && idle(one) && is_covered(one);
    });
    if (found == old)
      found = std::find_if(releases_.begin(), old,
                           [&](const Release& one) { return idle(one) && is_covered(one); });
    if (found == old) found = std::find_if(releases_.begin(), releases_.end() - 1, idle);
    releases_.erase(found == releases_.end() - 1 ? releases_.begin() : found);
  }
}

}  // namespace shardbus::release
