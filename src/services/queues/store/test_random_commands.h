// Random commands about three queues, for tests.
#pragma once

#include <random>

#include "services/queues/store/test_replica.h"

namespace asterism::queues::queues_test {

/// Leases, selectors, and messages with groups, deduplication or delays.
inline proto::Command random_addition(std::mt19937& random, uint64_t holder, uint64_t step,
                                      std::vector<proto::Handle>& handles) {
  const std::string queue(1, static_cast<char>('a' + random() % 3));
  proto::Command command = about(queue);
  const uint32_t choice = random() % 100;
  if (choice < 50) {
    const auto priority = static_cast<uint8_t>(random() % 3);
    const Bytes properties = Properties{.priority = priority}.encode(), id = std::to_string(random() % 50);
    Message message{
        .properties = properties, .body = "body", .priority = priority, .group = BytesView("xy").substr(random() % 3)};
    if (random() % 4 == 0) message.deduplication_id = id;
    if (random() % 4 == 0) message.due_us = 1'000'000 + static_cast<int64_t>(step * 3000 + random() % 50'000);
    command.mutable_enqueue()->add_messages(message.encode());
  } else if (choice < 55) {
    command = consumption(queue, {holder, step}, 1 + random() % 3);
    command.mutable_consume()->set_selector(fmt::format("JMSPriority = {}", random() % 3));
  } else if (choice < 80 || handles.empty()) {
    proto::Command::Receive& wanted = *command.mutable_receive();
    wanted.set_most(1 + random() % 3);
    wanted.set_lease_ms(random() % 60);
    wanted.set_deliveries_max(random() % 3);
    wanted.set_dead_letter_queue("dead");
    if (random() % 4 == 0) wanted.set_attempt("attempt");
  } else {
    auto& change = *command.mutable_change_leases()->add_changes();
    *change.mutable_handle() = handles[handles.size() - 1 - random() % std::min<size_t>(handles.size(), 5)];
    if (random() % 2 == 0) change.set_lease_ms(random() % 60);
  }
  return command;
}

inline proto::Command random_command(std::mt19937& random, uint64_t holder, uint64_t step, const Records& records) {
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
        Message{.properties = Properties().encode(), .body = "body", .priority = static_cast<uint8_t>(random() % 3)}
            .encode());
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

}  // namespace asterism::queues::queues_test
