#include "services/log/transactions/transaction.h"

#include <gtest/gtest.h>

namespace asterism::log {
namespace transaction_test {

using enum TransactionVerdict;
using Kind = TransactionCommand::Kind;
using State = Transaction::State;

struct Id : Transaction {
  int64_t now_ms = 1'000, spare = 7;

  TransactionVerdict start(ProducerEpoch had = {}) {
    return apply({.kind = Kind::init, .producer = had, .spare_producer_id = spare, .timeout_ms = 100}, now_ms);
  }
  TransactionVerdict write(ProducerEpoch as, int64_t partition = 1) {
    return apply({.kind = Kind::add, .producer = as, .participants = {.partitions = {partition}}}, now_ms);
  }
  TransactionVerdict stop(ProducerEpoch as, bool commits, bool bumps = false) {
    return apply(
        {.kind = Kind::end, .producer = as, .spare_producer_id = spare, .commits = commits, .bumps_epoch = bumps},
        now_ms);
  }
  void mark() { apply({.kind = Kind::finished, .number = marked_number}, now_ms); }
};

constexpr ProducerEpoch first{7, 0}, second{7, 1};

TEST(Transaction, IsDecidedOnceAndFinishedByItsMarkers) {
  Id id;
  ASSERT_EQ(id.start(), done);
  EXPECT_EQ(id.stop(first, true), invalid_state);
  ASSERT_EQ(id.write(first, 2), done);
  ASSERT_EQ(id.write(first, 1), done);
  ASSERT_EQ(id.write(first, 2), done);
  const int64_t number = id.number;
  ASSERT_EQ(id.stop(first, true), done);
  EXPECT_EQ(id.participants.partitions, (std::vector<int64_t>{1, 2}));
  EXPECT_EQ(id.marked_number, number);
  EXPECT_EQ(id.stop(first, true), done);
  EXPECT_EQ(id.stop(first, false), invalid_state);
  EXPECT_EQ(id.write(first), needs_markers);
  id.apply({.kind = Kind::finished, .number = number - 1}, id.now_ms);
  EXPECT_EQ(id.state, State::committing);
  id.mark();
  EXPECT_EQ(id.state, State::committed);
  const int64_t between = id.number;
  ASSERT_EQ(id.write(first), done);
  for (const int64_t late : {number, between})
    EXPECT_EQ(id.apply({.kind = Kind::end, .number = late, .producer = first, .commits = true}, id.now_ms), outdated);
  EXPECT_EQ(id.state, State::ongoing);
}

TEST(Transaction, ANewProducerFencesTheOldOneForGood) {
  Id id;
  id.start();
  id.write(first);
  ASSERT_EQ(id.start(), done);
  EXPECT_EQ(id.state, State::aborting);
  EXPECT_EQ(id.marked, second);
  id.mark();
  EXPECT_EQ(id.write(first), fenced);
  EXPECT_EQ(id.stop(first, false, true), fenced);
  EXPECT_EQ(id.start(first), fenced);
  EXPECT_EQ(id.write({8, 1}), unknown_producer);
  EXPECT_EQ(id.write(second), done);
}

TEST(Transaction, AProducerRecoversFromATimeoutButCannotCommit) {
  Id id;
  id.start();
  id.write(first);
  id.apply({.kind = Kind::tick}, id.now_ms + 99);
  EXPECT_EQ(id.state, State::ongoing);
  id.apply({.kind = Kind::tick}, id.now_ms + 100);
  id.mark();
  EXPECT_EQ(id.state, State::aborted);
  EXPECT_EQ(id.write(first), fenced);
  EXPECT_EQ(id.stop(first, true), fenced);
  EXPECT_EQ(id.stop(first, true, true), fenced);
  EXPECT_EQ(id.stop(first, false, true), done);
  EXPECT_EQ(id.start(first), done);
  EXPECT_EQ(id.producer, second);
}

TEST(Transaction, TheSecondGenerationHasAnEpochForEachTransaction) {
  Id id;
  id.start();
  id.write(first);
  ASSERT_EQ(id.stop(first, true, true), done);
  EXPECT_EQ(id.producer, second);
  EXPECT_EQ(id.stop(first, true, true), done);
  EXPECT_EQ(id.producer, second);
  id.mark();
  EXPECT_EQ(id.write(first), fenced);
  EXPECT_EQ(id.stop(second, true, true), invalid_state);
  ASSERT_EQ(id.stop(second, false, true), done);
  EXPECT_EQ(id.write(second), fenced);
}

TEST(Transaction, AnotherProducerIdFollowsTheLastEpoch) {
  constexpr ProducerEpoch worn{7, INT16_MAX - 1};
  for (const bool times_out : {false, true}) {
    Id id;
    id.start();
    id.producer = worn;
    id.write(worn);
    if (times_out) id.apply({.kind = Kind::tick}, id.now_ms + 100);
    id.spare = -1;
    EXPECT_EQ(id.stop(worn, false, true), needs_producer_id);
    id.spare = 9;
    ASSERT_EQ(id.stop(worn, false, true), done);
    EXPECT_EQ(id.marked, (ProducerEpoch{7, INT16_MAX}));
    id.spare = 11;
    ASSERT_EQ(id.stop(worn, false, true), done);
    EXPECT_EQ(id.producer, (ProducerEpoch{9, 0}));
  }
}

TEST(Transaction, RefusesTooManyPartitionsAndStaysAsItWas) {
  Id id;
  id.start();
  Participants many;
  for (size_t i = 0; i <= Participants::partitions_max; ++i) many.partitions.push_back(static_cast<int64_t>(i));
  EXPECT_EQ(id.apply({.kind = Kind::add, .producer = first, .participants = many}, id.now_ms), too_large);
  EXPECT_EQ(id.state, State::empty);
}

}  // namespace transaction_test
}  // namespace asterism::log
