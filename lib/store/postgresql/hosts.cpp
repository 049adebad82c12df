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

}  // namespace

Hosts::Hosts(const DriverOptions& options, int stop_descriptor)
    : options_(options), stop_descriptor_(stop_descriptor) {
  for (Dialer::Overrides& host : split_hosts(options))
    dialers_.emplace_back(options, std::move(host));
}

void Hosts::identify(Found& server) {
  Connection& db = *server.connection;
  Rows table = db.query(
      "SELECT FROM pg_class WHERE relnamespace = to_regnamespace('shardbus') AND relname = "
      "'history' AND has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(oid, "
      "'SELECT')");
  if (!table.next()) return;
  Rows row = db.query("SELECT shardbus.server_run(), shardbus.timeline()");
  row.next();
  server.run = row.u64(0);
  server.timeline = row.u64(1);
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
      if (size() > 1) identify(server);
    } catch (const ResultError& error) {
      if (error.status().code() == Errc::not_authorised) code = Errc::not_authorised;
      problems += (problems.empty() ? "" : "; ") + error.status().text();
      continue;
    }
    const bool settled = server.run != 0 && known(server.run);
    if (settled) found.clear();
    const auto place =
        std::ranges::upper_bound(found, server.timeline, std::greater(), &Found::timeline);
    if (place == found.begin()) preferred_ = host;
    found.insert(place, std::move(server));
    if (settled) break;
  }
  if (found.empty()) fail(code, problems);
  return found;
}

std::unique_ptr<Connection> Hosts::connect_to_newest() {
  return std::move(connect(true, [](std::uint64_t) { return false; }).front().connection);
}

bool Hosts::all_absent() const {
  return std::ranges::all_of(dialers_, &Dialer::is_absent);
}

void Hosts::interrupt() {
  for (Dialer& dialer : dialers_) dialer.interrupt();
}

}  // namespace shardbus::store::postgresql
