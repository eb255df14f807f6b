#include "services/queues/store/test_replica.h"

namespace asterism::queues::queues_test {

class QueueHalves : public QueueStore {
 protected:
  /// Splits while a dead letter waits, and then takes the steps of its errand.
  void split_and_forward(bool owns_queue) {
    declare({{to_dead_letters, number("x-max-length", 0)}});
    publish("a");
    ASSERT_EQ(death_reasons(), "maxlen");
    ASSERT_EQ(group.queues->split_obstacle(), "");
    group.owns_queues = owns_queue;
    ASSERT_TRUE(group.queues->keep_own_half(/*is_child=*/true, 0));
    group.pass(1000);
    proto::Command step;
    *step.mutable_forward()->mutable_target() = about("target").queue();
    must(step);
    step.mutable_forward()->clear_target();
    step.mutable_forward()->set_forwarded_to("target");
    must(step);
    EXPECT_EQ(head().messages(), 0);
    EXPECT_EQ(death_reasons(), "");
    EXPECT_EQ(group.discarded[Discard::dead_letter], 0);
  }
};

TEST_F(QueueHalves, TheHalfWithTheQueueSendsItsDeadLetter) {
  split_and_forward(/*owns_queue=*/true);
  EXPECT_EQ(group.sent.size(), 1);
}

TEST_F(QueueHalves, TheOtherHalfOnlyDeletesIt) {
  split_and_forward(/*owns_queue=*/false);
  EXPECT_TRUE(group.sent.empty());
}

}  // namespace asterism::queues::queues_test
