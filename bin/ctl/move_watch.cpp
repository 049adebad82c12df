#include "ctl/move_watch.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "ctl/coordinator.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

constexpr std::size_t kShownMax = 8;
constexpr milliseconds kPollTimeout{1000};
constexpr milliseconds kFirstPollWait{25};  // a paused node must not delay the command

std::string first_few(const std::vector<std::string>& texts) {
  std::string all;
  for (std::size_t i = 0; i < std::min(texts.size(), kShownMax); ++i)
    all.append(i == 0 ? "" : " | ").append(texts[i]);
  if (texts.size() > kShownMax)
    all += " | and " + std::to_string(texts.size() - kShownMax) + " more";
  return all;
}

}  // namespace

MoveWatch::MoveWatch(Session& session, std::string node)
    : session_(session), node_(std::move(node)) {
  first_ = std::async(std::launch::async, [this] { read(); });
  first_.wait_for(kFirstPollWait);
}

void MoveWatch::poll() {
  if (first_.valid()) first_.get();
  read();
}

void MoveWatch::read() {
  const auto payload = json_to_msgpack(Json{{"after", serial_}}.dump());
  const auto faults = session_.try_ask({kNodeType, node_, "move_faults", *payload},
                                       std::min(kPollTimeout, session_.globals().timeout));
  if (!faults) return;
  const bool history = !std::exchange(answered_, true);
  for (const Json& fault : *faults) {
    serial_ = fault.at("serial").get<std::uint64_t>();
    if (history) continue;
    const std::string shard = cell(fault.at("type")) + ":" + cell(fault.at("shard"));
    if (fault.at("refused") == true) {
      refused_[shard] = fault.at("text").get<std::string>();
    } else {
      lost_.emplace(shard, fault.at("text").get<std::string>());
    }
  }
}

std::string MoveWatch::refusals(const std::vector<std::string>& shards) const {
  std::vector<std::string> texts;
  for (const std::string& shard : shards) {
    const auto found = refused_.find(shard);
    if (found != refused_.end())
      texts.push_back(shard + " stays on " + node_ + ": " + found->second);
  }
  return first_few(texts);
}

std::string MoveWatch::losses(const std::string& shard) const {
  std::vector<std::string> texts;
  for (const auto& [name, text] : lost_) {
    if (shard.empty() || name == shard) texts.push_back(text);
  }
  return first_few(texts);
}

bool wait_while_moving(Session& session, const std::string& node, milliseconds patience,
                       const std::function<bool()>& done,
                       const std::function<std::string()>& progress) {
  const auto advances = [&](const Json& move) {
    const Json since = move.value("progress_ms", Json());
    return move.at("from") == node && since.is_number() &&
           since.get<std::int64_t>() < patience.count();
  };
  while (!wait_until(patience, done, progress)) {
    const Json moves = ask_coordinator(session, "moves", nullptr);
    if (std::ranges::none_of(moves.at("open"), advances)) return done();
  }
  return true;
}

}  // namespace shardbusctl
