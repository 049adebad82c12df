#include "ctl/dead_letters/bulk.hpp"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <deque>
#include <nlohmann/json.hpp>
#include <set>

#include "ctl/dead_letters/redelivery.hpp"
#include "ctl/id_text.hpp"

namespace shardbusctl {
namespace {

// The first SIGINT or SIGTERM sets the flag, and a repeat ends the program.
const std::atomic<bool>& catch_first_interrupt() {
  static std::atomic<bool> caught = false;
  for (const int number : {SIGINT, SIGTERM}) {
    std::signal(number, [](int received) {
      caught = true;
      std::signal(received, SIG_DFL);
    });
  }
  return caught;
}

// Letters start in order, and each only when those before it to the same entity have succeeded.
// A letter is removed only after its success, so the store alone says where a new run continues.
class BulkRun {
 public:
  BulkRun(Session& session, const BulkOptions& options)
      : session_(session), reader_(session.globals(), {}), options_(options) {}

  void run(const LetterFilter& filter) {
    LetterSelection letters = select(filter);
    try {
      if (!options_.dry_run) process(letters);
    } catch (Failure& failure) {
      print_totals();
      failure.hint = "run the command again to continue";
      throw;
    }
    print_totals();
    if (failed_.empty()) return;
    fail(Exit::failed,
         "some letters failed again; fix the cause or drop them with --remove NUMBER, and repeat "
         "the command");
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::size_t kRemovalMax = 256, kFailuresShownMax = 100, kUnansweredMax = 64;
  static constexpr std::chrono::seconds kReportEvery{1};

  LetterSelection select(const LetterFilter& filter) {
    std::uint64_t uncertain = 0;
    const auto count = [&](const StoredLetter& letter) {
      ++matched_;
      if (letter.error == shardbus::error_info(shardbus::Errc::timeout).name) ++uncertain;
      if (is_report_due()) report("searching: " + std::to_string(matched_) + " found so far");
    };
    LetterSelection letters(reader_, filter,
                            options_.redeliver ? Payloads::wanted : Payloads::unwanted, count);
    if (uncertain > 0 && options_.redeliver) {
      report("warning: " + std::to_string(uncertain) +
             " with the error timeout may have been applied, which a receiver remembers only for "
             "operation_retention");
    }
    return letters;
  }

  void process(LetterSelection& letters) {
    const std::atomic<bool>& interrupted = catch_first_interrupt();
    if (matched_ > 0) report(totals());
    std::optional<StoredLetter> next = letters.take();
    while (next && !interrupted && unanswered_ < kUnansweredMax) {
      if (must_wait(*next)) {
        finish_oldest();
      } else {
        start(std::move(*next));
        next = letters.take();
      }
      checkpoint();
    }
    while (!open_.empty()) {
      finish_oldest();
      checkpoint();
    }
    remove_finished();
    if (!next) return;
    fail(Exit::failed, interrupted
                           ? "interrupted"
                           : "the receivers do not answer; check `status`, or raise --timeout");
  }

  [[nodiscard]] bool must_wait(const StoredLetter& letter) const {
    return open_.size() >= options_.parallel ||
           std::ranges::any_of(open_, [&](const LetterRedelivery& one) {
             return one.letter().id == letter.id && one.letter().type == letter.type;
           });
  }

  void start(StoredLetter letter) {
    if (!options_.redeliver) {
      finished_.push_back(letter.number);
    } else if (failed_.contains({letter.type, letter.id})) {
      ++skipped_;
    } else {
      open_.emplace_back(session_, std::move(letter));
    }
  }

  void finish_oldest() {
    const shardbus::Status outcome = open_.front().finish();
    if (outcome) {
      ++redelivered_;
      finished_.push_back(open_.front().letter().number);
    } else {
      note_failure(open_.front().letter(), outcome);
    }
    const bool answered =
        outcome || shardbus::error_info(outcome.code()).retry != shardbus::Retry::same_call;
    unanswered_ = answered ? 0 : unanswered_ + 1;
    open_.pop_front();
  }

  void note_failure(const StoredLetter& letter, const shardbus::Status& error) {
    failed_.emplace(letter.type, letter.id);
    if (failures_.size() == kFailuresShownMax) return;
    failures_.push_back({{"number", letter.number},
                         {"type", letter.type},
                         {"id", id_json(letter.id)},
                         {"method", letter.method},
                         {"error", error.name()},
                         {"text", id_json(error.text())}});
    report(printable("letter " + std::to_string(letter.number) + " to " + letter.type + " " +
                     shell_word(letter.id) + ": " + error.message()));
  }

  void checkpoint() {
    const bool due = is_report_due();
    if (due || finished_.size() >= kRemovalMax) remove_finished();
    if (due) report(totals());
  }

  void remove_finished() {
    if (finished_.empty()) return;
    removed_ +=
        reader_.query("store_remove_dead_letters", {{"numbers", finished_}}).get<std::uint64_t>();
    finished_.clear();
  }

  bool is_report_due() {
    if (Clock::now() < report_at_) return false;
    report_at_ = Clock::now() + kReportEvery;
    return true;
  }

  void report(const std::string& line) const {
    if (shows_progress(session_.globals())) print_progress(line);
  }

  [[nodiscard]] std::string totals() const {
    const std::string all = std::to_string(matched_);
    if (options_.dry_run) return (options_.redeliver ? "would redeliver " : "would remove ") + all;
    if (!options_.redeliver) return "removed " + std::to_string(removed_) + " of " + all;
    return "redelivered " + std::to_string(redelivered_) + " of " + all + ", " +
           std::to_string(failed_.size()) + " failed, " + std::to_string(skipped_) + " skipped";
  }

  void print_totals() const {
    const Json result = {{"matched", matched_}, {"redelivered", redelivered_},
                         {"removed", removed_}, {"failed", failed_.size()},
                         {"skipped", skipped_}, {"failures", failures_}};
    print(session_.globals(), result, [this](const Json&) { return totals() + "\n"; });
  }

  Session& session_;
  StoreReader reader_;
  BulkOptions options_;
  std::deque<LetterRedelivery> open_;
  std::vector<std::uint64_t> finished_;                   // and not removed yet
  std::set<std::pair<std::string, std::string>> failed_;  // the type and id of each such receiver
  Json failures_ = Json::array();
  std::uint64_t matched_ = 0, redelivered_ = 0, removed_ = 0, skipped_ = 0;
  std::size_t unanswered_ = 0;  // in a row; in an outage, each further letter would cost a timeout
  Clock::time_point report_at_ = Clock::now() + kReportEvery;
};

}  // namespace

void process_letters(Session& session, const LetterFilter& filter, const BulkOptions& options) {
  BulkRun(session, options).run(filter);
}

}  // namespace shardbusctl
