// `Task<T>`: the return type of handlers that wait without blocking a thread.
#pragma once

#include <chrono>
#include <coroutine>
#include <exception>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "shardbus/message.hpp"

namespace shardbus {

template <class T = void>
class Task;

namespace detail {

// The runtime's side of one waiting handler. It never resumes a coroutine inside these calls.
class SHARDBUS_EXPORT TaskHost {
 public:
  virtual ~TaskHost() = default;

  // From any thread. Has no effect once the handler was abandoned.
  virtual void wake(std::coroutine_handle<> task) = 0;
  virtual void wake_after(std::chrono::nanoseconds delay, std::coroutine_handle<> task) = 0;
  // Keeps the handler's frames and its entity alive until `work` has returned.
  virtual void run_blocking(UniqueFunction<void()> work, std::coroutine_handle<> task) = 0;
  // Adds the handler's deadline and call chain.
  virtual void ask(Messenger& via, const Outgoing& message, milliseconds timeout,
                   ReplyCallback done) = 0;
  [[nodiscard]] virtual std::weak_ptr<TaskHost> weak() = 0;
};

// Marks what a Task may await. Anything else could resume the handler on a foreign thread.
struct TaskAwaitable {};

// Within a co_await expression, GCC before 13 destroys the members of a temporary aggregate or
// lambda twice (GCC bugs 99576 and 100611). `T` is as deduced for a forwarding reference.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
template <class T>
inline constexpr bool kMiscompiled = !std::is_trivially_destructible_v<T>;
#else
template <class T>
inline constexpr bool kMiscompiled = false;
#endif

// An awaiter that was made from such a temporary.
template <class Awaiter>
struct FromTemporary : Awaiter {
  using Awaiter::Awaiter;
  using Unsafe = void;
};
template <class Awaiter, class Argument>
using AwaiterFor = std::conditional_t<kMiscompiled<Argument>, FromTemporary<Awaiter>, Awaiter>;

// A value or an exception.
template <class T>
struct TaskOutcome {
  using Stored = std::conditional_t<std::is_void_v<T>, std::monostate, T>;

  T take() {
    if (error) std::rethrow_exception(error);
    if constexpr (!std::is_void_v<T>) return std::move(value.value());
  }

  std::optional<Stored> value;
  std::exception_ptr error;
};

// GCC copies an awaiter that await_transform returns by reference, so it gets this instead.
template <class A>
struct AwaiterRef {
  [[nodiscard]] bool await_ready() const noexcept { return false; }
  bool await_suspend(std::coroutine_handle<> task) { return awaited->suspend(*host, task); }
  decltype(auto) await_resume() { return awaited->result(); }

  A* awaited;
  TaskHost* host;
};

// Memory from a bounded per-thread cache. Any thread may give a block back, with the same size.
SHARDBUS_EXPORT void* take_block(std::size_t bytes);
SHARDBUS_EXPORT void give_block(void* block, std::size_t bytes) noexcept;

struct PromiseBase {
  static void* operator new(std::size_t bytes) { return take_block(bytes); }
  static void operator delete(void* frame, std::size_t bytes) { give_block(frame, bytes); }

  struct ResumeParent : std::suspend_always {
    template <class Promise>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> self) noexcept {
      return self.promise().parent;
    }
  };

  std::suspend_always initial_suspend() noexcept { return {}; }
  ResumeParent final_suspend() noexcept { return {}; }
  template <class A>
  AwaiterRef<std::remove_reference_t<A>> await_transform(A&& awaited) {
    static_assert(std::is_base_of_v<TaskAwaitable, std::remove_cvref_t<A>>,
                  "a shardbus::Task can await ask_async, another Task, and sleep, blocking or "
                  "callback of its Context; wrap anything else with Context::callback");
    static_assert(
        !requires { typename A::Unsafe; },
        "GCC before 13 miscompiles a temporary message or lambda that owns memory inside "
        "a co_await expression; store it in a variable first");
    return {&awaited, host};
  }

  TaskHost* host = nullptr;
  std::coroutine_handle<> parent = std::noop_coroutine();
};

template <class T>
struct TaskReturn : PromiseBase {
  void return_value(T value) { outcome.value.emplace(std::move(value)); }
  TaskOutcome<T> outcome;
};

template <>
struct TaskReturn<void> : PromiseBase {
  void return_void() {}
  TaskOutcome<void> outcome;
};

}  // namespace detail

// A coroutine that starts when it is awaited, once, or when a handler returns it. `co_await` gives
// its value or rethrows its exception.
//
// Ownership: move-only; owns the coroutine. Threads: always continues where handlers of its entity
// run. A handler that is abandoned, as when its node stops, is destroyed without being resumed.
template <class T>
class [[nodiscard]] Task : public detail::TaskAwaitable {
 public:
  // NOLINTNEXTLINE(readability-identifier-naming): the language requires this name
  struct promise_type : detail::TaskReturn<T> {
    promise_type() = default;  // as an aggregate it would be built from the coroutine's arguments
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    void unhandled_exception() { this->outcome.error = std::current_exception(); }
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  Task& operator=(Task&& other) noexcept {
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~Task() {
    if (handle_) handle_.destroy();
  }

  // The rest is for the library.
  void start(detail::TaskHost& host) {
    if (std::exchange(handle_.promise().host, &host) == nullptr) handle_.resume();
  }
  [[nodiscard]] bool done() const { return handle_.done(); }
  // A task that ends at once returns here, so a loop of them does not grow the stack.
  bool suspend(detail::TaskHost& host, std::coroutine_handle<> parent) {
    start(host);
    handle_.promise().parent = parent;
    return !done();
  }
  T result() { return handle_.promise().outcome.take(); }

 private:
  using Handle = std::coroutine_handle<promise_type>;
  explicit Task(Handle handle) : handle_(handle) {}

  Handle handle_;
};

namespace detail {

template <class T>
inline constexpr bool kIsTask = false;
template <class T>
inline constexpr bool kIsTask<Task<T>> = true;

// Starts a task, or waits for its end, without taking its result.
template <class T>
class TaskStep : public TaskAwaitable {
 public:
  TaskStep(Task<T>& task, bool join) : task_(task), join_(join) {}
  bool suspend(TaskHost& host, std::coroutine_handle<> parent) {
    task_.start(host);
    return join_ && task_.suspend(host, parent);
  }
  void result() {}

 private:
  Task<T>& task_;
  bool join_;
};

}  // namespace detail

// Runs tasks concurrently and gives their values in order. Waits for all of them, then rethrows the
// first exception if there was one.
template <class T>
Task<std::conditional_t<std::is_void_v<T>, void, std::vector<T>>> when_all(
    std::vector<Task<T>> tasks) {
  for (Task<T>& task : tasks) co_await detail::TaskStep<T>(task, false);
  for (Task<T>& task : tasks) co_await detail::TaskStep<T>(task, true);
  if constexpr (std::is_void_v<T>) {
    for (Task<T>& task : tasks) task.result();
  } else {
    std::vector<T> values;
    values.reserve(tasks.size());
    for (Task<T>& task : tasks) values.push_back(task.result());
    co_return values;
  }
}

}  // namespace shardbus
