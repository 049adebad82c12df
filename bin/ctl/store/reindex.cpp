// `reindex`.
#include <CLI/CLI.hpp>
#include <deque>
#include <nlohmann/json.hpp>
#include <thread>

#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/views.hpp"

namespace shardbusctl {
namespace {

// Asks each stored entity for `$view`, which is safe to repeat.
class Reindex {
 public:
  Reindex(const Globals& globals, std::string type, std::uint32_t rate)
      : session_(globals), type_(std::move(type)), interval_(1'000'000'000 / rate) {}

  void run(const std::optional<std::string>& after) {
    try {
      StoredIds page{{}, after};
      do {
        page = read_stored_ids(session_, type_, page.next, 1000);
        for (const std::string& id : page.ids) start(id);
      } while (page.next);
      while (!open_.empty()) finish_oldest();
    } catch (Failure& failure) {
      if (reached_) failure.hint = "continue with --after " + shell_word(*reached_);
      throw;
    }
    print(session_.globals(), {{"type", type_}, {"reindexed", done_}, {"failed", failed_}},
          [this](const Json&) { return summary() + "\n"; });
    if (failed_ > 0)
      fail(Exit::failed, "some views were not written; the first is " + first_error_);
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Reply = shardbus::Result<Json>;
  static constexpr std::size_t kOpenMax = 128;
  static constexpr std::chrono::seconds kReportEvery{5};

  std::future<Reply> ask(const std::string& id) {
    return session_.start_ask({type_, id, "$view", kNilPayload});
  }

  void start(const std::string& id) {
    while (!open_.empty() && (open_.size() == kOpenMax ||
                              open_.front().second.wait_until(due_) == std::future_status::ready))
      finish_oldest();
    std::this_thread::sleep_until(due_);
    due_ = std::max(due_, Clock::now() - milliseconds(10)) + interval_;  // no burst after a stall
    open_.emplace_back(id, ask(id));
  }

  static bool concerns_one_entity(const shardbus::Status& error) {
    using enum shardbus::Errc;
    const std::array codes{handler_failed, recovery_failed, too_large, rejected};
    return std::ranges::count(codes, error.code()) > 0 ||
           error.cause() == shardbus::kCauseNoRelease;
  }

  void finish_oldest() {
    const std::string id = open_.front().first;
    Reply reply = open_.front().second.get();
    open_.pop_front();
    for (int tries = 1; tries < 4 && !reply && !concerns_one_entity(reply.error()); ++tries) {
      if (shardbus::error_info(reply.error().code()).retry == shardbus::Retry::no) break;
      std::this_thread::sleep_for(tries * milliseconds(250));
      reply = ask(id).get();
    }
    if (!reply) note_failure(id, reply.error());
    if (reply && reply->is_null()) ++done_;  // otherwise it has been erased since
    reached_ = id;
    if (Clock::now() < report_at_ || !shows_progress(session_.globals())) return;
    report_at_ = Clock::now() + kReportEvery;
    print_progress(summary() + ", up to " + shell_word(id));
  }

  void note_failure(const std::string& id, const shardbus::Status& error) {
    if (error.code() == shardbus::Errc::no_such_method) {
      fail({error.code(), "the host of " + shell_word(id) + " has no view; upgrade all hosts of " +
                              type_ + " first"});
    }
    if (!concerns_one_entity(error)) fail(error);
    const std::string line = shell_word(id) + ": " + printable(error.message());
    if (failed_++ == 0) first_error_ = line;
    if (shows_progress(session_.globals())) print_progress(line);
  }

  [[nodiscard]] std::string summary() const {
    return std::to_string(done_) + " reindexed, " + std::to_string(failed_) + " failed";
  }

  Session session_;
  const std::string type_;
  const std::chrono::nanoseconds interval_;
  Clock::time_point due_ = Clock::now(), report_at_ = due_ + kReportEvery;
  std::deque<std::pair<std::string, std::future<Reply>>> open_;
  std::optional<std::string> reached_;
  std::uint64_t done_ = 0, failed_ = 0;
  std::string first_error_;
};

}  // namespace

void add_reindex(CLI::App& app, const Globals& globals) {
  struct Arguments {
    std::string type, after;
    std::uint32_t rate = 1000;
  };
  auto given = std::make_shared<Arguments>();
  CLI::App& command = add_command(app, "reindex", "Write the views of a type's stored entities.");
  command.add_option("TYPE", given->type, "Entity type.")->required();
  command.add_option("--rate", given->rate, "Entities per second, at most.")
      ->check(CLI::Range(1U, 1'000'000U))
      ->capture_default_str();
  const auto* after = command.add_option("--after", given->after, "Start after this id.");
  command.callback([&globals, given, after] {
    Reindex(globals, given->type, given->rate)
        .run(after->count() > 0 ? std::optional(given->after) : std::nullopt);
  });
}

}  // namespace shardbusctl
