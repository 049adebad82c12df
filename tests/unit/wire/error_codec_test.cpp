#include "wire/error_codec.hpp"

#include <gtest/gtest.h>

#include "wire/error_texts_0_3.hpp"

namespace shardbus::wire::error_codec_test {
namespace {

Status over_the_wire(const Status& error) {
  std::string bytes;
  encode(bytes, Reply{{},
                      static_cast<std::uint16_t>(error.code()),
                      error.text(),
                      ReplyView::of(error).payload});
  return decode_error(own_envelope(bytes));
}

TEST(Causes, LeaveTheDetailsAsTheyWere) {
  const Status advised = over_the_wire(Status(Errc::overloaded, "", "\x05").with_cause("later"));
  EXPECT_EQ(advised.cause(), "later");
  EXPECT_EQ(advised.details(), "\x05");
  EXPECT_EQ(over_the_wire(worker_died_error()).details(), "");
  const std::string lookalike = detail::ErrorFields{kCauseWorkerDied}.packed();
  const Status rejection = over_the_wire({Errc::rejected, "no", lookalike});
  EXPECT_EQ(rejection.cause(), "");
  EXPECT_EQ(rejection.details(), lookalike);
}

TEST(Causes, NameTheSessionOfALostWorker) {
  for (const WorkerTag lost : {WorkerTag{}, WorkerTag{1}, WorkerTag{kMaxWireInteger}})
    EXPECT_EQ(lost_session(ReplyView::of(over_the_wire(worker_died_error(lost)))), lost);
}

TEST(Causes, AreNotReadFromTheTextOfThisRelease) {
  for (const Status& error : {worker_died_error(), redelivery_error(milliseconds(5), "")}) {
    EXPECT_EQ(v0_3::meaning_of(error.code(), error.text()).cause, error.cause());
    EXPECT_EQ(over_the_wire(error.with_cause({})).cause(), "");
  }
}

TEST(Causes, CarryOnlyAValidDelayOfARedelivery) {
  for (const milliseconds delay : {milliseconds(0), milliseconds(250), kLongestDelay})
    EXPECT_EQ(redelivery_delay(ReplyView::of(over_the_wire(redelivery_error(delay, "")))), delay);
  for (const char* text : {"", "redeliver in ", "redeliver in -1", "redeliver in 99999999999999"})
    EXPECT_FALSE(v0_3::meaning_of(Errc::overloaded, text).delay) << text;
}

}  // namespace
}  // namespace shardbus::wire::error_codec_test
