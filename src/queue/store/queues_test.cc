#include "queue/store/queues.h"

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <random>

#include "queue/store/policy.h"

namespace asterism::queue::queues_test {

using Settle = proto::Command::Settle;

constexpr uint64_t first_holder = 11, second_holder = 22;

/// A group with its timers.
class Replica : Queues::Effects {
 public:
  Result<proto::Outcome> take(const proto::Command& command) {
    Result<proto::Outcome> outcome = queues->take(command);
    run_timers();
    return outcome;
  }
  void pass(int64_t ms) {
    now_us_ += ms * 1000;
    run_timers();
  }
  void restart() {
    queues.emplace(map, static_cast<Effects&>(*this), Defects());
    ASSERT_TRUE(queues->load());
  }
  Records::Pairs contents() const {
    Records::Pairs all;
    (void)map.scan("", "\xff",
                   [&](BytesView key, BytesView value) { return !all.emplace_back(key, value).first.empty(); });
    return all;
  }

  InMemoryMap map;
  std::optional<Queues> queues{std::in_place, map, static_cast<Effects&>(*this), Defects()};
  std::vector<proto::Command> sent;
  size_t timers_run = 0;

 private:
  void run_timers() {
    const auto is_due = [this](const auto& timer) { return timer.second.first <= now_us_; };
    for (auto due = std::ranges::find_if(timers_, is_due); due != timers_.end();
         due = std::ranges::find_if(timers_, is_due)) {
      ++timers_run;
      ASSERT_TRUE(queues->take(timers_.extract(due).mapped().second));
    }
  }
  WallTime time() const override { return {now_us_}; }
  void wake(BytesView) override {}
  Status run_at(BytesView name, WallTime time, const proto::Command& command) override {
    timers_[Bytes(name)] = {time.us, command};
    return {};
  }
  Status run_never(BytesView name) override {
    timers_.erase(Bytes(name));
    return {};
  }
  Status send(const proto::Command& command, std::optional<uint32_t>) override {
    sent.push_back(command);
    return {};
  }
  void call_caretaker() override {}

  int64_t now_us_ = 1'000'000;
  std::map<Bytes, std::pair<int64_t, proto::Command>> timers_;
};

proto::Command about(BytesView queue, uint64_t holder = 0) {
  proto::Command command;
  command.mutable_queue()->set_vhost("/");
  command.mutable_queue()->set_name(Bytes(queue));
  command.set_holder(holder);
  return command;
}

proto::Command opening(uint64_t holder) {
  proto::Command command = about("", holder);
  command.set_open_holder(1);
  return command;
}

proto::Command declaration(BytesView queue, const FieldTable& arguments) {
  proto::Command command = about(queue);
  *command.mutable_declare()->mutable_definition()->mutable_policy() =
      policy_of(command.queue(), arguments.encode()).value();
  return command;
}

proto::Command consumption(BytesView queue, ConsumerId id, uint32_t window, int64_t priority = 0) {
  proto::Command command = about(queue, id.holder);
  command.mutable_consume()->set_number(id.number);
  command.mutable_consume()->set_window(window);
  command.mutable_consume()->set_priority(priority);
  return command;
}

proto::Command settlement(uint64_t holder, Settle::Kind kind, std::vector<uint64_t> deliveries) {
  proto::Command command = about("", holder);
  command.mutable_settle()->set_kind(kind);
  command.mutable_settle()->mutable_deliveries()->Add(deliveries.begin(), deliveries.end());
  return command;
}

proto::Command dropping(uint64_t holder) {
  proto::Command command = about("", holder);
  command.set_drop_holder(true);
  return command;
}

std::pair<Bytes, Field> number(const char* name, int64_t value) { return {name, Field::of_integer(value)}; }
const std::pair<Bytes, Field> to_dead_letters{"x-dead-letter-exchange", Field::of_text("dead")};

class QueueStore : public testing::Test {
 protected:
  QueueStore() {
    must(opening(first_holder));
    must(opening(second_holder));
  }

  proto::Outcome must(const proto::Command& command) {
    Result<proto::Outcome> outcome = group.take(command);
    EXPECT_TRUE(outcome) << outcome.error().message;
    return outcome.value_or(proto::Outcome());
  }
  void declare(const FieldTable& arguments = {}) { must(declaration("q", arguments)); }
  /// Each letter is a message.
  proto::Outcome publish(std::string_view letters, Message message = {}) {
    proto::Command command = about("q");
    for (size_t i = 0; i < letters.size(); ++i) {
      message.body = letters.substr(i, 1);
      command.mutable_enqueue()->add_messages(message.encode());
    }
    return must(command);
  }
  /// The new deliveries, each as its consumer and its body; "!" if redelivered, and "-" for the body of a cancellation.
  std::string delivered(uint64_t holder = first_holder) {
    proto::Question question;
    question.set_holder(holder);
    question.set_deliveries_after(read_[holder]);
    const auto answer = group.queues->answer(question).value();
    if (!answer) return "";
    read_[holder] = answer->through();
    std::vector<std::string> all;
    for (const proto::Delivery& each : answer->deliveries())
      all.push_back(fmt::format("{}{}{}", each.consumer(), each.cancels() ? "-" : Message::decode(each.message())->body,
                                each.redelivered() ? "!" : ""));
    return fmt::to_string(fmt::join(all, " "));
  }
  void cancel(ConsumerId id) {
    proto::Command command = about("", id.holder);
    command.mutable_cancel()->set_consumer(id.number);
    command.mutable_cancel()->set_after(read_[id.holder]);
    must(command);
  }
  Result<proto::QueueState> state() {
    proto::Question question;
    *question.mutable_queue() = about("q").queue();
    question.set_describe(true);
    TRY(const auto answer, group.queues->answer(question));
    return answer->queues(0).state();
  }
  const proto::Head& head() const { return group.queues->records().head(); }
  std::string death_reasons() const {
    std::vector<std::string> all;
    for (uint64_t each = head().first_errand(); each < head().errands_end(); ++each)
      all.push_back(group.queues->records().read<proto::Errand>(key::errand(each))->reason());
    return fmt::to_string(fmt::join(all, " "));
  }

  Replica group;

 private:
  std::map<uint64_t, uint64_t> read_;
};

TEST_F(QueueStore, ConsumersTakeTurnsWithinTheirWindows) {
  declare();
  must(consumption("q", {first_holder, 1}, 1));
  must(consumption("q", {first_holder, 2}, 2));
  publish("abcde");
  EXPECT_EQ(delivered(), "1a 2b 2c");
  must(settlement(first_holder, Settle::ACKNOWLEDGE, {1}));
  EXPECT_EQ(delivered(), "1d");
  EXPECT_EQ(state()->ready(), 1u);
  EXPECT_EQ(state()->unacknowledged(), 3u);
}

TEST_F(QueueStore, AConsumerOfLowerPriorityGetsOnlyWhatTheOthersHaveNoRoomFor) {
  declare();
  must(consumption("q", {first_holder, 1}, 9, -1));
  must(consumption("q", {first_holder, 2}, 2));
  publish("abc");
  EXPECT_EQ(delivered(), "2a 2b 1c");
}

TEST_F(QueueStore, TheSingleActiveConsumerIsFollowedByTheOneOfHighestPriority) {
  declare({{{"x-single-active-consumer", Field::of_flag(true)}}});
  must(consumption("q", {first_holder, 1}, 1));
  must(consumption("q", {first_holder, 2}, 9));
  must(consumption("q", {first_holder, 3}, 9, 5));
  publish("abc");
  EXPECT_EQ(delivered(), "1a");
  cancel({first_holder, 1});
  EXPECT_EQ(delivered(), "3b 3c");
}

TEST_F(QueueStore, RequeuedMessagesReturnToTheirPlacesBehindHigherPriorities) {
  declare({{number("x-max-priority", 2)}});
  publish("abc");
  must(consumption("q", {first_holder, 1}, 2));
  EXPECT_EQ(delivered(), "1a 1b");
  cancel({first_holder, 1});
  must(settlement(first_holder, Settle::REQUEUE, {2, 1}));
  publish("x", {.priority = 1});
  publish("y", {.priority = 200});
  must(consumption("q", {first_holder, 2}, 9));
  EXPECT_EQ(delivered(), "2y 2x 2a! 2b! 2c");
}

TEST_F(QueueStore, ACancellationGivesBackWhatTheNodeHasNotRead) {
  declare({{number("x-delivery-limit", 0)}});
  must(consumption("q", {first_holder, 1}, 9));
  publish("a");
  EXPECT_EQ(delivered(), "1a");
  publish("b");
  cancel({first_holder, 1});
  must(consumption("q", {second_holder, 1}, 9));
  EXPECT_EQ(delivered(second_holder), "1b!");
}

TEST_F(QueueStore, ADroppedHolderReturnsEverythingInStepsAndIsRefusedAfterwards) {
  declare();
  must(consumption("q", {first_holder, 1}, 5000));
  publish(std::string(3000, 'a'));
  must(dropping(first_holder));
  EXPECT_GE(group.timers_run, 2u);
  EXPECT_EQ(state()->ready(), 3000u);
  EXPECT_EQ(state()->consumers(), 0u);
  EXPECT_EQ(group.take(settlement(first_holder, Settle::ACKNOWLEDGE, {1})).error().code, ErrorCode::closed);
}

TEST_F(QueueStore, AnExclusiveQueueIsLockedAndEndsWithItsHolder) {
  proto::Command exclusive = declaration("q", {});
  exclusive.set_holder(first_holder);
  exclusive.set_connection(5);
  exclusive.mutable_declare()->mutable_definition()->set_owner(5);
  must(exclusive);
  proto::Command other = consumption("q", {first_holder, 1}, 1);
  other.set_connection(6);
  EXPECT_EQ(group.take(other).error().code, ErrorCode::already_exists);
  must(dropping(first_holder));
  EXPECT_EQ(state().error().code, ErrorCode::not_found);
}

TEST_F(QueueStore, MessagesExpireAtTheFrontByTheShorterTime) {
  declare({{number("x-message-ttl", 100), to_dead_letters}});
  publish("a", {.ttl_ms = 10});
  publish("b", {.ttl_ms = 1000});
  group.pass(9);
  EXPECT_EQ(state()->ready(), 2u);
  group.pass(1);
  EXPECT_EQ(state()->ready(), 1u);
  group.pass(90);
  EXPECT_EQ(death_reasons(), "expired expired");
}

TEST_F(QueueStore, ATimeToLiveOfZeroReachesOnlyAWaitingConsumer) {
  declare({{number("x-message-ttl", 0)}});
  must(consumption("q", {first_holder, 1}, 1));
  publish("ab");
  EXPECT_EQ(delivered(), "1a");
  EXPECT_EQ(head().messages(), 1u);
}

TEST_F(QueueStore, AQueueExpiresOnlyWhileItIsUnused) {
  declare({{number("x-expires", 100)}});
  group.pass(99);
  must(consumption("q", {first_holder, 1}, 1));
  group.pass(1000);
  cancel({first_holder, 1});
  group.pass(99);
  EXPECT_TRUE(state());
  group.pass(1);
  EXPECT_FALSE(state());
}

TEST_F(QueueStore, ALongQueueDropsItsHead) {
  declare({{number("x-max-length", 2), to_dead_letters}});
  publish("abcd");
  must(consumption("q", {first_holder, 1}, 9));
  EXPECT_EQ(delivered(), "1c 1d");
  EXPECT_EQ(death_reasons(), "maxlen maxlen");
}

TEST_F(QueueStore, ALongQueueRefusesOnlyWhatWouldBeReady) {
  declare({{number("x-max-length-bytes", 2), {"x-overflow", Field::of_text("reject-publish-dlx")}, to_dead_letters}});
  must(consumption("q", {first_holder, 1}, 1));
  EXPECT_EQ(fmt::to_string(fmt::join(publish("abcde").refused(), " ")), "3 4");
  EXPECT_EQ(death_reasons(), "maxlen maxlen");
  EXPECT_EQ(state()->ready(), 2u);
}

TEST_F(QueueStore, AMessageThatReturnsTooOftenIsForwardedOnceToEachTarget) {
  declare({{number("x-delivery-limit", 1), to_dead_letters}});
  must(consumption("q", {first_holder, 1}, 1));
  publish("a", {.ttl_ms = 5000});
  must(settlement(first_holder, Settle::REQUEUE, {1}));
  must(settlement(first_holder, Settle::REQUEUE, {2}));
  EXPECT_EQ(death_reasons(), "delivery_limit");

  proto::Command step, end;
  step.mutable_forward()->mutable_target()->set_name("graves");
  EXPECT_EQ(end.mutable_forward()->forwarded_to(), "");
  must(step);
  EXPECT_EQ(group.take(step).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(group.take(end).error().code, ErrorCode::wrong_epoch);
  end.mutable_forward()->set_forwarded_to("graves");
  must(end);
  ASSERT_EQ(group.sent.size(), 1u);
  EXPECT_EQ(group.sent[0].enqueue().messages(0), (Message{.exchange = "dead", .body = "a"}.encode()));
  EXPECT_EQ(head().messages(), 0u);
}

TEST_F(QueueStore, APurgeSparesWhatIsUnacknowledged) {
  declare();
  must(consumption("q", {first_holder, 1}, 2));
  publish("ab" + std::string(3000, 'c'));
  EXPECT_EQ(delivered(), "1a 1b");
  cancel({first_holder, 1});
  must(settlement(first_holder, Settle::REQUEUE, {2}));
  proto::Command purge = about("q");
  purge.set_purge(true);
  EXPECT_EQ(must(purge).queue().state().ready(), 3001u);
  EXPECT_EQ(head().messages(), 1u);
  must(settlement(first_holder, Settle::REQUEUE, {1}));
  must(consumption("q", {first_holder, 2}, 9));
  EXPECT_EQ(delivered(), "2a!");
}

TEST_F(QueueStore, ADeletionTellsTheConsumersAndALaterQueueOfTheNameIsAnother) {
  const uint64_t id = must(declaration("q", {})).queue().definition().queue().id();
  must(consumption("q", {first_holder, 1}, 1));
  proto::Command deletion = about("q");
  deletion.mutable_delete_queue()->set_if_unused(true);
  EXPECT_EQ(group.take(deletion).error().message, "queue 'q' in vhost '/' in use");
  deletion.mutable_delete_queue()->set_if_unused(false);
  must(deletion);
  EXPECT_EQ(delivered(), "1-");
  declare();
  proto::Command late = about("q");
  late.mutable_queue()->set_id(id);
  late.mutable_enqueue()->add_messages(Message().encode());
  EXPECT_TRUE(must(late).missing());
}

proto::Command random_command(std::mt19937& random, uint64_t holder, uint64_t step, const Records& records) {
  const std::string queue(1, static_cast<char>('a' + random() % 3));
  proto::Command command = about(queue);
  const auto found = records.holders().find(holder);
  const uint64_t latest = found != records.holders().end() ? found->second.deliveries() : 0;
  const uint64_t recent = latest - std::min<uint64_t>(latest, random() % 4);
  const FieldTable kinds[] = {{},
                              {{number("x-max-priority", 2), number("x-max-length", 5), to_dead_letters}},
                              {{number("x-message-ttl", 30), number("x-expires", 200), number("x-delivery-limit", 1)}},
                              {{{"x-single-active-consumer", Field::of_flag(true)}}}};
  const uint32_t choice = random() % 100;
  if (choice < 8) return declaration(queue, kinds[random() % std::size(kinds)]);
  if (choice < 16) return consumption(queue, {holder, step}, 1 + random() % 3, static_cast<int64_t>(random() % 2));
  if (choice < 50) return settlement(holder, static_cast<Settle::Kind>(random() % 4), {recent});
  if (choice < 80) {
    command.mutable_enqueue()->add_messages(
        Message{.body = "body", .priority = static_cast<uint8_t>(random() % 3)}.encode());
  } else if (choice < 82) {
    command.mutable_delete_queue();
  } else if (choice < 85) {
    command.set_purge(true);
  } else if (choice < 90) {
    command.set_holder(holder);
    command.set_get(2);
  } else {
    command.set_holder(holder);
    command.mutable_cancel()->set_consumer(step - random() % step);
    command.mutable_cancel()->set_after(recent);
  }
  return command;
}

TEST(QueueStoreAtRandom, ARestartChangesNothingAndNothingIsLeftInTheEnd) {
  for (uint32_t seed = 1; seed <= 10; ++seed) {
    std::mt19937 random(seed);
    Replica steady, restarting;
    const auto take = [&](const proto::Command& command) {
      restarting.restart();
      const auto text = [](const Result<proto::Outcome>& each) {
        return each ? each->SerializeAsString() : each.error().message;
      };
      const Result<proto::Outcome> outcome = steady.take(command);
      EXPECT_TRUE(outcome || outcome.error().code == ErrorCode::not_found) << text(outcome);
      EXPECT_EQ(text(restarting.take(command)), text(outcome)) << "seed " << seed;
    };
    uint64_t holder = 1;
    take(opening(holder));
    for (uint64_t step = 1; step <= 500; ++step) {
      take(random_command(random, holder, step, steady.queues->records()));
      for (Replica* each : {&steady, &restarting}) each->pass(static_cast<int64_t>(step % 7));
      if (step % 100 != 0) continue;
      take(dropping(holder));
      if (step < 500) take(opening(++holder));
    }
    EXPECT_EQ(steady.contents(), restarting.contents()) << "seed " << seed;

    for (const char* queue : {"a", "b", "c"}) {
      proto::Command deletion = about(queue);
      deletion.mutable_delete_queue();
      take(deletion);
    }
    for (const proto::Head& head = steady.queues->records().head(); head.first_errand() < head.errands_end();) {
      proto::Command end;
      end.mutable_forward()->set_errand(head.first_errand());
      take(end);
    }
    EXPECT_EQ(steady.queues->records().head().messages(), 0u) << "seed " << seed;
    EXPECT_EQ(steady.queues->records().head().backlog_bytes(), 0u) << "seed " << seed;
    EXPECT_EQ(steady.map.size(), 1u) << "seed " << seed;
  }
}

TEST(QueuePolicy, NamesTheArgumentThatIsWrong) {
  const auto error_of = [](const FieldTable& arguments) {
    return policy_of(about("q").queue(), arguments.encode()).error().message;
  };
  EXPECT_EQ(error_of({{number("x-expires", 0)}}),
            "invalid arg 'x-expires' for queue 'q' in vhost '/': it must be an integer from 1 to 315360000000");
  EXPECT_TRUE(error_of({{{"x-message-ttl", Field::of_text("5")}}}).contains("x-message-ttl"));
  EXPECT_TRUE(error_of({{{"x-queue-type", Field::of_text("stream")}}}).contains("classic, quorum, replicated"));
  EXPECT_TRUE(
      error_of({{{"x-dead-letter-routing-key", Field::of_text("k")}}}).contains("needs x-dead-letter-exchange"));
}

}  // namespace asterism::queue::queues_test
