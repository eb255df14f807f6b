#include "services/queues/store/queues.h"

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <random>

#include "services/queues/limits.h"
#include "services/queues/store/test_random_commands.h"

namespace asterism::queues::queues_test {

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

TEST_F(QueueStore, ALeaseEndsUnlessItIsExtendedAndALateDeletionCounts) {
  declare();
  publish("abc");
  EXPECT_EQ(receive(2), "a1 b1");
  EXPECT_EQ(change_lease("b1", 200), proto::Outcome::DONE);
  EXPECT_EQ(change_lease("b1", lease_max / 1ms + 1), proto::Outcome::TOO_LONG);
  group.pass(100);
  EXPECT_EQ(receive(9), "a2 c1");
  group.pass(100);
  EXPECT_EQ(change_lease("a1"), proto::Outcome::DONE);
  EXPECT_EQ(change_lease("a2"), proto::Outcome::GONE);
  EXPECT_EQ(receive(9), "b2 c2");
}

TEST_F(QueueStore, AHandleOfAnotherMessageAtThePlaceChangesNothing) {
  declare();
  publish("a");
  EXPECT_EQ(receive(1), "a1");
  proto::Command command = about("q");
  proto::Handle& handle = *command.mutable_change_leases()->add_changes()->mutable_handle();
  handle.set_deliveries(1);
  handle.set_arrival_us(7);
  EXPECT_EQ(must(command).lease_changes(0), proto::Outcome::ENDED);
  group.pass(100);
  EXPECT_EQ(must(command).lease_changes(0), proto::Outcome::ENDED);
  EXPECT_EQ(receive(1), "a2");
}

TEST_F(QueueStore, AGroupIsLockedWhileItHasALease) {
  declare();
  publish("abc", {.group = "x"});
  publish("d", {.group = "y"});
  EXPECT_EQ(receive(2), "a1 b1");
  EXPECT_EQ(receive(9), "d1");
  change_lease("a1", 0);
  EXPECT_EQ(change_lease("a1"), proto::Outcome::ENDED);
  EXPECT_EQ(receive(9), "a2");
  change_lease("a2");
  EXPECT_EQ(receive(9), "");
  change_lease("b1");
  EXPECT_EQ(receive(9), "c1");
}

TEST_F(QueueStore, AGroupStaysWithItsConsumerUntilAllIsSettled) {
  declare();
  must(consumption("q", {first_holder, 1}, 2));
  must(consumption("q", {first_holder, 2}, 9));
  publish("abc", {.group = "x"});
  publish("d", {.group = "y"});
  EXPECT_EQ(delivered(), "1a 1b 2d");
  cancel({first_holder, 1});
  must(settlement(first_holder, Settle::REQUEUE, {2}));
  EXPECT_EQ(delivered(), "");
  must(settlement(first_holder, Settle::ACKNOWLEDGE, {1}));
  EXPECT_EQ(delivered(), "2b! 2c");
}

TEST_F(QueueStore, CreditFeedsTheGroupsOfAConsumer) {
  declare();
  proto::Command with_credit = consumption("q", {first_holder, 1}, 5000), more = about("", first_holder);
  with_credit.mutable_consume()->set_limit(1);
  must(with_credit);
  publish(std::string(3000, 'a'), {.group = "x"});
  *more.mutable_set_window() = with_credit.consume();
  more.mutable_set_window()->set_limit(2999);
  must(more);
  EXPECT_EQ(state()->unacknowledged(), 2999u);
}

TEST_F(QueueStore, AMessageThatWasReceivedTooOftenMovesOnlyToANamedQueue) {
  declare();
  publish("ab");
  proto::Command::Receive once;
  once.set_deliveries_max(1);
  EXPECT_EQ(receive(1, once), "a1");
  group.pass(100);
  EXPECT_EQ(receive(1, once), "");
  once.set_dead_letter_queue("dead");
  EXPECT_EQ(receive(1, once), "b1");
  EXPECT_EQ(death_reasons(), "rejected");
}

TEST_F(QueueStore, ADuplicateIsDroppedForFiveMinutes) {
  declare();
  const proto::Outcome outcome = publish("ab", {.deduplication_id = "same"});
  EXPECT_EQ(outcome.originals(0).arrival_us(), outcome.originals(1).arrival_us());
  group.pass(deduplication_time / 1ms);
  publish("c", {.deduplication_id = "same"});
  group.pass(1000);
  publish("d", {.deduplication_id = "same"});
  EXPECT_EQ(receive(9), "a1 d1");
}

TEST_F(QueueStore, AGroupKeepsItsOrderWhenTheDelayBecomesShorter) {
  declare({{{"x-sqs-DelaySeconds", Field::of_text("2")}}});
  publish("a", {.group = "x", .deduplication_id = "a"});
  proto::Command without_delay = about("q");
  without_delay.mutable_alter();
  without_delay.set_revision(0);
  must(without_delay);
  EXPECT_EQ(group.take(without_delay).error().code, ErrorCode::wrong_epoch);
  publish("b", {.group = "x", .deduplication_id = "b"});
  publish("c");
  EXPECT_EQ(receive(9), "c1");
  change_lease("c1");
  group.pass(2000);
  EXPECT_EQ(receive(9), "a1 b1");
}

TEST_F(QueueStore, ASelectorPassesOverALongBacklogAndSeesWhatReturns) {
  const Bytes urgent = Properties{.type = "urgent"}.encode(), usual = Properties().encode();
  declare();
  publish("a", {.properties = urgent});
  must(consumption("q", {second_holder, 1}, 1));
  publish(std::string(3000, 'b'), {.properties = usual});
  publish("c", {.properties = urgent});
  proto::Command selecting = consumption("q", {first_holder, 1}, 9);
  selecting.mutable_consume()->set_selector("JMSType = 'urgent'");
  must(selecting);
  EXPECT_EQ(delivered(), "1c");
  must(dropping(second_holder));
  EXPECT_EQ(delivered(), "1a!");
  must(consumption("q", {first_holder, 2}, 1));
  EXPECT_EQ(delivered(), "2b");
}

TEST_F(QueueStore, ADrainEndsTheCredit) {
  declare();
  publish("ab");
  proto::Command with_credit = consumption("q", {first_holder, 1}, 9), drain = about("", first_holder);
  with_credit.mutable_consume()->set_limit(5);
  must(with_credit);
  drain.set_drain(1);
  EXPECT_EQ(must(drain).drained_at(), 2u);
  publish("c");
  EXPECT_EQ(delivered(), "1a 1b");
}

TEST_F(QueueStore, ARestingQueueKeepsAllAndItsTimesBeginWhenItWakes) {
  proto::Command resting =
      declaration("q", {{number("x-max-length", 2), number("x-message-ttl", 100), number("x-expires", 500)}});
  resting.mutable_declare()->mutable_definition()->set_is_resting(true);
  must(resting);
  publish("abcd");
  group.pass(1000);
  group.restart();
  proto::Command wake = about("q");
  wake.set_wake(true);
  must(wake);
  group.pass(99);
  EXPECT_EQ(state()->ready(), 4);
  publish("e");
  EXPECT_EQ(state()->ready(), 4);
  must(wake);
  group.pass(2);
  EXPECT_EQ(state()->ready(), 1);
  publish("fg");
  EXPECT_EQ(state()->ready(), 2);
}

TEST_F(QueueStore, ARestingQueueTakesSavedMessagesOnlyFromTheRestorerThatClaimedItLast) {
  proto::Command resting = declaration("q", {});
  resting.mutable_declare()->mutable_definition()->set_is_resting(true);
  must(resting);
  const auto claim = [&](uint64_t restorer) {
    proto::Command command = about("q");
    command.set_claim(restorer);
    must(command);
  };
  const auto restore = [&](uint64_t restorer, BytesView body) {
    proto::Command command = about("q");
    command.mutable_enqueue()->add_messages(Message{.body = body}.encode());
    command.mutable_enqueue()->set_restorer(restorer);
    must(command);
  };
  claim(1);
  restore(1, "a");
  claim(2);
  group.restart();
  restore(1, "x");
  restore(2, "b");
  publish("c");
  proto::Command wake = about("q");
  wake.set_wake(true);
  must(wake);
  restore(2, "y");
  claim(1);
  restore(1, "z");
  must(consumption("q", {first_holder, 1}, 9));
  EXPECT_EQ(delivered(), "1a 1b 1c");
}

TEST_F(QueueStore, ABackupMissesNoMessageThatBecomesDueMeanwhile) {
  declare();
  publish("a");
  publish("b", {.due_us = 1'100'000});
  publish("c", {.due_us = 9'000'000});
  proto::Question question;
  *question.mutable_queue() = about("q").queue();
  question.mutable_browse()->set_with_delayed(true);
  std::string saved;
  for (bool has_more = true; has_more; group.pass(100)) {
    const proto::Answer answer = *group.queues->answer(question).value();
    for (const Bytes& each : answer.messages()) saved += Message::decode(each)->body;
    *question.mutable_browse() = answer.rest();
    has_more = answer.has_rest();
  }
  EXPECT_EQ(saved, "acb");
}

TEST_F(QueueStore, TheIdOfALocalQueueIsUsedOnce) {
  proto::Command local = declaration("q", {}), deletion = about("q");
  local.mutable_declare()->mutable_definition()->mutable_queue()->set_id(first_local_id + 7);
  EXPECT_EQ(must(local).queue().definition().queue().id(), first_local_id + 7);
  deletion.mutable_delete_queue();
  must(deletion);
  EXPECT_EQ(group.take(local).error().code, ErrorCode::wrong_epoch);
}

/// The messages that stay ready or unacknowledged, such as those of a group that is locked for ever.
uint64_t left_after_receiving_all(Replica& replica, BytesView queue) {
  proto::Command receiving = about(queue), touching = about(queue);
  receiving.mutable_receive()->set_most(1);
  receiving.mutable_receive()->set_lease_ms(1000);
  for (auto got = replica.take(receiving); got && !got->leased().empty(); got = replica.take(receiving)) {
    proto::Command deleting = about(queue);
    *deleting.mutable_change_leases()->add_changes()->mutable_handle() = got->leased(0).handle();
    EXPECT_EQ(replica.take(deleting)->lease_changes(0), proto::Outcome::DONE);
  }
  touching.set_touch(true);
  const proto::QueueState state = replica.take(touching).value_or(proto::Outcome()).queue().state();
  return state.ready() + state.unacknowledged();
}

TEST(QueueStoreAtRandom, ARestartChangesNothingAndNothingIsLeftInTheEnd) {
  for (uint32_t seed = 1; seed <= 30; ++seed) {
    std::mt19937 random(seed);
    Replica steady, restarting;
    std::vector<proto::Handle> handles;
    const auto take = [&](const proto::Command& command) {
      restarting.restart();
      const auto text = [](const Result<proto::Outcome>& each) {
        return each ? each->SerializeAsString() : each.error().message;
      };
      const Result<proto::Outcome> outcome = steady.take(command);
      EXPECT_TRUE(outcome || outcome.error().code == ErrorCode::not_found) << text(outcome);
      EXPECT_EQ(text(restarting.take(command)), text(outcome)) << "seed " << seed;
      for (int i = 0; outcome && i < outcome->leased_size(); ++i) handles.push_back(outcome->leased(i).handle());
    };
    uint64_t holder = 1;
    take(opening(holder));
    for (uint64_t step = 1; step <= 500; ++step) {
      take(random() % 3 < seed % 3 ? random_addition(random, holder, step, handles)
                                   : random_command(random, holder, step, steady.queues->records()));
      for (Replica* each : {&steady, &restarting}) each->pass(static_cast<int64_t>(step % 7));
      if (step % 100 != 0) continue;
      take(dropping(holder));
      if (step < 500) take(opening(++holder));
    }
    EXPECT_EQ(steady.contents(), restarting.contents()) << "seed " << seed;

    for (Replica* each : {&steady, &restarting}) each->pass(100);
    for (const char* queue : {"a", "b", "c"}) {
      EXPECT_EQ(left_after_receiving_all(steady, queue), 0u) << "seed " << seed;
      left_after_receiving_all(restarting, queue);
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

TEST_F(QueueStore, DeadLettersForAFullOutboxWaitInOrderAndHoldUpNoOthers) {
  constexpr uint32_t down = 20, healthy = 3;
  declare({{number("x-max-length", 0), to_dead_letters}});
  publish("abcd");
  const auto forward_to = [&](uint32_t target, bool may_park) -> Status {
    proto::Command command;
    proto::Command::Forward& step = *command.mutable_forward();
    step.set_errand(head().first_errand());
    step.mutable_target()->set_name("target");
    step.set_group(target);
    step.set_may_park(may_park);
    TRY_STATUS(group.take(command));
    step.clear_target();
    step.set_forwarded_to("target");
    TRY_STATUS(group.take(command));
    return {};
  };
  const auto sent = [&] {
    Bytes bodies;
    for (const proto::Command& each : group.sent) bodies += Message::decode(each.enqueue().messages(0))->body;
    return bodies;
  };
  group.unreachable_group = down;
  EXPECT_EQ(forward_to(down, false).error().code, ErrorCode::overloaded);
  for (const uint32_t target : {down, healthy, down}) ASSERT_TRUE(forward_to(target, true));
  group.pass(5000);
  group.restart();
  group.unreachable_group.reset();
  ASSERT_TRUE(forward_to(down, true));
  EXPECT_EQ(sent(), "b");
  EXPECT_EQ(head().messages(), 3u);
  group.pass(1000);
  EXPECT_EQ(sent(), "bacd");
  EXPECT_EQ(head().messages(), 0u);
  EXPECT_FALSE(group.queues->records().get(key::parking(down)).value());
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

TEST_F(QueueStore, RecalledMessagesReturnToTheirPlacesUnmarked) {
  declare();
  must(consumption("q", {first_holder, 1}, 3));
  publish("abcd");
  EXPECT_EQ(delivered(), "1a 1b 1c");
  proto::Command recall = about("", first_holder);
  recall.mutable_recall()->set_consumer(1);
  recall.mutable_recall()->set_after(1);
  must(recall);
  must(consumption("q", {second_holder, 2}, 5));
  EXPECT_EQ(delivered(second_holder), "2b 2c 2d");
  proto::Question question;
  question.set_holder(first_holder);
  question.set_deliveries_after(1);
  const proto::Answer news = *group.queues->answer(question).value();
  ASSERT_EQ(news.deliveries_size(), 1);
  EXPECT_TRUE(news.deliveries(0).ends_recall() && !news.deliveries(0).cancels());
}

TEST_F(QueueStore, ADeclarationByOtherPoliciesKeepsTheRoundFromEnding) {
  proto::Command begin, end;
  begin.set_begin_policy_round(true);
  begin.set_policies_digest(7);
  must(begin);
  end.set_end_policy_round(head().policy_round());
  declare();
  must(end);
  EXPECT_TRUE(head().is_applying_policies());
  end.set_end_policy_round(head().policy_round());
  must(end);
  proto::Command current = declaration("other", {});
  current.set_policies_digest(7);
  must(current);
  EXPECT_FALSE(head().is_applying_policies());
}

TEST_F(QueueStore, TheTimesOfANewPolicyCountFromItsArrival) {
  declare();
  publish("ab");
  group.pass(5000);
  proto::Command alter = about("q");
  alter.mutable_alter()->set_policy_definition("new");
  alter.mutable_alter()->mutable_policy()->set_message_ttl_ms(1000);
  alter.mutable_alter()->mutable_policy()->set_expires_ms(2000);
  must(alter);
  group.pass(999);
  EXPECT_EQ(state()->ready(), 2U);
  group.pass(2);
  EXPECT_EQ(state()->ready(), 0U);
  group.pass(1000);
  EXPECT_FALSE(state());
}

TEST_F(QueueStore, AMessageIsNotedFromItsHundredthReturnUntilItIsDeleted) {
  declare();
  publish("a");
  must(consumption("q", {first_holder, 1}, 1));
  for (uint64_t delivery = 1; delivery <= poison_returns + 1; ++delivery) {
    EXPECT_EQ(head().poisons_size(), delivery > poison_returns ? 1 : 0);
    must(settlement(first_holder, Settle::REQUEUE, {delivery}));
  }
  EXPECT_EQ(head().poisons(0).returns(), poison_returns + 1);
  must(settlement(first_holder, Settle::ACKNOWLEDGE, {poison_returns + 2}));
  EXPECT_TRUE(head().poisons().empty());
}

TEST_F(QueueStore, TheTimeToLiveOfAMessageFromADelayedExchangeBeginsWhenItIsDue) {
  declare({.entries = {number("x-message-ttl", 100)}});
  publish("a", {.due_us = 2'000'000, .arrives_when_due = true});
  group.pass(1099);
  EXPECT_EQ(state()->ready(), 1U);
  group.pass(2);
  EXPECT_EQ(state()->ready(), 0U);
}

}  // namespace asterism::queues::queues_test
