// A group of queues in memory, and commands for it, for the tests of the state machine.
#pragma once

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "services/queues/store/policy.h"
#include "services/queues/store/queues.h"

namespace asterism::queues::queues_test {

using Settle = proto::Command::Settle;

inline constexpr uint64_t first_holder = 11, second_holder = 22;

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
  std::map<Discard, uint64_t> discarded;
  std::optional<uint32_t> unreachable_group;  // its outbox is full
  size_t timers_run = 0;
  FeatureLevel feature_level = newest_feature_level;
  bool owns_queues = true, is_settling = false;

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
  FeatureLevel level() const override { return feature_level; }
  void wake(BytesView) override {}
  Status run_at(BytesView name, WallTime time, const proto::Command& command) override {
    timers_[Bytes(name)] = {time.us, command};
    return {};
  }
  Status run_never(BytesView name) override {
    timers_.erase(Bytes(name));
    return {};
  }
  Status send(const proto::Command& command, std::optional<uint32_t> group) override {
    if (group && group == unreachable_group) return fail(ErrorCode::overloaded, "the outbox is full");
    sent.push_back(command);
    return {};
  }
  void call_caretaker() override {}
  bool owns(BytesView) const override { return owns_queues; }
  bool awaits_split() const override { return is_settling; }
  void note_discard(Discard reason, const proto::QueueName&, uint64_t messages) override {
    discarded[reason] += messages;
  }

  int64_t now_us_ = 1'000'000;
  std::map<Bytes, std::pair<int64_t, proto::Command>> timers_;
};

inline proto::Command about(BytesView queue, uint64_t holder = 0) {
  proto::Command command;
  command.mutable_queue()->set_vhost("/");
  command.mutable_queue()->set_name(Bytes(queue));
  command.set_holder(holder);
  return command;
}

inline proto::Command opening(uint64_t holder) {
  proto::Command command = about("", holder);
  command.set_open_holder(1);
  return command;
}

inline proto::Command declaration(BytesView queue, const FieldTable& arguments) {
  proto::Command command = about(queue);
  *command.mutable_declare()->mutable_definition()->mutable_policy() =
      policy_of(command.queue(), arguments.encode()).value();
  return command;
}

inline proto::Command consumption(BytesView queue, ConsumerId id, uint32_t window, int64_t priority = 0) {
  proto::Command command = about(queue, id.holder);
  command.mutable_consume()->set_number(id.number);
  command.mutable_consume()->set_window(window);
  command.mutable_consume()->set_priority(priority);
  return command;
}

inline proto::Command settlement(uint64_t holder, Settle::Kind kind, std::vector<uint64_t> deliveries) {
  proto::Command command = about("", holder);
  command.mutable_settle()->set_kind(kind);
  command.mutable_settle()->mutable_deliveries()->Add(deliveries.begin(), deliveries.end());
  return command;
}

inline proto::Command dropping(uint64_t holder) {
  proto::Command command = about("", holder);
  command.set_drop_holder(true);
  return command;
}

inline std::pair<Bytes, Field> number(const char* name, int64_t value) { return {name, Field::of_integer(value)}; }
inline const std::pair<Bytes, Field> to_dead_letters{"x-dead-letter-exchange", Field::of_text("dead")};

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

  /// The bodies, each with its number of deliveries. Their handles are kept.
  std::string receive(uint32_t most, proto::Command::Receive wanted = {}) {
    wanted.set_most(most);
    wanted.set_lease_ms(100);
    proto::Command command = about("q");
    *command.mutable_receive() = wanted;
    std::vector<std::string> all;
    const proto::Outcome outcome = must(command);
    for (const proto::Leased& each : outcome.leased()) {
      all.push_back(fmt::format("{}{}", Message::decode(each.message())->body, each.handle().deliveries()));
      handles_[all.back()] = each.handle();
    }
    return fmt::to_string(fmt::join(all, " "));
  }
  proto::Outcome::LeaseChange change_lease(const std::string& received, std::optional<uint64_t> lease_ms = {}) {
    proto::Command command = about("q");
    auto& change = *command.mutable_change_leases()->add_changes();
    *change.mutable_handle() = handles_.at(received);
    if (lease_ms) change.set_lease_ms(*lease_ms);
    return must(command).lease_changes(0);
  }

  Replica group;

 private:
  std::map<std::string, proto::Handle> handles_;
  std::map<uint64_t, uint64_t> read_;
};

}  // namespace asterism::queues::queues_test
