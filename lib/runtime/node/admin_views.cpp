#include "runtime/node/admin_views.hpp"

#include <future>
#include <random>

#include "runtime/node/admin.hpp"
#include "runtime/views/query_runner.hpp"
#include "shardbus/store.hpp"
#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kWaitingQueriesMax = 256;  // of at most 64 KiB each
constexpr milliseconds kLongestQueryWait{10'000};
// How long a page may read: alone, and while other queries wait.
constexpr milliseconds kPageTime{1000}, kSharedPageTime{50};

Status too_many_queries() {
  return {Errc::overloaded, "too many queries wait for the store; try again later"};
}

// Null unless this node hosts the type.
const Behaviour* hosted_behaviour(DataPlane& plane, const std::string& type) {
  const TypeInfo* const info = plane.parts().catalog.find(type);
  if (info == nullptr || !info->hosted()) return nullptr;
  return &plane.parts().entities.table.kind(*info).behaviour;
}

Status check_queried_type(DataPlane& plane, const QueryRequest& request) {
  const Catalog& catalog = plane.parts().catalog;
  const Behaviour* const here = hosted_behaviour(plane, request.type);
  if (here != nullptr
          ? here->persistence == Persistence::none
          : catalog.known(request.type) != nullptr && !catalog.is_durable(request.type)) {
    return {Errc::invalid_argument,
            "type " + request.type + " is not durable, so it has no view and no stored ids"};
  }
  if (request.views && here != nullptr && !here->view && !catalog.hosted_elsewhere(request.type))
    return no_view_error(request.type);
  return {};
}

// A host of the type, if this node lacks the type's store.
const NodeInfo* node_with_store(DataPlane& plane, const std::string& type) {
  const HostedType* const known = plane.parts().catalog.known(type);
  if (known == nullptr || hosted_behaviour(plane, type) != nullptr) return nullptr;
  if (const auto& store = plane.config().store.custom) {
    const store::Description own = store->describe();
    if (known->placement.store == own.kind + " " + own.identity) return nullptr;
  }
  const Type* const routes = plane.parts().shards.find_type(type);
  for (std::size_t i = 0; routes != nullptr && i < routes->shards.size(); ++i) {
    const NodeKey owner = routes->shards[i].route.owner();
    const NodeInfo* const info = plane.links().info(owner);
    if (info != nullptr && owner != plane.config().self.key) return info;
  }
  return nullptr;
}

const release::History& releases_of(DataPlane& plane, const std::string& type) {
  static const release::History kNone;
  const auto& all = plane.parts().catalog.releases();
  const auto found = all.find(type);
  return found == all.end() ? kNone : found->second.history();
}

// Another node that has the sorted result of the query, if it can still be asked.
const NodeInfo* node_with_result(DataPlane& plane, const QueryRequest& request) {
  const Result<QueryCursor> cursor = QueryCursor::of(request);
  if (!cursor || !cursor->progress) return nullptr;
  const NodeKey node{cursor->progress->node};
  return node != plane.config().self.key && plane.links().is_ready(node) ? plane.links().info(node)
                                                                         : nullptr;
}

// An empty result must not hide a wrong name, or a type without a view.
void answer_empty_type(DataPlane& plane, const ReplyAddress& to, const std::string& type,
                       bool views, const std::string& reply) {
  const Behaviour* const here = hosted_behaviour(plane, type);
  if (here == nullptr && plane.parts().catalog.known(type) == nullptr) {
    return answer_result(
        plane, to,
        Status(Errc::no_such_type, "nobody hosts " + type + ", and it has no stored " +
                                       (views ? "views" : "entities")));
  }
  if (!views || (here != nullptr && here->view)) return answer_result(plane, to, reply);
  // Only a host knows. It refuses `$view` if there is none, and creates no entity for it.
  plane.ask(
      {type, "", kViewMethod, pack_nothing()}, 2 * kPageTime,
      [&plane, to, reply](const ReplyView& probe) {
        plane.answer(to, probe.cause() == kCauseNoView ? probe : ReplyView{Errc::ok, {}, reply});
      });
}

template <class Page, class Start>
Page wait_for_store(const std::atomic<bool>& stopping, Start start) {
  std::promise<Result<Page>> promise;
  auto page = promise.get_future();
  start([kept = std::move(promise)](Result<Page> result) mutable {
    kept.set_value(std::move(result));
  });
  while (!stopping) {
    if (page.wait_for(kSharedPageTime) == std::future_status::ready) return page.get().value();
  }
  throw ResultError({Errc::stopped, "the node stops"});
}

}  // namespace

void AdminViews::answer(AdminCall call) {
  link_.run([this, call = std::move(call)](DataPlane& plane) {
    if (const Status admitted = admit(call, plane); !admitted)
      answer_result(plane, {call.asker.value, call.slot}, admitted);
  });
}

Status AdminViews::admit(const AdminCall& call, DataPlane& plane) {
  const bool views = call.method == "query";
  auto request = QueryRequest::parse(call.payload, views);
  if (!request) return request.error();
  if (Status fit = check_queried_type(plane, *request); !fit) return fit;
  const NodeKey self = plane.config().self.key;
  const NodeInfo* other = node_with_store(plane, request->type);
  if (other == nullptr) {
    request =
        QueryRequest::parse(call.payload, views, DeclaredView(releases_of(plane, request->type)));
    if (!request) return request.error();
    if (call.asker == self) other = node_with_result(plane, *request);
  }
  if (other != nullptr && call.asker == self) {
    plane.ask({"$node", other->name, call.method, call.payload}, kLongestQueryWait,
              [&plane, to = ReplyAddress{self.value, call.slot}](const ReplyView& reply) {
                plane.answer(to, reply);
              });
    return {};
  }
  Store* const store = plane.config().store.custom.get();
  if (store == nullptr || other != nullptr) {
    return {Errc::config_mismatch, "this node has no store for " + request->type +
                                       "; start it with --store, or ask another node"};
  }
  const std::lock_guard lock(mutex_);
  if (stopping_) return {Errc::stopped, "the node stops"};
  if (waiting_.size() == kWaitingQueriesMax) return too_many_queries();
  try {
    if (!thread_.joinable()) thread_ = transport::start_thread("sb-query", [this] { work(); });
  } catch (const std::system_error& error) {
    return {Errc::overloaded, std::string("no thread can start for queries: ") + error.what()};
  }
  waiting_.push_back(
      {call, store, self, transport::now(), request->declared,
       ViewIndexes(plane.config().cluster, request->type, releases_of(plane, request->type))});
  changed_.notify_one();
  return {};
}

void AdminViews::stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  std::thread thread = std::move(thread_);
  lock.unlock();
  changed_.notify_one();
  if (thread.joinable()) thread.join();
}

void AdminViews::work() {
  QueryRunner runner(std::uint64_t{std::random_device()()} << 20U);
  while (!stopping_) {
    runner.expire(transport::now());
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, kLongestQueryWait, [this] { return stopping_ || !waiting_.empty(); });
    if (waiting_.empty()) continue;
    const Job job = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    run(runner, job);
  }
}

void AdminViews::run(QueryRunner& runner, const Job& job) {
  const Time began = transport::now();
  const QueryRunner::Source source{
      [&](const store::Scan& range) {
        return wait_for_store<store::ScanPage>(
            stopping_, [&](auto done) { job.store->scan(range, std::move(done)); });
      },
      [&] {
        const std::lock_guard lock(mutex_);
        return transport::now() - began >= (waiting_.empty() ? kPageTime : kSharedPageTime);
      },
      job.node.value,
      [&](const IndexRead& read) {
        auto* const store = dynamic_cast<IndexStore*>(job.store);
        if (store == nullptr) return IndexEntries{IndexEntries::State::unsupported};
        return wait_for_store<IndexEntries>(
            stopping_, [&](auto done) { store->read_index(read, std::move(done)); });
      }};
  const bool views = job.call.method == "query";
  QueryRequest request = QueryRequest::parse(job.call.payload, views, job.declared).value();
  request.indexes = job.indexes;
  Result<QueryRunner::Page> page = too_many_queries();
  if (began - job.arrived < kLongestQueryWait) page = runner.run(began, request, source);
  link_.post([&link = link_, node = job.node,
              to = ReplyAddress{job.call.asker.value, job.call.slot}, type = request.type, views,
              page = std::move(page)] {
    DataPlane& plane = link.plane();
    if (plane.config().self.key != node) return;  // the ask ended when the node rejoined
    if (!page) return answer_result(plane, to, page.error());
    if (page->nothing_stored) return answer_empty_type(plane, to, type, views, page->reply);
    plane.answer(to, {Errc::ok, {}, page->reply});
  });
}

}  // namespace shardbus::runtime
