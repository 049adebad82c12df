#include "store/postgresql/hosts.hpp"

#include <sstream>

namespace shardbus::store::postgresql {
namespace {

std::vector<std::string> values_of(const PQconninfoOption* option, std::string_view keyword) {
  while (option != nullptr && option->keyword != nullptr && option->keyword != keyword) ++option;
  if (option == nullptr || option->keyword == nullptr) return {};
  const char* const text = option->val != nullptr ? option->val : std::getenv(option->envvar);
  std::istringstream list(text == nullptr ? "" : std::string(text) + ",");
  std::vector<std::string> values;
  for (std::string one; std::getline(list, one, ',');) values.push_back(one);
  return values;
}

// One without overrides leaves the choice, or the complaint, to libpq.
std::vector<Dialer::Overrides> split_hosts(const DriverOptions& options) {
  const std::unique_ptr<PQconninfoOption, Release> url(
      PQconninfoParse(options.target.c_str(), nullptr));
  std::vector<Dialer::Overrides> whole(1);
  if (!values_of(url.get(), "service").empty()) return whole;
  if (options.read_only && !values_of(url.get(), "target_session_attrs").empty()) return whole;
  std::vector<Dialer::Overrides> hosts;
  for (const std::string keyword : {"host", "hostaddr", "port"}) {
    const std::vector<std::string> values = values_of(url.get(), keyword);
    const bool ports = keyword == "port";
    if (values.empty() || (ports && values.size() == 1)) continue;
    if (hosts.empty() && !ports) hosts.resize(values.size());
    if (hosts.size() != values.size()) return whole;
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (values[i].empty() && !ports) return whole;
      hosts[i][keyword] = values[i].empty() ? "5432" : values[i];
    }
  }
  return hosts.size() > 1 ? hosts : whole;
}

History::Server facts_for_ranking(Connection& db, const DriverOptions& options) {
  History::Server facts = identify(db, options);
  facts.system = read_system(db);
  // Where the WAL functions are hidden, a standby shows its primary's timeline.
  if (is_standby(db)) facts.timeline = 0;
  return facts;
}

// `other` is on no later timeline.
bool outranks(const History::Server& one, const History::Server& other) {
  if (other.timeline == 0 || one.run == other.run ||
      History::acceptance_of(one.timeline) > History::acceptance_of(other.timeline))
    return true;
  return one.timeline > other.timeline &&
         (one.system == other.system || one.system == 0 || other.system == 0);
}

// Each is read again after all others, or a live replica could seem to be ahead of its source.
Hosts::Found& most_complete(std::vector<Hosts::Found>& rivals, const DriverOptions& options) {
  std::stable_partition(rivals.begin(), rivals.end(),
                        [](const auto& one) { return !is_subscriber(*one.connection); });
  for (Hosts::Found& one : rivals) read_commits(*one.connection, options, one.facts);
  std::string last_writes;
  for (Hosts::Found& one : rivals) {
    History::Server now;
    const std::int64_t latest = read_commits(*one.connection, options, now);
    now.pruned_before_ms = latest - kWriterRetention.count();
    const auto is_included = [&now](const Hosts::Found& other) {
      return now.includes(other.facts);
    };
    if (std::ranges::all_of(rivals, is_included)) return one;
    last_writes += (last_writes.empty() ? "" : ", and to ") + one.connection->host() + " " +
                   std::to_string((unix_now_ms() - latest) / 1000) + " s ago";
  }
  fail(Errc::store_unavailable,
       options.location +
           " names copies of the database that have diverged: a node last wrote to " + last_writes +
           "; take the wrong one out of the URL, or run `shardbusctl store accept` on the right "
           "one");
}

}  // namespace

Hosts::Hosts(const DriverOptions& options, int stop_descriptor)
    : options_(options), stop_descriptor_(stop_descriptor) {
  for (Dialer::Overrides& host : split_hosts(options))
    dialers_.emplace_back(options, std::move(host));
}

std::vector<Hosts::Found> Hosts::connect(bool patient,
                                         const std::function<bool(std::uint64_t)>& known) {
  std::vector<Found> found;
  Errc code = Errc::store_unavailable;
  std::string problems;
  const auto refusals = patient ? Dialer::Refusals::classified : Dialer::Refusals::unclassified;
  for (std::size_t first = preferred_, i = 0; i < size(); ++i) {
    const std::size_t host = (first + i) % size();
    const milliseconds limit = patient ? dialers_[host].time_for_all_hosts() : options_.timeout;
    Found server;
    try {
      server.connection = std::make_unique<Connection>(dialers_[host].dial(limit, refusals),
                                                       options_, stop_descriptor_);
      if (patient) server.connection->set_grace(limit);
      if (size() > 1) server.facts = facts_for_ranking(*server.connection, options_);
    } catch (const ResultError& error) {
      if (error.status().code() == Errc::not_authorised) code = Errc::not_authorised;
      problems += (problems.empty() ? "" : "; ") + error.status().text();
      continue;
    }
    const bool settled = server.facts.run != 0 && known(server.facts.run);
    if (settled) found.clear();
    const auto place =
        std::ranges::upper_bound(found, server.facts.timeline, std::greater(),
                                 [](const Found& one) { return one.facts.timeline; });
    if (place == found.begin()) preferred_ = host;
    found.insert(place, std::move(server));
    if (settled) break;
  }
  if (found.empty()) fail(code, problems);
  return found;
}

Hosts::Found Hosts::connect_to_newest() {
  std::vector<Found> rivals;
  for (Found& server : connect(true, [](std::uint64_t) { return false; })) {
    const auto outranks_it = [&](const Found& one) { return outranks(one.facts, server.facts); };
    if (std::ranges::none_of(rivals, outranks_it)) rivals.push_back(std::move(server));
  }
  return std::move(rivals.size() == 1 ? rivals.front() : most_complete(rivals, options_));
}

bool Hosts::all_absent() const {
  return std::ranges::all_of(dialers_, &Dialer::is_absent);
}

void Hosts::interrupt() {
  for (Dialer& dialer : dialers_) dialer.interrupt();
}

}  // namespace shardbus::store::postgresql
