// Properties of the registry under random commands, of which some arrive late and name an epoch that has ended.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "engine/runtime/sim/seeded_random.h"
#include "services/applications/registry.h"

namespace asterism::applications::registry_property_test {

enum class Kind { deploy, roll_back, start, stop, remove, move, assign, renew, claim, ready, release, write };
using Contents = std::map<Bytes, Bytes>;
using Records = std::map<std::string, Record>;

constexpr uint64_t seeds = 8, commands_per_seed = 500;
/// Some are prefixes of others, so that a scan with a wrong bound reaches a neighbour.
constexpr std::string_view names[] = {"a", "a1", "b"}, state_keys[] = {"", "1", "k", "kk", "\xff"};

Term number_term(uint64_t number) { return Term::integer(static_cast<int64_t>(number)); }

Contents contents_of(const OrderedMap& map) {
  Contents contents;
  EXPECT_TRUE(
      map.scan("", "\xff", [&](BytesView key, BytesView value) { return contents.emplace(key, value).second; }));
  return contents;
}

/// One applied command.
struct Step {
  Kind kind;
  std::string name;    // of the application
  NodeId node;         // that an assignment, a claim or a renewal names
  uint64_t epoch = 0;  // that the sender had seen
  Command command{};
  uint64_t prepared_at = 0;  // the last index that its sender had seen
  uint64_t index = 0;
  Record before{};  // of its application; without a name if there was none
  Result<Term> outcome{};
};

class History {
 public:
  explicit History(uint64_t seed) : seed_(seed), random_(seed) {}

  Step next() {
    while (random_.chance(0.2)) delayed_.push_back(prepare());
    Step step = prepare();
    if (!delayed_.empty() && random_.chance(0.25)) {
      std::swap(delayed_[random_.below(delayed_.size())], delayed_.back());
      step = delayed_.back();
      delayed_.pop_back();
    }
    step.index = ++index_;
    step.before = record_of(step.name);
    step.outcome = registry.apply(step.index, step.command);
    records.clear();
    for (const Record& record : registry.records().value()) records[record.name] = record;
    return step;
  }
  Record record_of(const std::string& name) const { return records.contains(name) ? records.at(name) : Record(); }
  std::string place() const { return fmt::format("seed {}, index {}", seed_, index_); }

  InMemoryMap map;
  Registry registry{map};
  Records records;

 private:
  Step prepare() {
    using enum Kind;
    constexpr Kind kinds[] = {deploy, deploy, roll_back, start, stop,  stop,    remove,  remove, move,  assign,
                              assign, assign, renew,     renew, claim, release, release, ready,  write, write};
    Step step{.kind = kinds[random_.below(std::size(kinds))],
              .name = std::string(names[random_.below(std::size(names))]),
              .node = {static_cast<uint32_t>(random_.between(1, 3))},
              .prepared_at = index_};
    const Record seen = record_of(step.name);
    step.epoch = seen.epoch;
    if ((step.kind == claim || step.kind == renew) && seen.holder && random_.chance(0.7)) step.node = seen.holder;
    if (step.kind == deploy && random_.chance(0.7)) step.node = {};
    step.command = command_for(step, seen);
    return step;
  }

  Command command_for(const Step& step, const Record& seen) {
    switch (step.kind) {
      case Kind::deploy:
        return command::Deploy{.name = step.name, .release = some_release(), .node = step.node};
      case Kind::roll_back:
        return command::RollBack{step.name};
      case Kind::start:
        return command::Start{step.name};
      case Kind::stop:
        return command::Stop{step.name};
      case Kind::remove:
        return command::Remove{step.name};
      case Kind::move:
        return command::Move{.name = step.name, .target = step.node};
      case Kind::assign:
        return command::Assign{step.name, step.node, step.epoch, registry.renewals(seen.holder).value()};
      case Kind::renew:
        return command::Renew{step.node};
      case Kind::claim:
        return command::Claim{step.name, step.node};
      case Kind::ready:
        return command::Ready{step.name, step.epoch, seen.version()};
      case Kind::release:
        return command::Release{step.name, step.epoch, random_.chance(0.2) ? "it has failed" : "", seen.version()};
      case Kind::write:
        return command::Write{step.name, step.epoch, changes()};
    }
  }

  StoredRelease some_release() {
    return {Term::map({{Term::binary("port"), number_term(random_.below(4))},
                       {Term::binary("move_back"), Term::boolean(random_.chance(0.5))},
                       {Term::binary("main"), number_term(random_.next())}})};
  }

  /// An instance names each key once in a write.
  std::vector<command::Write::Change> changes() {
    std::vector<command::Write::Change> made;
    for (const std::string_view key : state_keys) {
      if (random_.chance(0.5)) continue;
      made.push_back({.key = Bytes(key)});
      if (!random_.chance(0.3)) made.back().value = std::to_string(random_.below(2000));
    }
    return made;
  }

  uint64_t seed_;
  sim::SeededRandom random_;
  uint64_t index_ = 0;
  std::vector<Step> delayed_;
};

TEST(RegistryProperties, EpochsOnlyRiseAndEachHasOneHolder) {
  size_t takeovers = 0;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    History history(seed);
    Records latest;  // kept after a removal: an application of the same name must not repeat an epoch
    for (uint64_t i = 0; i < commands_per_seed; ++i) {
      const Step step = history.next();
      const Kind kind = step.kind;
      const bool begins_epoch = step.outcome && (kind == Kind::assign || kind == Kind::claim || kind == Kind::release ||
                                                 (kind == Kind::deploy && step.before.name.empty()));
      for (const auto& [name, record] : history.records) {
        const Record before = std::exchange(latest[name], record);
        if (begins_epoch && name == step.name) {
          ASSERT_EQ(record.epoch, step.index) << history.place();
          ASSERT_EQ(record.ready, 0U) << history.place();
          takeovers += before.holder && record.holder && before.holder != record.holder;
        } else {
          ASSERT_EQ(record.epoch, before.epoch) << history.place();
          ASSERT_EQ(record.holder.value, before.holder.value) << history.place();
        }
      }
    }
  }
  EXPECT_GT(takeovers, seeds);
}

TEST(RegistryProperties, OnlyTheHolderOfThePresentEpochIsServed) {
  size_t stale = 0;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    History history(seed);
    for (uint64_t i = 0; i < commands_per_seed; ++i) {
      const Step step = history.next();
      if (step.kind == Kind::claim) {
        const bool may_run = step.before.holder == step.node && !step.before.must_leave();
        ASSERT_EQ(step.outcome.has_value(), may_run) << history.place();
      }
      if (step.kind != Kind::write && step.kind != Kind::ready && step.kind != Kind::release) continue;
      ASSERT_EQ(step.outcome.has_value(), step.before.holder && step.before.epoch == step.epoch) << history.place();
      stale += step.before.holder && step.before.epoch != step.epoch;
      const Record after = history.record_of(step.name);
      const Query queries[] = {query::Read{step.name, step.epoch}, query::Keys{step.name, step.epoch}};
      for (const Query& query : queries)
        ASSERT_EQ(history.registry.answer(query).has_value(), after.holder && after.epoch == step.epoch)
            << history.place();
    }
  }
  EXPECT_GT(stale, seeds);
}

TEST(RegistryProperties, ATakeoverFailsIfTheLeaseWasExtendedMeanwhile) {
  size_t defeated = 0;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    History history(seed);
    std::map<NodeId, uint64_t> extended_at;  // the index of the node's last renewal, claim or assignment
    for (uint64_t i = 0; i < commands_per_seed; ++i) {
      const Step step = history.next();
      if (step.kind == Kind::assign && !step.before.name.empty()) {
        const bool same_epoch = step.before.epoch <= step.prepared_at;
        const bool extended = step.before.holder && extended_at[step.before.holder] > step.prepared_at;
        ASSERT_EQ(step.outcome.has_value(), same_epoch && !extended) << history.place();
        defeated += same_epoch && extended;
      }
      if (step.outcome && (step.kind == Kind::assign || step.kind == Kind::claim))
        extended_at[history.record_of(step.name).holder] = step.index;
      if (step.kind != Kind::renew) continue;
      extended_at[step.node] = step.index;
      std::map<std::string, uint64_t> held, renewed;  // epochs by name
      for (const auto& [name, record] : history.records)
        if (record.holder == step.node) held[name] = record.epoch;
      for (const Renewal::Lease& lease : Renewal::from(step.outcome.value()).leases) renewed[lease.name] = lease.epoch;
      ASSERT_EQ(renewed, held) << history.place();
    }
  }
  EXPECT_GT(defeated, 0U);
}

/// What the accepted commands have stored for one application.
struct Stored {
  std::vector<Term> releases;  // oldest first
  Contents state;

  void take(const Step& step) {
    if (step.kind == Kind::deploy) releases.push_back(std::get<command::Deploy>(step.command).release.map);
    if (releases.size() > Registry::versions_max) releases.erase(releases.begin());
    if (step.kind == Kind::roll_back) releases.pop_back();
    if (step.kind != Kind::write) return;
    for (const auto& [key, value] : std::get<command::Write>(step.command).changes) {
      state.erase(key);
      if (value) state.emplace(key, *value);
    }
  }

  void compare(const Registry& registry, const Record& record) const {
    ASSERT_EQ(record.versions.size(), releases.size());
    for (size_t i = 0; i < releases.size(); ++i)
      ASSERT_TRUE(registry.answer(query::Code{record.name, record.versions[i]}).value_or(Term()) == releases[i]);
    ASSERT_EQ(record.port, releases.back().find("port")->number());
    size_t bytes = 0;
    for (const auto& [key, value] : state) bytes += key.size() + value.size();
    ASSERT_EQ(record.state_bytes, bytes);
    ASSERT_EQ(record.state_keys, state.size());
    if (!record.holder) return;
    Contents found;
    const StateKeys listed = StateKeys::from(registry.answer(query::Keys{record.name, record.epoch}).value());
    for (const Bytes& key : listed.keys)
      found.emplace(key, registry.answer(query::Read{record.name, record.epoch, key})->text());
    ASSERT_EQ(found, state);
  }
};

TEST(RegistryProperties, TheMapHoldsWhatWasAcceptedAndNothingOfRemovedApplications) {
  size_t removed_with_state = 0;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    History history(seed);
    std::map<std::string, Stored> model;
    for (uint64_t i = 0; i < commands_per_seed; ++i) {
      const Step step = history.next();
      const std::string& name = step.name;
      SCOPED_TRACE(history.place());
      if (step.outcome && step.kind == Kind::remove) {
        ASSERT_FALSE(step.before.holder);
        removed_with_state += !model.at(name).state.empty();
        model.erase(name);
      } else if (step.outcome && step.kind != Kind::renew) {
        model[name].take(step);
      }
      ASSERT_EQ(history.records.size(), model.size());
      size_t entries = 0;
      std::set<int64_t> ports;
      for (const auto& [each, record] : history.records) {
        const Stored& stored = model.at(each);
        ASSERT_NO_FATAL_FAILURE(stored.compare(history.registry, record));
        ASSERT_TRUE(record.port == 0 || ports.insert(record.port).second);
        entries += 1 + stored.releases.size() + stored.state.size();
      }
      for (const uint32_t node : {1, 2, 3}) entries += history.registry.renewals({node}).value() > 0;
      ASSERT_EQ(history.map.size(), entries);
    }
  }
  EXPECT_GT(removed_with_state, seeds);
}

TEST(RegistryProperties, AReplicaThatRestartsAndSkipsRejectedCommandsHasTheSameBytes) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    History history(seed);
    InMemoryMap replica;
    for (uint64_t i = 0; i < commands_per_seed; ++i) {
      const Step step = history.next();
      if (step.outcome) {
        const auto outcome = Registry(replica).apply(step.index, decode_command(encode_command(step.command)).value());
        ASSERT_TRUE(outcome && *outcome == *step.outcome) << history.place();
      }
      ASSERT_EQ(contents_of(replica), contents_of(history.map)) << history.place();
    }
  }
}

}  // namespace asterism::applications::registry_property_test
