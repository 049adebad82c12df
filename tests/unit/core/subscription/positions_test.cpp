#include "core/subscription/positions.hpp"

#include <gtest/gtest.h>

namespace shardbus::subscription::positions_test {
namespace {

// Stores hold these bytes, so they have to stay readable.
TEST(StoredMark, HasAFailureWithOrWithoutItsOptionalElements) {
  const std::string head = "\x99\x01\xa1r\x02\x03\x04\xc2\xc2";
  const std::string failure = "\x05\xa0\x06\x03\x07\xc2\xa1x";
  Mark mark{"r", 1, 1000, 2, 3, 4, false, false, Failure{5, "", 6, {3}, 7, false, "x"}, 8};
  const auto expect_stored_as = [&mark](const std::string& bytes) {
    EXPECT_EQ(mark.row().payload, bytes);
    EXPECT_EQ(Mark::decode(mark.row().due_ms, bytes), mark);
  };
  expect_stored_as(head + "\x97" + failure + "\x08");
  mark.failure->deaths.sessions = {WorkerTag{1}, WorkerTag{3}, WorkerTag{5}};
  expect_stored_as(head + "\x98" + failure + "\x93\x01\x03\x05\x08");
  mark.failure->generation = 9;
  expect_stored_as(head + "\x99" + failure + "\x93\x01\x03\x05\x09\x08");
  mark.failure->deaths.sessions = {};
  expect_stored_as(head + "\x99" + failure + std::string("\x93\0\0\0\x09\x08", 6));
}

TEST(StoredMark, HasATenthElementOnlyWithAPriorErase) {
  const Mark mark{"r", 1, 1000, 2, 3, 4, false, false, {}, 8, 1};
  const std::string bytes = "\x9a\x01\xa1r\x02\x03\x04\xc2\xc2\xc0\x08\x01";
  EXPECT_EQ(mark.row().payload, bytes);
  EXPECT_EQ(Mark::decode(mark.row().due_ms, bytes), mark);
  EXPECT_EQ(Mark::decode(mark.row().due_ms, bytes.substr(0, bytes.size() - 1)), std::nullopt);
}

TEST(StoredMark, HasTheRevisionsOfStatesOnlyOnceOneIsWritten) {
  Mark mark{"r", 1, 1000, 2, 3, 4};
  const auto expect_stored_with = [&mark](char first, char last) {
    const std::string bytes =
        std::string("\x9c\x01\xa1r\x02\x03\x04\xc2\xc2\xc0\0\0", 12) + first + last;
    EXPECT_EQ(mark.row().payload, bytes);
    EXPECT_EQ(Mark::decode(mark.row().due_ms, bytes), mark);
  };
  EXPECT_TRUE(mark.states.note_state(5));
  expect_stored_with(5, 0);
  EXPECT_TRUE(mark.states.note_other(7));
  expect_stored_with(5, 6);
}

TEST(StoredMark, HasItsLaterPeriodsOfStatesInOneArray) {
  Mark mark{"r", 1, 1000, 2, 3, 4};
  mark.states = StatePeriods({{5, 6}, {8, 9}, {11, 0}});
  const std::string head("\x01\xa1r\x02\x03\x04\xc2\xc2\xc0\0\0\x05\x06", 13);
  const std::string others("\x94\x08\x09\x0b\0", 5);
  const auto decode = [&mark](const std::string& bytes) {
    return Mark::decode(mark.row().due_ms, bytes);
  };
  EXPECT_EQ(mark.row().payload, "\x9d" + head + others);
  EXPECT_EQ(decode("\x9d" + head + others), mark);
  EXPECT_EQ(decode("\x9e" + head + others + "\xc0"), mark);  // from a later release
  EXPECT_EQ(decode("\x9d" + head + "\x91\x08"), std::nullopt);
}

TEST(StoredCursor, HasAHighWaterMarkOnlyWhileItRepeatsEvents) {
  using enum wire::EventPosition::Kind;
  const Cursor reached{{cursor, 9, 4, 5}, 6, 7};
  const Cursor repeating = reached.moved_to({cursor, 2, 1, 3});
  const std::string longer = "\x9b\x01\x01\x02\x01\x03\x06\x07\x01\x09\x04\x05";
  EXPECT_EQ(repeating.encode(), longer);
  EXPECT_EQ(Cursor::decode(longer), repeating);
  const std::string shorter = "\x97\x01\x01\x09\x04\x05\x06\x07";
  EXPECT_EQ(repeating.moved_to(reached.at).encode(), shorter);
  EXPECT_EQ(Cursor::decode(shorter), reached);
}

TEST(StoredOrigin, HasItsReceiverInItsName) {
  const store::Reminder row{"\xff=r\xffid", kPositionRowsFrom + 1, 0, "$origin",
                            "\x93\x01\x05\x02"};
  const Origin origin{Origin::name_for("r", "id"), 5, SubscriptionSpec::After::now};
  EXPECT_TRUE(is_origin_row(row));
  EXPECT_EQ(Origin::decode(row), origin);
  EXPECT_EQ(origin.row().due_ms, row.due_ms);
  EXPECT_EQ(origin.row().payload, row.payload);
}

TEST(StoredOrigin, HasAFourthElementOnlyWhileItIsProvisional) {
  const Origin origin{Origin::name_for("r", "id"), 5, SubscriptionSpec::After::now, true};
  EXPECT_EQ(origin.row().payload, "\x94\x01\x05\x02\xc3");
  EXPECT_EQ(Origin::decode(origin.row()), origin);
}

}  // namespace
}  // namespace shardbus::subscription::positions_test
