#include "runtime/node/seed_lookup.hpp"

#include <set>
#include <system_error>
#include <utility>

#include "transport/ip_address.hpp"
#include "transport/threads.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kSeedAddressesMax = 256;

void append_reason(std::string& text, const std::string& reason) {
  text += (text.empty() ? "" : "; ") + reason;
}

}  // namespace

SeedLookup::SeedLookup(transport::Resolver& resolver, transport::SeedSource source)
    : resolver_(&resolver), source_(std::move(source)) {
  if (source_.kind != transport::SeedKind::file) content_ = transport::SeedFile{{source_}, {}};
}

void SeedLookup::refresh() {
  if (source_.kind != transport::SeedKind::file) return resolve_names();
  if (!reading_.valid()) read_file();
}

void SeedLookup::read_file() {
  std::packaged_task<transport::SeedFile()> task(
      [path = source_.path] { return transport::read_seed_file(path); });
  std::future<transport::SeedFile> result = task.get_future();
  try {
    transport::start_thread("sb-seeds", std::move(task)).detach();
    reading_ = std::move(result);
  } catch (const std::system_error& error) {
    content_ = transport::SeedFile{{}, source_.path + ": " + error.what()};
  }
}

void SeedLookup::resolve_names() {
  if (!content_) return;
  for (const transport::SeedSource& entry : content_->entries) {
    if (!transport::is_literal(entry.endpoint.host)) resolver_->refresh(entry.endpoint.host);
  }
}

bool SeedLookup::poll() {
  if (reading_.valid() && reading_.wait_for(Duration::zero()) == std::future_status::ready) {
    content_ = reading_.get();
    resolve_names();
  }
  LookedUp found = gather();
  if (found == found_) return false;
  found_ = std::move(found);
  return true;
}

LookedUp SeedLookup::gather() const {
  using Outcome = transport::Records::Outcome;
  if (!content_) return {false, {}, {}, "not read yet"};
  LookedUp found{{}, {}, content_->trouble, {}};
  std::set<std::string> addresses;
  for (const transport::SeedSource& entry : content_->entries) {
    const auto& [name, port] = entry.endpoint;
    if (transport::is_literal(name)) {
      addresses.insert(entry.endpoint.text());
      continue;
    }
    const transport::Records records = resolver_->find(name);
    // A name may come to life with the first node that stands behind it.
    if (records.outcome == Outcome::no_address) continue;
    if (records.outcome != Outcome::found) {
      append_reason(records.outcome == Outcome::pending ? found.waiting : found.trouble,
                    name + ": " + records.error);
    }
    for (const std::string& host : records.hosts)
      addresses.insert(transport::Endpoint{host, port}.text());
  }
  found.known = found.trouble.empty() && found.waiting.empty();
  if (found.known && addresses.empty()) found.waiting = "no address yet";
  found.addresses.assign(addresses.begin(), addresses.end());
  found.addresses.resize(std::min(found.addresses.size(), kSeedAddressesMax));
  return found;
}

}  // namespace shardbus::runtime
