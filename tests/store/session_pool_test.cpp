#include "store/session_pool.hpp"

#include <gtest/gtest.h>
#include <future>
#include <semaphore>

#include "store/memory_database.hpp"

namespace shardbus::store::session_pool_test {
namespace {

using namespace std::chrono_literals;

// Every connection but the first hangs until the pool is closed.
class HangingSource final : public SessionSource {
 public:
  std::shared_ptr<Session> connect() override {
    if (!connected_.exchange(true)) return std::make_shared<MemoryDatabase>([] { return 0; });
    dialling.release();
    interrupted_.wait(false);
    throw std::runtime_error("interrupted");
  }
  void interrupt() override {
    interrupted_ = true;
    interrupted_.notify_all();
  }
  [[nodiscard]] Description describe() const override { return {}; }

  std::counting_semaphore<> dialling{0};

 private:
  std::atomic<bool> connected_{false}, interrupted_{false};
};

class ScriptedCall final : public Call {
 public:
  ScriptedCall(CallKind kind, std::function<void()> script)
      : Call(kind, 0), script_(std::move(script)) {}
  void finish(Status /*status*/) override {}

 private:
  void execute(Session& /*session*/) override { script_(); }

  std::function<void()> script_;
};

TEST(SessionPool, ARenewalTakesAReturnedSessionWhileANewOneHangs) {
  auto source = std::make_unique<HangingSource>();
  std::counting_semaphore<>& dialling = source->dialling;
  SessionPool pool(std::move(source), {.lanes = {}, .timeout = 1h});
  ScriptedCall renewal(CallKind::renew, [] {});
  std::future<Status> renewed;
  ScriptedCall commit(CallKind::commit, [&] {
    renewed = std::async(std::launch::async, [&] { return pool.run(renewal); });
    dialling.acquire();
  });
  EXPECT_TRUE(pool.run(commit).ok());
  EXPECT_EQ(renewed.wait_for(20s), std::future_status::ready);
  pool.close();
  EXPECT_TRUE(renewed.get().ok());
}

}  // namespace
}  // namespace shardbus::store::session_pool_test
