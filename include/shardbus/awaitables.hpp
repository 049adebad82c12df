// What `Context::sleep`, `blocking` and `callback` return, and the `Completion` of a callback.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "shardbus/task.hpp"

namespace shardbus {

namespace detail {

// Shared by the copies of a Completion. Holds no part of the coroutine, which may be gone.
template <class T>
class CompletionState {
 public:
  CompletionState(TaskHost& host, std::coroutine_handle<> task,
                  std::shared_ptr<TaskOutcome<T>> outcome)
      : host_(host.weak()), task_(task), outcome_(std::move(outcome)) {}
  CompletionState(const CompletionState&) = delete;
  CompletionState& operator=(const CompletionState&) = delete;
  ~CompletionState() {
    if (settled_) return;
    const Status dropped(Errc::no_reply, "a Completion was destroyed without being called");
    settle({std::nullopt, std::make_exception_ptr(ResultError(dropped))});
  }

  void settle(TaskOutcome<T> outcome) {
    if (settled_.exchange(true)) return;
    *outcome_ = std::move(outcome);
    if (const auto host = host_.lock()) host->wake(task_);
  }

 private:
  std::weak_ptr<TaskHost> host_;
  std::coroutine_handle<> task_;
  std::shared_ptr<TaskOutcome<T>> outcome_;
  std::atomic<bool> settled_{false};
};

}  // namespace detail

// Ends a `co_await context.callback<T>(...)`. Copyable; the first call counts. If the last copy is
// destroyed uncalled, the `co_await` throws ResultError(no_reply).
//
// Threads: any. The handler never continues inside the call. May outlive the entity and the node.
template <class T = void>
class Completion {
 public:
  explicit Completion(std::shared_ptr<detail::CompletionState<T>> state)
      : state_(std::move(state)) {}

  void operator()(typename detail::TaskOutcome<T>::Stored value = {}) const {
    state_->settle({std::move(value), nullptr});
  }
  // Makes the `co_await` throw.
  void fail(std::exception_ptr error) const { state_->settle({std::nullopt, std::move(error)}); }

 private:
  std::shared_ptr<detail::CompletionState<T>> state_;
};

namespace detail {

class [[nodiscard]] SleepAwaiter : public TaskAwaitable {
 public:
  explicit SleepAwaiter(std::chrono::nanoseconds delay) : delay_(delay) {}
  bool suspend(TaskHost& host, std::coroutine_handle<> task) {
    host.wake_after(delay_, task);
    return true;
  }
  void result() {}

 private:
  std::chrono::nanoseconds delay_;
};

template <class Work>
class [[nodiscard]] BlockingAwaiter : public TaskAwaitable {
 public:
  using Value = std::decay_t<std::invoke_result_t<Work&>>;

  explicit BlockingAwaiter(Work work) : work_(std::move(work)) {}
  bool suspend(TaskHost& host, std::coroutine_handle<> task) {
    host.run_blocking([this] { run(); }, task);
    return true;
  }
  Value result() { return outcome_.take(); }

 private:
  void run() {
    try {
      if constexpr (std::is_void_v<Value>) {
        work_();
      } else {
        outcome_.value.emplace(work_());
      }
    } catch (...) {
      outcome_.error = std::current_exception();
    }
  }

  Work work_;
  TaskOutcome<Value> outcome_;
};

template <class T, class Start>
class [[nodiscard]] CallbackAwaiter : public TaskAwaitable {
 public:
  explicit CallbackAwaiter(Start start) : start_(std::move(start)) {}
  bool suspend(TaskHost& host, std::coroutine_handle<> task) {
    const Completion<T> done(std::make_shared<CompletionState<T>>(host, task, outcome_));
    try {
      start_(Completion<T>(done));
    } catch (...) {  // leaving by exception would resume the task twice
      done.fail(std::current_exception());
    }
    return true;
  }
  T result() { return outcome_->take(); }

 private:
  Start start_;
  std::shared_ptr<TaskOutcome<T>> outcome_ = std::make_shared<TaskOutcome<T>>();
};

}  // namespace detail

}  // namespace shardbus
