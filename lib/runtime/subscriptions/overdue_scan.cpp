#include "runtime/subscriptions/overdue_scan.hpp"

namespace shardbus::subscription {

Time OverdueScan::next_deadline() const {
  if (open_ > 0) return kNever;
  return query_ ? parts_.context.now : parts_.context.real_deadline(next_);
}

void OverdueScan::step() {
  constexpr std::size_t kPage = 500;
  if (next_deadline() > parts_.context.now) return;
  if (!query_) {
    next_ = parts_.context.app_now() + kPeriod;
    query_ = Mark::query(subscription_.source, subscription_.number);
    query_->to_due = query_->from_due + parts_.now_ms() - Mark::kSparedFor.count() - 1;
    query_->limit = static_cast<std::uint32_t>(std::min(kPage, parts_.window()));
    query_->with_revisions = false;
  }
  ++open_;
  auto read = [alive = weak_from_this()](const Result<std::vector<BacklogRow>>& rows) {
    if (const auto self = alive.lock()) self->on_page(rows);
  };
  dynamic_cast<BacklogReader&>(parts_.link.store())
      .read_backlog(query_.value(), parts_.link.completions()->into_pass(std::move(read)));
}

// Whatever fails is found again by the next scan.
void OverdueScan::on_page(const Result<std::vector<BacklogRow>>& rows) {
  --open_;
  if (!rows || !query_.value().continue_after(*rows)) query_.reset();
  if (!rows) return;
  for (const BacklogRow& row : *rows) {
    const std::optional<Mark> mark = Mark::decode(row.due_ms, row.payload);
    if (mark && mark->trim_to > mark->intact) trim(row.id);
  }
}

void OverdueScan::trim(const std::string& id) {
  ++open_;
  auto answered = [alive = weak_from_this(), id](const ReplyView& reply) {
    const auto self = alive.lock();
    if (self == nullptr) return;
    --self->open_;
    if (reply.ok() && !reply.payload.empty()) self->trim(id);
  };
  const Delivery command{Delivery::Kind::trim, subscription_.receiver};
  parts_.ask({subscription_.source, id, kControlMethod, {}, command.headers()}, kDefaultAskTimeout,
             std::move(answered));
}

}  // namespace shardbus::subscription
