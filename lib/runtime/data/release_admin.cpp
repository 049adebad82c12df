#include "runtime/data/release_admin.hpp"

#include "wire/fields.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::runtime {
namespace {

struct ReleaseRequest {
  std::string type, release;
  std::string_view description;
  std::optional<std::vector<std::string_view>> against;
  bool dry_run = false;
};

Result<ReleaseRequest> read_release_request(std::string_view payload) {
  ReleaseRequest request;
  wire::Cursor in(payload);
  if (payload.empty() || in.take_nil()) return request;
  wire::read_map(in, [&](std::string_view key) {
    if (in.take_nil()) return true;
    if (key == "type" || key == "release") {
      (key == "type" ? request.type : request.release) = in.text(wire::kTypeBytesMax);
    } else if (key == "description") {
      request.description = in.bytes(payload.size());
    } else if (key == "against") {
      wire::read_list(in, release::History::kReleasesMax, request.against.emplace(),
                      [&](std::string_view& one) { one = in.bytes(payload.size()); });
    } else if (key == "dry_run") {
      request.dry_run = in.boolean();
    } else {
      return false;
    }
    return true;
  });
  if (in.ok()) return request;
  return Status(Errc::decode_failed, "the request is no map as lib/wire/RELEASES.md gives it");
}

class ReleaseAnswer : public wire::Writer {
 public:
  explicit ReleaseAnswer(std::string& out) : Writer(out) {}

  Writer& key(std::string_view name) {
    str(name);
    return *this;
  }
  void differences(std::vector<release::Difference> all) {
    constexpr std::size_t kDifferencesMax = 40, kTextMax = 400;
    std::ranges::stable_sort(all, std::greater{}, &release::Difference::effect);
    key("more_differences").uint(all.size() - std::min(all.size(), kDifferencesMax));
    all.resize(std::min(all.size(), kDifferencesMax));
    key("differences").array(all.size());
    for (const release::Difference& one : all) {
      std::string scratch;
      map(2);
      key("text").str(wire::clean_text(std::string_view(one.text).substr(0, kTextMax), scratch));
      key("effect").str(name_of(one.effect));
    }
  }
};

std::size_t hosts_here(DataParts& parts, const std::string& name, std::uint64_t digest) {
  const TypeInfo* const type = parts.catalog.find(name);
  if (type == nullptr) return 0;
  if (type->local)
    return type->description != nullptr && type->description->digest == digest ? 1 : 0;
  return static_cast<std::size_t>(std::ranges::count_if(
      parts.remote.workers().hosts_of(*type),
      [&](Worker* worker) { return worker->profiles[type->index].release == digest; }));
}

void write_release(ReleaseAnswer& out, const TypeReleases& releases, const release::Release& one,
                   std::size_t further_keys) {
  const release::Description& description = *one.description;
  out.map(7 + further_keys);
  out.key("number").uint(one.number);
  out.key("release").str(release::digest_text(description.digest));
  out.key("version").uint(description.version);
  out.key("defined").boolean(description.defined);
  out.key("since_ms").uint(static_cast<std::uint64_t>(std::max<std::int64_t>(one.since_ms, 0)));
  out.key("retired").boolean(one.retired);
  out.key("running").boolean(releases.runs(description.digest));
}

// Null unless the views that `writer` has stored lack something of a running release.
const char* remedy_for_views(const TypeReleases& releases, const release::Release& writer,
                             bool backfills) {
  const char* remedy = nullptr;
  if (!releases.is_durable() || (writer.backfill && writer.backfill->done)) return remedy;
  for (const release::Release& host : releases.history().releases()) {
    const std::uint64_t digest = host.description->digest;
    if (!releases.runs(digest) || !outdates_views(*host.description, *writer.description)) continue;
    if (backfills &&
        plan_backfill(releases.history(), {digest}).writers.contains(writer.description->digest))
      return writer.backfill ? "they are being written again"
                             : "they are written again after the rollout";
    if (!writer.retired)
      remedy = "after the rollout, run `shardbusctl reindex` and retire that release";
  }
  return remedy;
}

// What a deployment that is not finished costs, although nothing waits.
std::vector<std::string> release_notices(const TypeReleases& releases, bool backfills) {
  std::vector<std::string> notices;
  const std::vector<release::Release>& all = releases.history().releases();
  for (const release::Release& one : all) {
    const std::string subject = "release " + std::to_string(one.number);
    const release::Gaps* const gaps = releases.gaps_of(one.description->digest);
    if (gaps != nullptr && gaps->outdates_snapshots()) {
      notices.push_back(subject +
                        " stores no snapshots, so recovery slows down; finish the "
                        "rollout, or retire the release that has added to the state");
    }
    if (const char* const remedy = remedy_for_views(releases, one, backfills))
      notices.push_back("queries may miss fields in the views of " + subject + "; " + remedy);
  }
  return notices;
}

void write_type_releases(ReleaseAnswer& out, DataParts& parts, const std::string& name,
                         const TypeReleases& releases, bool in_detail) {
  out.map(5);
  out.key("type").str(name);
  out.key("stored").boolean(releases.is_durable());
  out.key("releases").array(releases.history().releases().size());
  const release::Release* before = nullptr;
  for (const release::Release& one : releases.history().releases()) {
    write_release(out, releases, one, in_detail ? 3 : 1);
    out.key("hosts").uint(hosts_here(parts, name, one.description->digest));
    if (in_detail) {
      out.differences(before == nullptr ? std::vector<release::Difference>{}
                                        : differences(*before->description, *one.description));
    }
    if (!one.retired) before = &one;
  }
  const TypeInfo* const type = parts.catalog.find(name);
  std::vector<std::string> notices;
  if (type != nullptr && type->hosted())
    notices = release_notices(releases, ViewBackfill::suits(parts.entities.table.kind(*type)));
  out.key("notices").array(notices.size());
  for (const std::string& notice : notices) out.str(notice);
  const ReleaseWaits::Reasons waits =
      type == nullptr ? ReleaseWaits::Reasons{} : parts.waits.reasons(*type);
  out.key("waiting").array(waits.size());
  for (const auto& [what, waiting] : waits) {
    std::string scratch;
    out.map(3);
    out.key("needs").str(wire::clean_text(what, scratch));
    waiting.release == 0 ? out.key("number").nil() : out.key("number").uint(waiting.release);
    out.key("entities").uint(waiting.entities.size());
  }
}

std::string list_releases(DataParts& parts, const std::string& wanted) {
  std::vector<std::string> names;
  for (const auto& [name, releases] : parts.catalog.releases()) {
    if (!releases.history().releases().empty() && (wanted.empty() || wanted == name))
      names.push_back(name);
  }
  std::string answer;
  ReleaseAnswer out(answer);
  out.map(5);
  out.key("node").str(parts.context.config.self.name);
  out.key("revision").uint(parts.release_keeper.newest_revision(wanted));
  std::set<std::string> all(names.begin(), names.end());
  for (std::uint32_t index = 0; index < parts.catalog.size(); ++index)
    all.insert(parts.catalog.at(index).name);
  out.key("names").array(all.size());
  for (const std::string& name : all) out.str(name);
  std::erase_if(all, [&](const std::string& name) { return !parts.catalog.stores_events(name); });
  out.key("with_events").array(all.size());
  for (const std::string& name : all) out.str(name);
  out.key("types").array(names.size());
  for (const std::string& name : names)
    write_type_releases(out, parts, name, parts.catalog.releases().at(name), !wanted.empty());
  return answer;
}

// By its number or its digest. Without either, the latest one that runs, or else the latest live
// one.
Result<const release::Release*> find_release(DataParts& parts, const ReleaseRequest& request) {
  const auto known = parts.catalog.releases().find(request.type);
  if (known == parts.catalog.releases().end() || known->second.history().releases().empty()) {
    return Status(Errc::no_such_type, "no release of the type '" + request.type +
                                          "' is known; check its name, or start one of its hosts");
  }
  const TypeReleases& releases = known->second;
  const release::Release* found = nullptr;
  for (const release::Release& one : releases.history().releases()) {
    const std::uint64_t digest = one.description->digest;
    if (request.release.empty() ? !one.retired && (found == nullptr || releases.runs(digest) ||
                                                   !releases.runs(found->description->digest))
                                : request.release == std::to_string(one.number) ||
                                      request.release == release::digest_text(digest))
      found = &one;
  }
  if (found != nullptr) return found;
  return Status(Errc::invalid_argument, "the type " + request.type + " has no release '" +
                                            request.release +
                                            "'; `shardbusctl releases` lists them");
}

Result<std::string> describe_release(DataParts& parts, const ReleaseRequest& request) {
  const Result<const release::Release*> found = find_release(parts, request);
  if (!found) return found.error();
  const release::Description& description = *(*found)->description;
  std::string answer;
  ReleaseAnswer out(answer);
  write_release(out, parts.catalog.releases().at(request.type), **found, 7);
  out.key("type").str(request.type);
  const TypeInfo* const type = parts.catalog.find(request.type);
  out.key("has_view")
      .boolean(
          description.view.kind != release::Shape::Kind::any ||
          (type != nullptr && type->hosted() && parts.entities.table.kind(*type).behaviour.view));
  out.key("description").bin(description.packed);
  out.key("state").str(to_text(description.state));
  out.key("view").str(to_text(description.view));
  const std::vector<const release::Shape*> events = alternatives(description.events);
  out.key("events").array(events.size());
  for (const release::Shape* const event : events) out.str(to_text(*event));
  out.key("methods").array(description.methods.size());
  for (const auto& [name, method] : description.methods) {
    out.map(4);
    out.key("name").str(name);
    out.key("parameters").str(parameters_text(method.parameters));
    out.key("reply").str(to_text(method.reply));
    out.key("flags").array(method.flags.size());
    for (const std::string& flag : method.flags) out.str(flag);
  }
  return answer;
}

// Only the hosts of a type in memory know its releases.
bool describes_elsewhere(DataParts& parts, const ReleaseRequest& request, std::string_view payload,
                         const ReplyAddress& to) {
  constexpr milliseconds kDescribePatience{5000};
  const auto known = parts.catalog.releases().find(request.type);
  const Type* const routes = parts.shards.find_type(request.type);
  if (routes == nullptr || routes->info->hosted() || to.node != parts.context.self().value ||
      (known != parts.catalog.releases().end() && !known->second.history().releases().empty()))
    return false;
  for (const Shard& shard : routes->shards) {
    const NodeInfo* const owner = parts.links.info(shard.route.owner());
    if (owner == nullptr || owner->key == parts.context.self()) continue;
    wire::Message ask =
        wire::message_of({"$node", owner->name, "describe", payload}, wire::Kind::ask, 0,
                         static_cast<std::uint32_t>(kDescribePatience.count()));
    (void)parts.router.submit_ask(
        ask, parts.context.now + kDescribePatience,
        [&parts, to](const ReplyView& reply) { parts.asks.answer(to, reply); });
    return true;
  }
  return false;
}

Result<release::History> history_to_check(DataParts& parts, const ReleaseRequest& request) {
  release::History history;
  if (!request.against) {
    const auto known = parts.catalog.releases().find(request.type);
    return known == parts.catalog.releases().end() ? history : known->second.history();
  }
  for (const std::string_view packed : *request.against) {
    const Result<release::DescriptionPtr> one = release::read_description(packed);
    if (!one) return one.error();
    history.add(*one, 0, 0);
  }
  return history;
}

Result<std::string> check_candidate(DataParts& parts, const ReleaseRequest& request) {
  const Result<release::DescriptionPtr> candidate = release::read_description(request.description);
  if (!candidate) return candidate.error();
  const Result<release::History> history = history_to_check(parts, request);
  if (!history) return history.error();
  const release::Release* latest = nullptr;
  for (const release::Release& one : history->releases()) latest = one.retired ? latest : &one;
  const release::Release* const same = history->find((*candidate)->digest);
  const bool is_known = same != nullptr && !same->retired;
  const std::string conflict = history->conflict(**candidate);
  std::string answer, scratch;
  ReleaseAnswer out(answer);
  out.map(6);
  out.key("release").str(release::digest_text((*candidate)->digest));
  is_known ? out.key("number").uint(same->number) : out.key("number").nil();
  latest != nullptr ? out.key("compared_with").uint(latest->number)
                    : out.key("compared_with").nil();
  conflict.empty() ? out.key("conflict").nil()
                   : out.key("conflict").str(wire::clean_text(conflict, scratch));
  out.differences(latest == nullptr || is_known ? std::vector<release::Difference>{}
                                                : differences(*latest->description, **candidate));
  return answer;
}

void retire_release(DataParts& parts, const ReleaseRequest& request, const ReplyAddress& to) {
  const auto refuse = [&](const Status& why) { parts.asks.answer(to, ReplyView::of(why)); };
  if (request.release.empty())
    return refuse({Errc::invalid_argument, "name the release to retire"});
  const Result<const release::Release*> found = find_release(parts, request);
  if (!found) return refuse(found.error());
  const TypeReleases& releases = parts.catalog.releases().at(request.type);
  const std::uint64_t digest = (*found)->description->digest;
  if (releases.runs(digest)) {
    return refuse({Errc::invalid_argument, "release " + std::to_string((*found)->number) + " of " +
                                               request.type + " is running; stop its hosts first"});
  }
  Result<std::vector<std::string>> losses = releases.history().losses_of(digest);
  if (!losses) return refuse(losses.error());
  constexpr std::size_t kLossesMax = 500;
  losses->resize(std::min(losses->size(), kLossesMax));
  std::string answer, scratch;
  ReleaseAnswer out(answer);
  write_release(out, releases, **found, 1);
  out.key("losses").array(losses->size());
  for (const std::string& loss : *losses) out.str(wire::clean_text(loss, scratch));
  if (request.dry_run) return parts.asks.answer(to, {Errc::ok, {}, answer});
  parts.release_keeper.retire(request.type, digest, [&parts, to, answer](const Status& outcome) {
    parts.asks.answer(to, outcome ? ReplyView{Errc::ok, {}, answer} : ReplyView::of(outcome));
  });
}

}  // namespace

bool is_release_method(std::string_view method) {
  return method == "releases" || method == "describe" || method == "check_release" ||
         method == "retire_release" || method == "reread_releases";
}

void answer_release_method(DataParts& parts, std::string_view method, std::string_view payload,
                           const ReplyAddress& to) {
  const Result<ReleaseRequest> request = read_release_request(payload);
  if (!request) return parts.asks.answer(to, ReplyView::of(request.error()));
  if (method == "retire_release") return retire_release(parts, *request, to);
  if (method == "describe" && describes_elsewhere(parts, *request, payload, to)) return;
  if (method == "reread_releases" && parts.catalog.releases().contains(request->type))
    parts.catalog.change_releases(request->type).doubt();
  Result<std::string> answer = std::string("\xc0");
  if (method == "releases") answer = list_releases(parts, request->type);
  if (method == "describe") answer = describe_release(parts, *request);
  if (method == "check_release") answer = check_candidate(parts, *request);
  parts.asks.answer(to, answer ? ReplyView{Errc::ok, {}, *answer} : ReplyView::of(answer.error()));
}

}  // namespace shardbus::runtime
