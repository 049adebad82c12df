#include "api/hotkeys/copy_calls.hpp"

#include <algorithm>
#include <utility>

#include "api/hotkeys/relay.hpp"
#include "api/tell_patience.hpp"
#include "transport/now.hpp"

namespace shardbus::detail {
namespace {

bool fails_over(Failover failover, Errc error) {
  const ErrorInfo& info = error_info(error);
  if (failover == Failover::never || info.retry == Retry::no) return false;
  return failover == Failover::if_retryable || !info.may_have_happened;
}

struct OneCopyCall {
  CopiesPtr copies;
  OneCopy choice;
  KeptMessage message;
  Time deadline;
  ReplyCallback done;
  std::size_t tried = 0;
  Status failure{};  // of the last copy that failed
};

void ask_next_copy(const std::shared_ptr<OneCopyCall>& call, milliseconds left);

void on_copy_reply(const std::shared_ptr<OneCopyCall>& call, const ReplyView& reply) {
  const bool empty = reply.ok() && call->choice.options.skip_empty &&
                     (reply.payload.empty() || reply.payload == pack_nothing());
  if (!empty && (reply.ok() || !fails_over(call->choice.failover, reply.error)))
    return call->done(reply);
  if (!empty) call->failure = reply.status();
  if (call->tried < call->copies->ids.size()) {
    const milliseconds left = time_until(call->deadline);
    if (left.count() > 0) return ask_next_copy(call, left);
    if (call->failure.ok()) call->failure = Status(Errc::timeout);
  }
  // A copy that failed may be the one that has the state, so nil would be a guess.
  call->done(call->failure.ok() ? reply : ReplyView::of(call->failure));
}

void ask_next_copy(const std::shared_ptr<OneCopyCall>& call, milliseconds left) {
  const std::vector<std::string>& ids = call->copies->ids;
  const std::string& id = ids[(call->choice.first + call->tried++) % ids.size()];
  const milliseconds limit = call->choice.options.attempt_timeout;
  if (limit.count() > 0 && call->tried < ids.size()) left = std::min(left, limit);
  call->copies->via->ask(call->message.to(id), left,
                         [call](const ReplyView& reply) { on_copy_reply(call, reply); });
}

// One error for all copies. That of a write has may_have_happened unless no copy took it.
Status combined_failure(const std::vector<Status>& outcomes, bool write) {
  std::string numbers;
  const Status* worst = nullptr;
  std::size_t failed = 0;
  for (std::size_t copy = 0; copy < outcomes.size(); ++copy) {
    if (outcomes[copy].ok()) continue;
    numbers.append(failed++ == 0 ? "" : ", ").append(std::to_string(copy));
    if (worst == nullptr || (!error_info(worst->code()).may_have_happened &&
                             error_info(outcomes[copy].code()).may_have_happened))
      worst = &outcomes[copy];
  }
  if (worst == nullptr) return {};
  if (worst->code() == Errc::rejected && (!write || failed == outcomes.size())) return *worst;
  std::string text = std::to_string(failed) + " of " + std::to_string(outcomes.size()) +
                     " copies failed (" + numbers + "): " + worst->message();
  if (!write || failed == outcomes.size()) return {worst->code(), std::move(text)};
  return {error_info(worst->code()).may_have_happened ? worst->code() : Errc::unknown_outcome,
          text +
              "; the others took the message, so repeat it under its operation id, or without one "
              "write the whole value again"};
}

// Each reply writes only its own slot, and the last one to arrive reads them all.
struct AllCopiesCall {
  std::shared_ptr<const MergeReplies> merge;
  ReplyCallback done;
  std::vector<Status> outcomes;
  std::vector<std::string> replies;
  std::atomic<std::size_t> open{0};

  Result<std::string> result() {
    if (Status failure = combined_failure(outcomes, merge == nullptr); !failure) return failure;
    if (merge == nullptr) return std::move(replies.front());
    try {
      const OwnPackBuffer buffer;
      return (*merge)(replies);
    } catch (const std::exception& error) {
      return Status(Errc::handler_failed, std::string("the merge function threw: ") + error.what());
    } catch (...) {
      return Status(Errc::handler_failed, "the merge function threw");
    }
  }

  void take(std::size_t copy, const ReplyView& reply) {
    outcomes[copy] = reply.status();
    if (merge != nullptr || copy == 0) replies[copy] = reply.payload;
    if (--open > 0) return;
    const Result<std::string> all = result();
    done(all ? ReplyView{Errc::ok, {}, *all} : ReplyView::of(all.error()));
  }
};

}  // namespace

Status tell_one_copy(const Copies& copies, const OneCopy& choice, Outgoing message) {
  Status told;
  for (std::size_t tried = 0; tried < copies.ids.size(); ++tried) {
    message.id = copies.ids[(choice.first + tried) % copies.ids.size()];
    told = copies.via->tell(message);
    if (told || !fails_over(choice.failover, told.code())) break;
  }
  return told;
}

void ask_one_copy(CopiesPtr copies, const OneCopy& choice, const Outgoing& message,
                  milliseconds timeout, ReplyCallback done) {
  ask_next_copy(
      std::make_shared<OneCopyCall>(OneCopyCall{std::move(copies), choice, KeptMessage(message),
                                                transport::now() + timeout, std::move(done)}),
      timeout);
}

Status tell_all_copies(const Copies& copies, Outgoing message) {
  const Time until = transport::now() + TellPatience::left();
  std::vector<Status> outcomes;
  for (const std::string& id : copies.ids) {
    message.id = id;
    // Once one copy has it, `tell_wait` cannot repeat the whole, so the waiting is done here.
    const milliseconds left = time_until(until);
    const bool waits = !outcomes.empty() && left.count() > 0;
    outcomes.push_back(waits ? tell_wait(*copies.via, message, left) : copies.via->tell(message));
    // Nothing has happened yet, so the caller can simply tell it again.
    if (!outcomes.front()) return outcomes.front();
  }
  return combined_failure(outcomes, true);
}

void ask_all_copies(const CopiesPtr& copies, std::shared_ptr<const MergeReplies> merge,
                    const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  const std::size_t count = copies->ids.size();
  const auto call = std::make_shared<AllCopiesCall>();
  call->merge = std::move(merge);
  call->done = std::move(done);
  call->outcomes.resize(count);
  call->replies.resize(count);
  call->open = count;
  Outgoing one = message;
  for (std::size_t copy = 0; copy < count; ++copy) {
    one.id = copies->ids[copy];
    copies->via->ask(one, timeout, [call, copy](const ReplyView& got) { call->take(copy, got); });
  }
}

}  // namespace shardbus::detail
