#include "services/queues/limits.h"
#include "services/queues/store/test_replica.h"

namespace asterism::queues::queues_test {
namespace {

class KeptLetters : public QueueStore {
 protected:
  /// Its messages expire at once.
  void declare_keeper(FieldTable arguments = {}) {
    arguments.set("x-dead-letter-strategy", Field::of_text("at-least-once"));
    arguments.set("x-message-ttl", Field::of_integer(0));
    arguments.entries.push_back(to_dead_letters);
    proto::Command command = declaration("q", arguments);
    command.mutable_declare()->mutable_definition()->set_arguments(arguments.encode());
    id_ = must(command).queue().definition().queue().id();
  }
  /// For the first letter. Without a target it is the last step.
  proto::Command step(BytesView forwarded_to, BytesView target = {}) {
    const Bytes prefix = key::extras(id_, state()->generation()) + key::kept_letter;
    proto::Command command;
    proto::Command::Forward& forward = *command.mutable_forward();
    forward.set_keeper(id_);
    forward.set_kept_at(group.queues->records().first_pairs(prefix, "", 1).value().at(0).first);
    forward.set_forwarded_to(Bytes(forwarded_to));
    if (!target.empty()) *forward.mutable_target() = about(target).queue();
    return command;
  }
  size_t keepers() const { return group.queues->records().letter_keepers().size(); }

 private:
  uint64_t id_ = 0;
};

TEST_F(KeptLetters, CountTowardsTheLengthUntilTheyAreForwardedOnce) {
  declare_keeper({.entries = {number("x-max-length", 2), {"x-overflow", Field::of_text("reject-publish")}}});
  EXPECT_EQ(publish("abc").refused_size(), 1);
  group.restart();
  EXPECT_EQ(keepers(), 1U);
  for (const BytesView body : {"a", "b"}) {
    for (const proto::Command& command : {step("", "target"), step("target")}) {
      must(command);
      EXPECT_FALSE(group.take(command));
    }
    const proto::Command::Enqueue& arrival = group.sent.back().enqueue();
    EXPECT_EQ(Message::decode(arrival.messages(0))->body, body);
    EXPECT_TRUE(arrival.is_admitted());
  }
  EXPECT_EQ(group.sent.size(), 2U);
  EXPECT_EQ(keepers() + head().messages() + head().backlog_bytes(), 0U);
}

TEST_F(KeptLetters, APurgeDeletesThemAndADeletionMakesThemErrands) {
  declare_keeper();
  publish("ab");
  const proto::Command late = step("", "target");
  proto::Command command = about("q");
  command.set_purge(true);
  must(command);
  EXPECT_FALSE(group.take(late));
  EXPECT_EQ(keepers() + head().messages() + head().backlog_bytes(), 0U);
  EXPECT_EQ(group.discarded[Discard::purged], 2U);
  publish("c");
  command.mutable_delete_queue()->set_if_empty(true);
  EXPECT_FALSE(group.take(command));
  command.mutable_delete_queue()->set_if_empty(false);
  must(command);
  EXPECT_EQ(death_reasons(), " expired");
  EXPECT_EQ(keepers() + head().backlog_bytes(), 0U);
}

TEST_F(KeptLetters, TheirQueueExpiresOnlyAfterThem) {
  declare_keeper({.entries = {number("x-expires", 10)}});
  publish("a");
  group.pass(100);
  ASSERT_TRUE(state());
  must(step("", "target"));
  must(step("target"));
  EXPECT_FALSE(state());
}

}  // namespace
}  // namespace asterism::queues::queues_test
