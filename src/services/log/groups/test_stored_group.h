// One group with its store and its time, as a coordinator runs it: for tests.
#pragma once

#include "engine/base/assert.h"
#include "services/log/groups/live_group.h"
#include "services/log/groups/stored_groups.h"
#include "services/log/groups/test_catalog.h"

namespace asterism::log {

struct StoredTestGroup {
  TestCatalog topics;
  Instant now{1'000'000'000};
  size_t bytes_max = SIZE_MAX;
  InMemoryMap map;
  StoredGroups stored{map};
  std::unique_ptr<LiveGroup> group;
  uint64_t tickets = 0;

  StoredTestGroup() { restart(); }

  /// Another coordinator takes over. What was not stored is lost.
  void restart() {
    const auto admit = [this](size_t bytes, bool) {
      return bytes <= bytes_max ? LogError::none : LogError::group_full;
    };
    group = std::make_unique<LiveGroup>(GroupSurroundings{topics, admit}, stored.generation("g").value(),
                                        stored.assigned_members("g").value(), now);
  }
  /// Stores what the steps since the last call have changed, and returns it with their answers.
  GroupOutput store() {
    GroupOutput output = group->take();
    if (!output.has_change()) return output;
    GroupChange change{"g", 1, false, {}, {}};
    if (output.store) change.generation.push_back(*output.store);
    if (output.assigned) change.assigned.push_back(*output.assigned);
    const Status applied = stored.apply(change.encode());
    ASSERT(applied.has_value());
    return output;
  }
  /// For the next request. Its client sees all topics but those named "secret…".
  ConsumerGroup::Joining by(int16_t version) {
    ++tickets;
    return {tickets,  version, "id" + std::to_string(tickets),
            "client", "/host", [](std::string_view name) { return !name.starts_with("secret"); }};
  }
  GroupDescription describe() const {
    return group->describe([](std::string_view) { return true; });
  }
};

}  // namespace asterism::log
