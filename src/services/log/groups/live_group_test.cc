// Consumers of both protocols come and go at random, while answers are lost, topics change and coordinators fail.
#include "services/log/groups/live_group.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "services/log/groups/test_stored_group.h"

namespace asterism::log {
namespace live_group_test {

using Partitions = std::set<GroupPartition>;

const std::vector<std::string> topic_names{"a", "b", "c"};

enum class Kind : uint8_t { stopped, assigned, eager, cooperative };

struct Consumer {
  Kind kind = Kind::stopped;
  std::optional<std::string> instance;
  std::vector<std::string> topics;
  std::string id;
  int32_t epoch = 0;
  Partitions reading;
  std::optional<uint64_t> ticket;  // of the request whose answer it waits for

  // Of the new protocol.
  std::optional<Partitions> told;  // and not yet followed
  bool acknowledges = false, sends_all = true;

  // Of the classic protocol.
  enum class Next : uint8_t { join, sync, heartbeat } next = Next::join;
  std::vector<JoinAnswer::Member> led;
  uint64_t assigned_in = 0;  // the catalog's version, if it leads
};

class World : public StoredTestGroup {
 public:
  std::vector<Consumer> consumers{6};
  size_t conversions = 0;

  explicit World(uint32_t seed) : random_(seed), assignor_(seed % 3 == 0 ? "range" : "uniform") {
    for (const std::string& name : topic_names) topics.set(name, 4);
  }

  void disturb() {
    Consumer& consumer = consumers[random_() % consumers.size()];
    const std::string& topic = topic_names[random_() % topic_names.size()];
    if (one_in(30)) consumer.kind == Kind::stopped ? start(consumer) : stop(consumer);
    if (one_in(150)) topics.set(topic, static_cast<int32_t>(topics.partitions(topic).size() + 2));
    if (one_in(300)) topics.drop(topic);
    if (one_in(100) && consumer.kind == Kind::assigned) {
      choose_topics(consumer);
      consumer.sends_all = true;
    }
    act(consumer);
    // The coordinator fails before it has stored the step.
    if (one_in(80)) {
      restart();
      for (Consumer& each : consumers) lose_answer(each);
    }
    deliver(true);
    if (one_in(15)) pass_second();
  }

  void pass_second() {
    now = now + 1s;
    for (Consumer& consumer : consumers) {
      act(consumer);
      deliver(false);
    }
    if (group->next_deadline() <= now) group->advance(now);
    deliver(false);
  }

  /// All partitions to which a consumer subscribes are read, each by one that subscribes to it.
  bool has_converged() const {
    Partitions unread;
    for (const Consumer& consumer : consumers) unread.merge(subscribed_by(consumer.topics));
    for (const Consumer& consumer : consumers)
      for (const GroupPartition& partition : consumer.reading) {
        if (!subscribed_by(consumer.topics).contains(partition)) return false;
        unread.erase(partition);
      }
    const auto running =
        std::ranges::count_if(consumers, [](const Consumer& each) { return each.kind != Kind::stopped; });
    const GroupDescription described = describe();
    return unread.empty() && std::ssize(described.members) == running &&
           described.state == (running > 0 ? "Stable" : "Empty");
  }

 private:
  bool one_in(uint32_t count) { return random_() % count == 0; }

  Partitions subscribed_by(const std::vector<std::string>& names) const {
    Partitions all;
    for (const std::string& name : names) std::ranges::copy(topics.partitions(name), std::inserter(all, all.end()));
    return all;
  }
  Partitions identify(const std::vector<NamedPartitions>& named) const {
    Partitions all;
    for (const NamedPartitions& each : named)
      for (const GroupPartition& partition : topics.partitions(each.topic))
        if (std::ranges::count(each.indexes, partition.index) > 0) all.insert(partition);
    return all;
  }
  std::vector<NamedPartitions> name(const Partitions& partitions) const {
    std::vector<NamedPartitions> named;
    for (const GroupPartition& each : partitions)
      if (const auto topic = topics.name_of(each.topic)) named.push_back({*topic, {each.index}});
    return named;
  }

  void choose_topics(Consumer& consumer) {
    consumer.topics.clear();
    std::ranges::copy_if(topic_names, std::back_inserter(consumer.topics), [&](const auto&) { return !one_in(4); });
  }
  void start(Consumer& consumer) {
    consumer.kind = static_cast<Kind>(1 + random_() % 3);
    if (&consumer < &consumers[2]) consumer.instance = std::to_string(&consumer - consumers.data());
    if (consumer.kind == Kind::assigned) consumer.id = by(0).new_id;
    choose_topics(consumer);
  }
  void stop(Consumer& consumer) {
    const Consumer was = std::exchange(consumer, {});
    if (one_in(4)) return;  // it crashed
    if (was.kind == Kind::assigned)
      group->heartbeat(now, by(1),
                       {.member_id = was.id, .member_epoch = was.instance ? -2 : -1, .instance_id = was.instance});
    else if (!was.instance)
      group->leave(now, {{was.id, {}}});
  }

  void act(Consumer& consumer) {
    if (consumer.kind == Kind::stopped || consumer.ticket) return;
    consumer.kind == Kind::assigned ? act_assigned(consumer) : act_classic(consumer);
  }

  void act_assigned(Consumer& consumer) {
    if (consumer.told && !one_in(3)) {
      read(consumer, *std::exchange(consumer.told, {}));
      consumer.acknowledges = true;
    }
    MemberHeartbeat request{.member_id = consumer.id, .member_epoch = consumer.epoch, .instance_id = consumer.instance};
    if (consumer.sends_all) {
      request.rebalance_timeout_ms = 60'000;
      request.topics = consumer.topics;
      request.assignor = assignor_;
    }
    if (consumer.sends_all || consumer.acknowledges)
      request.owned.emplace(consumer.reading.begin(), consumer.reading.end());
    // What it reports in full is what it reads until the answer tells it more.
    if (consumer.sends_all) consumer.told.reset();
    group->heartbeat(now, by(1), std::move(request));
    consumer.ticket = tickets;
  }

  void act_classic(Consumer& consumer) {
    const MemberClaim claim{"g", consumer.epoch, consumer.id, consumer.instance};
    if (consumer.next == Consumer::Next::heartbeat) {
      const LogError error = group->heartbeat(now, claim);
      const bool sees_new_topics = !consumer.led.empty() && consumer.assigned_in != topics.version();
      if (error != LogError::none || sees_new_topics) join_again(consumer, error);
      return;
    }
    if (consumer.next == Consumer::Next::sync) {
      group->sync(now, by(5).ticket, {claim, "consumer", "range", assign(consumer.led)});
    } else {
      if (consumer.kind == Kind::eager) consumer.reading.clear();
      const kafka::Blob metadata =
          encode_payload(ConsumerSubscription{1, consumer.topics, {}, name(consumer.reading), -1, {}});
      group->join(now, by(5), {"g", 30'000, 60'000, consumer.id, consumer.instance, "consumer", {{"range", metadata}}});
      consumer.assigned_in = topics.version();
    }
    consumer.ticket = tickets;
  }

  /// As a cooperative assignor: a partition that another member still reads goes to nobody.
  std::vector<SyncRequest::Assignment> assign(const std::vector<JoinAnswer::Member>& members) const {
    std::map<GroupPartition, std::vector<size_t>> candidates;
    std::map<GroupPartition, size_t> readers;
    for (size_t i = 0; i < members.size(); ++i) {
      const auto subscription = decode_payload<ConsumerSubscription>(members[i].metadata).value();
      for (const GroupPartition& each : subscribed_by(subscription.topics)) candidates[each].push_back(i);
      for (const GroupPartition& each : identify(subscription.owned)) readers[each] = i;
    }
    std::vector<Partitions> shares(members.size());
    for (const auto& [partition, among] : candidates) {
      const size_t chosen = among[static_cast<size_t>(partition.index) % among.size()];
      if (readers.try_emplace(partition, chosen).first->second == chosen) shares[chosen].insert(partition);
    }
    std::vector<SyncRequest::Assignment> assignments;
    for (size_t i = 0; i < members.size(); ++i)
      assignments.push_back({members[i].member_id, encode_payload(ConsumerAssignment{0, name(shares[i]), {}})});
    return assignments;
  }

  void read(Consumer& consumer, Partitions partitions) {
    for (const Consumer& other : consumers)
      for (const GroupPartition& partition : partitions)
        EXPECT_TRUE(&other == &consumer || !other.reading.contains(partition))
            << consumer.id << " and " << other.id << " read partition " << partition.index;
    consumer.reading = std::move(partitions);
  }

  static void join_again(Consumer& consumer, LogError error) {
    consumer.next = Consumer::Next::join;
    if (error == LogError::none || error == LogError::rebalancing) return;
    consumer.reading.clear();
    if (error != LogError::wrong_generation) consumer.id.clear();
  }
  static void lose_answer(Consumer& consumer) {
    if (!std::exchange(consumer.ticket, {})) return;
    consumer.sends_all = true;
    consumer.next = Consumer::Next::join;
  }

  void hear(Consumer& consumer, const MemberAnswer& answer) {
    consumer.sends_all = answer.error != LogError::none;
    consumer.acknowledges = false;
    if (answer.error != LogError::none) {
      EXPECT_EQ(consumer.epoch, 0) << "a member that was alive has been fenced: " << answer.reason;
      return;
    }
    consumer.epoch = answer.member_epoch;
    if (answer.assignment) consumer.told.emplace(answer.assignment->begin(), answer.assignment->end());
  }
  void hear(Consumer& consumer, const JoinAnswer& answer) {
    if (answer.error != LogError::none && answer.error != LogError::member_id_required)
      return join_again(consumer, answer.error);
    consumer.id = answer.member_id;
    consumer.epoch = answer.generation_id;
    consumer.led = answer.members;
    if (answer.error == LogError::none) consumer.next = Consumer::Next::sync;
  }
  void hear(Consumer& consumer, const SyncAnswer& answer) {
    if (answer.error != LogError::none) return join_again(consumer, answer.error);
    const auto assignment = decode_payload<ConsumerAssignment>(answer.assignment).value_or(ConsumerAssignment());
    const Partitions partitions = identify(assignment.partitions);
    consumer.next =
        std::ranges::includes(partitions, consumer.reading) ? Consumer::Next::heartbeat : Consumer::Next::join;
    read(consumer, partitions);
  }

  void deliver(bool may_lose) {
    const GroupOutput output = store();
    conversions += std::exchange(was_assigned_, group->is_assigned()) != group->is_assigned() && group->has_members();
    const auto give = [&](const auto& answers) {
      for (const auto& [ticket, answer] : answers)
        for (Consumer& consumer : consumers) {
          if (consumer.ticket != ticket) continue;
          if (may_lose && one_in(10)) lose_answer(consumer);
          if (std::exchange(consumer.ticket, {})) hear(consumer, answer);
        }
    };
    give(output.joined);
    give(output.synced);
    give(output.told);
  }

  std::mt19937 random_;
  const std::string assignor_;
  bool was_assigned_ = false;
};

TEST(LiveGroup, NoPartitionHasTwoReadersAndAllGetOne) {
  size_t conversions = 0;
  for (uint32_t seed = 0; seed < 150 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    World world(seed);
    for (int round = 0; round < 3; ++round) {
      for (int step = 0; step < 600 && !HasFailure(); ++step) world.disturb();
      // Members that crashed take a session to go, and a classic rebalance may wait for an id that was lost.
      for (int second = 0; second < 150 && !world.has_converged(); ++second) world.pass_second();
      ASSERT_TRUE(world.has_converged()) << world.describe().state;
    }
    conversions += world.conversions;
  }
  EXPECT_GT(conversions, 300u);
}

}  // namespace live_group_test
}  // namespace asterism::log
