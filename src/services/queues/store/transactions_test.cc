#include "services/queues/store/test_replica.h"

namespace asterism::queues::queues_test {

/// `group` is a participant with the queue "q". The coordinator is another group.
class StagedQueues : public QueueStore {
 protected:
  static constexpr uint64_t transaction = 7, coordinators_holder = 33;

  StagedQueues() { EXPECT_TRUE(coordinator.take(opening(coordinators_holder))); }

  /// Each letter is a message.
  static proto::Command part(std::string_view letters, std::vector<uint64_t> acknowledged = {}) {
    proto::Command command = about("", first_holder);
    proto::Command::Stage& stage = *command.mutable_stage();
    stage.set_transaction(transaction);
    stage.mutable_coordinator()->set_holder(coordinators_holder);
    for (size_t i = 0; i < letters.size(); ++i)
      (*stage.add_steps() = about("q")).mutable_enqueue()->add_messages(Message{.body = letters.substr(i, 1)}.encode());
    *stage.add_steps() = settlement(0, Settle::ACKNOWLEDGE, std::move(acknowledged));
    return command;
  }
  bool commit() {
    proto::Command command = part("");
    command.set_holder(coordinators_holder);
    command.mutable_stage()->set_commits(true);
    command.mutable_stage()->add_others()->set_holder(first_holder);
    return coordinator.take(command).has_value();
  }
  void hand_over() {
    for (const proto::Command& each : std::exchange(group.sent, {})) ASSERT_TRUE(coordinator.take(each));
    for (const proto::Command& each : std::exchange(coordinator.sent, {})) must(each);
  }
  /// It has received "a", and sends "b" and "c". A consumer of another node waits.
  void stage_transfer() {
    declare();
    publish("a");
    must(consumption("q", {first_holder, 1}, 1));
    must(part("b"));
    must(part("c", {1}));
    must(consumption("q", {second_holder, 2}, 9));
  }

  Replica coordinator;
};

TEST_F(StagedQueues, WhileASplitWaitsTransactionsEndAndNoneBegins) {
  stage_transfer();
  group.is_settling = true;
  proto::Command other = part("x");
  other.mutable_stage()->set_transaction(transaction + 1);
  EXPECT_EQ(group.take(other).error().code, ErrorCode::wrong_epoch);
  must(part("d"));
  EXPECT_NE(group.queues->split_obstacle(), "");
  ASSERT_TRUE(commit());
  hand_over();
  EXPECT_EQ(group.queues->split_obstacle(), "");
  EXPECT_EQ(delivered(second_holder), "2b 2c");
  EXPECT_EQ(delivered(first_holder), "1d");  // the acknowledgement has made room
}

TEST_F(StagedQueues, ACommitOutlivesTheClientsNode) {
  stage_transfer();
  ASSERT_TRUE(commit());
  must(dropping(first_holder));
  group.restart();
  EXPECT_EQ(delivered(second_holder), "");
  hand_over();
  EXPECT_EQ(delivered(second_holder), "2b 2c");
  EXPECT_FALSE(group.queues->records().holders().contains(first_holder));
}

TEST_F(StagedQueues, AnInquiryPreventsALateCommit) {
  stage_transfer();
  must(dropping(first_holder));
  hand_over();
  EXPECT_EQ(delivered(second_holder), "2a!");
  EXPECT_EQ(state()->reserved(), 0U);
  EXPECT_FALSE(commit());
}

TEST_F(StagedQueues, AParkedCommitStaysAheadOfTheAnswerToAnInquiry) {
  stage_transfer();
  coordinator.unreachable_group = 0;
  ASSERT_TRUE(commit());
  coordinator.unreachable_group.reset();
  must(dropping(first_holder));
  hand_over();
  coordinator.pass(1000);
  hand_over();
  EXPECT_EQ(delivered(second_holder), "2b 2c");
}

TEST_F(StagedQueues, RoomIsKeptForStagedMessages) {
  declare({{number("x-max-length", 3), {"x-overflow", Field::of_text("reject-publish")}}});
  must(part("ab"));
  const Records::Pairs before = group.contents();
  EXPECT_EQ(group.take(part("cd")).error().code, ErrorCode::too_large);
  EXPECT_EQ(group.contents(), before);
  EXPECT_EQ(publish("xy").refused_size(), 1);
  ASSERT_TRUE(commit());
  hand_over();
  must(consumption("q", {second_holder, 2}, 9));
  EXPECT_EQ(delivered(second_holder), "2x 2a 2b");
}

TEST_F(StagedQueues, StagedMessagesPushNoneOutAndMissAQueueThatIsDeclaredAgain) {
  declare({{number("x-max-length", 1)}});
  publish("a");
  must(part("bc"));
  EXPECT_EQ(state()->ready(), 1U);
  proto::Command deletion = about("q");
  deletion.mutable_delete_queue();
  must(deletion);
  declare();
  ASSERT_TRUE(commit());
  hand_over();
  EXPECT_EQ(head().messages(), 0U);
  EXPECT_EQ(state()->reserved(), 0U);
}

}  // namespace asterism::queues::queues_test
