#include "services/queues/limits.h"
#include "services/queues/store/test_replica.h"

namespace asterism::queues::queues_test {

class LargeBodies : public QueueStore {
 protected:
  static constexpr size_t pieces = 16;

  void upload(uint64_t id) {
    proto::Command command = about("", first_holder);
    command.mutable_piece()->set_large_body(id);
    command.mutable_piece()->set_content("piece");
    for (size_t index = 0; index < pieces; ++index) must(command);
  }
  static proto::Command arrival(uint64_t id, Message message = {}) {
    message.large_body_bytes = pieces * body_piece_bytes;
    message.large_body_id = id;
    proto::Command command = about("q", first_holder);
    command.mutable_enqueue()->add_messages(message.encode());
    command.mutable_enqueue()->set_large_body(id);
    return command;
  }
  void send(uint64_t id, const Message& message = {}) {
    upload(id);
    must(arrival(id, message));
  }
  size_t stored_bodies() const {
    const size_t stored = std::ranges::count(group.contents(), "piece", &Records::Pairs::value_type::second);
    EXPECT_EQ(stored, head().large_bodies() * pieces);
    return stored / pieces;
  }
};

TEST_F(LargeBodies, ABodyEndsWithItsMessageAndNotWithItsHolder) {
  declare();
  send(1);
  send(2);
  send(3, {.due_us = INT64_MAX / 2});
  upload(4);
  must(dropping(first_holder));
  EXPECT_EQ(stored_bodies(), 3U);
  EXPECT_EQ(state()->ready_bytes(), 2 * pieces * body_piece_bytes);
  must(consumption("q", {second_holder, 1}, 1));
  proto::Command purge = about("q");
  purge.set_purge(true);
  must(purge);
  EXPECT_EQ(stored_bodies(), 1U);
  must(settlement(second_holder, Settle::ACKNOWLEDGE, {1}));
  EXPECT_EQ(stored_bodies(), 0U);
  EXPECT_EQ(head().backlog_bytes(), 0U);
}

TEST_F(LargeBodies, TheBodyOfAMessageThatNoQueueKeepsIsDeleted) {
  send(1);
  declare({{number("x-max-length", 2), {"x-overflow", Field::of_text("reject-publish")}}});
  send(2, {.ttl_ms = 0});
  send(3, {.deduplication_id = "same"});
  send(4, {.deduplication_id = "same"});
  EXPECT_FALSE(group.take(arrival(3)));
  publish("a");
  send(5);
  EXPECT_EQ(stored_bodies(), 1U);
}

}  // namespace asterism::queues::queues_test
