#include "store/databases/surveyor.hpp"

#include "base/hash.hpp"
#include "os/wakeup.hpp"
#include "store/databases/fleet.hpp"
#include "store/databases/routed.hpp"

namespace shardbus::store::databases {
namespace {

// Ids from $2 on, each with its rows and its revision.
constexpr std::array kCensusSql{
    "SELECT id, 1, revision FROM shardbus.entities WHERE type = $1::bigint AND id >= $2 "
    "ORDER BY id LIMIT 5000",
    "SELECT id, count(*), 0 FROM shardbus.events WHERE type = $1::bigint AND id >= $2 "
    "GROUP BY id ORDER BY id LIMIT 5000"};

void count_served(Fleet& fleet, std::uint32_t database, const std::string& type,
                  const std::vector<std::uint32_t>& homes, std::vector<ShardCensus>& shards) {
  Connection& db = fleet.at(database);
  const std::int64_t number = survey(db, fleet.cluster(), type).type;
  for (const char* const sql : kCensusSql) {
    for (std::string from, last = "-"; from != last;) {
      last = from;
      for (Rows rows = db.query(sql, {number, last}); rows.next();) {
        from.assign(rows.view(0)).push_back('\0');
        const auto root = shard_of(rows.view(0), static_cast<std::uint32_t>(homes.size())).value;
        if (homes[root] != database) continue;
        shards[root].rows += rows.u64(1);
        shards[root].revisions += rows.u64(2);
      }
    }
  }
}

bool is_worth_counting(const Directory& directory) {
  return std::ranges::count(directory.databases, false, &Database::removed) > 1 &&
         std::ranges::all_of(directory.moves,
                             [](const auto& one) { return one.second.finished(); });
}

class ServerSurveyor final : public Surveyor {
 public:
  explicit ServerSurveyor(DriverOptions options) : options_(std::move(options)) {
    options_.stop_descriptor = stopped_.descriptor();
    options_.refuses_pooler = true;
    admin_ = make_admin(options_);
    options_.read_only = true;
  }

  void connect() override {
    auto fleet = std::move(fleet_);  // A failure closes the connections.
    if (!fleet ||
        load_directory(fleet->at(0), options_.cluster, fleet->directory().version).version != 0)
      fleet = std::make_unique<Fleet>(options_);
    for (std::uint32_t number = 0; number < fleet->directory().databases.size(); ++number) {
      if (fleet->directory().databases[number].removed()) continue;
      fleet->at(number).set_grace(std::chrono::minutes(1));
      fleet->at(number).query("SELECT");
    }
    fleet_ = std::move(fleet);
  }

  Census count() override {
    Census census{static_cast<const Directory&>(fleet_->directory())};
    if (!is_worth_counting(census.directory)) return census;
    Rows types = fleet_->at(0).query("SELECT name FROM shardbus.types WHERE cluster = $1",
                                     {options_.cluster});
    while (types.next()) {
      if (!types.view(0).starts_with('$')) count_type(types.bytes(0), census);
    }
    return census;
  }

  DatabaseAdmin& admin() override { return *admin_; }

 private:
  void count_type(const std::string& type, Census& census) {
    std::vector<std::uint32_t> homes;
    if (census.directory.types.contains(type)) {
      homes = census.directory.types.at(type);
    } else {
      homes.resize(survey(fleet_->at(0), options_.cluster, type).shard_count);
    }
    if (homes.empty()) {
      census.immovable.insert(type);
      homes.push_back(0);
    }
    census.types[type].resize(homes.size());
    for (const std::uint32_t database : std::set(homes.begin(), homes.end()))
      count_served(*fleet_, database, type, homes, census.types[type]);
  }

  DriverOptions options_;
  os::Wakeup stopped_;
  std::stop_callback<std::function<void()>> on_stop_{options_.stop, [this] { stopped_.signal(); }};
  std::unique_ptr<DatabaseAdmin> admin_;
  std::unique_ptr<Fleet> fleet_;
};

}  // namespace

std::unique_ptr<Surveyor> make_surveyor(DriverOptions options) {
  return std::make_unique<ServerSurveyor>(std::move(options));
}

}  // namespace shardbus::store::databases
