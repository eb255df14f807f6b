// Entries that earlier releases have proposed.
#include "services/queues/store/test_random_commands.h"

namespace asterism::queues::queues_test {
namespace {

/// What both replicas tell, without the fields by which one of them packs.
Bytes without_packing(Result<proto::Outcome> outcome) {
  if (!outcome) return outcome.error().message;
  for (proto::Lane& lane : *outcome->mutable_queue()->mutable_state()->mutable_lanes()) {
    lane.clear_unpacked();
    lane.clear_unpacked_bytes();
  }
  return outcome->SerializeAsString();
}

Bytes all_browsed(const Replica& replica, BytesView queue) {
  proto::Question question;
  *question.mutable_queue() = about(queue).queue();
  question.mutable_browse()->set_with_delayed(true);
  Bytes all;
  for (auto page = replica.queues->answer(question); page && *page; page = replica.queues->answer(question)) {
    for (const Bytes& message : (*page)->messages()) all += message;
    if (!(*page)->has_rest()) break;
    *question.mutable_browse() = (*page)->rest();
  }
  return all;
}

TEST(QueueStoreAtRandom, PacksChangeNoOutcomeAndNoDelivery) {
  size_t most_packs = 0;
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    std::mt19937 random(seed);
    Replica packing, plain;
    // The backlog of an earlier release is followed by packs.
    packing.feature_level = plain.feature_level = 17;
    std::vector<proto::Handle> handles;
    constexpr uint64_t holder = 1;
    const auto take = [&](const proto::Command& command) {
      const Result<proto::Outcome> outcome = packing.take(command);
      ASSERT_EQ(without_packing(outcome), without_packing(plain.take(command))) << "seed " << seed;
      for (int i = 0; outcome && i < outcome->leased_size(); ++i) handles.push_back(outcome->leased(i).handle());
    };
    take(opening(holder));
    for (uint64_t step = 1; step <= 500; ++step) {
      proto::Command command = random() % 3 < seed % 3 ? random_addition(random, holder, step, handles)
                                                       : random_command(random, holder, step, plain.queues->records());
      if (command.has_enqueue()) {
        const Bytes given = command.enqueue().messages(0);
        Message message = Message::decode(given).value();
        for (int i = 0; i < 20; ++i) {
          const Bytes body = fmt::format("{} {} {}", step, i, Bytes(random() % 12'000, 'x'));
          message.body = body;
          command.mutable_enqueue()->add_messages(message.encode());
        }
      }
      take(command);
      for (Replica* each : {&packing, &plain}) each->pass(static_cast<int64_t>(step % 7));
      if (step == 50) packing.feature_level = 18;
      if (step % 37 == 0) packing.restart();
      if (step % 25 != 0) continue;
      proto::Question deliveries;
      deliveries.set_holder(holder);
      deliveries.set_deliveries_after(0);
      const auto delivered = [&](const Replica& replica) {
        return replica.queues->answer(deliveries).value().value_or(proto::Answer()).SerializeAsString();
      };
      ASSERT_TRUE(delivered(packing) == delivered(plain)) << "seed " << seed;
      for (const char* queue : {"a", "b", "c"}) ASSERT_TRUE(all_browsed(packing, queue) == all_browsed(plain, queue));
      most_packs = std::max(most_packs, packing.queues->records().first_pairs(key::of(key::pack), "", 100)->size());
      ASSERT_TRUE(plain.queues->records().first_pairs(key::of(key::pack), "", 1)->empty());
    }
  }
  EXPECT_GT(most_packs, 20u);
}

TEST_F(QueueStore, AnEntryOfLevel18KeepsNoDeadLetter) {
  group.feature_level = 18;
  const FieldTable arguments{
      {{"x-dead-letter-strategy", Field::of_text("at-least-once")}, number("x-message-ttl", 0), to_dead_letters}};
  proto::Command command = declaration("q", arguments);
  command.mutable_declare()->mutable_definition()->set_arguments(arguments.encode());
  must(command);
  publish("a");
  EXPECT_EQ(death_reasons(), "expired");
  EXPECT_EQ(group.queues->records().letter_keepers().size(), 0U);
}

}  // namespace
}  // namespace asterism::queues::queues_test
