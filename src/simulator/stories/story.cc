#include "simulator/stories/story.h"

#include <boost/json.hpp>

#include "built.h"
#include "simulator/stories/plays.h"
#include "simulator/stories/stage.h"

namespace asterism::simulation {
namespace {

template <void (*play)(Stage&)>
Story on_stage(uint64_t seed, Defects defects) {
  Stage stage(seed, std::move(defects));
  play(stage);
  return stage.finish();
}

/// A story lies in the folder of the service that it needs.
std::vector<StoryEntry> built_stories() {
  std::vector<StoryEntry> all;
  all.push_back({"stale-read", "A read at ONE misses a write that a read at QUORUM sees", on_stage<play_stale_read>});
  all.push_back({"conflicting-writes", "Both sides of a partition write one row, and its columns merge",
                 on_stage<play_conflicting_writes>});
  if constexpr (built::keys) {
    all.push_back({"cap", "In the same partition tables stay available, and keys stay consistent", on_stage<play_cap>});
    all.push_back({"hot-shard", "Hashing spreads keys, and the balancer relieves the node of a hot shard",
                   on_stage<play_hot_shard>});
    all.push_back({"lock-race", "Consensus gives a lock to one of two clients, also while the leader dies",
                   on_stage<play_lock_race>});
  }
  if constexpr (built::jobs)
    all.push_back(
        {"lost-machine-job", "A job repeats the tasks of a machine that dies", on_stage<play_lost_machine_job>});
  if constexpr (built::applications)
    all.push_back({"lost-machine-application", "An application goes on at another node, with its saved state",
                   on_stage<play_lost_machine_application>});
  if constexpr (built::ledgers) {
    all.push_back(
        {"double-spend", "Of two payments with the same nonce, one is in the chain", on_stage<play_double_spend>});
    all.push_back({"majority-attack", "A miner with most of the work takes a payment back", record_majority_attack});
  }
  return all;
}

}  // namespace

std::span<const StoryEntry> all_stories() {
  static const std::vector<StoryEntry> stories = built_stories();
  return stories;
}

const StoryEntry* find_story(std::string_view name) {
  const std::span<const StoryEntry> stories = all_stories();
  const auto found = std::ranges::find(stories, name, &StoryEntry::name);
  return found == stories.end() ? nullptr : &*found;
}

std::string stories_as_json() {
  boost::json::array stories;
  for (const StoryEntry& entry : all_stories())
    stories.push_back(boost::json::object{{"name", entry.name}, {"idea", entry.idea}});
  return boost::json::serialize(stories);
}

std::string story_as_json(std::string_view name, uint64_t seed, const Story& story) {
  using boost::json::object;
  constexpr std::array fault_names{"cut", "heal", "death"};
  boost::json::array machines, lines, faults, messages;
  for (const Story::Machine& machine : story.machines)
    machines.push_back(object{{"name", machine.name}, {"kind", machine.is_client ? "client" : "node"}});
  for (const Story::Line& line : story.lines) lines.push_back(object{{"time_us", line.at / 1us}, {"text", line.text}});
  for (const Story::Fault& fault : story.faults) {
    boost::json::array names;
    for (const size_t machine : fault.machines) names.emplace_back(story.machines[machine].name);
    faults.push_back(object{
        {"time_us", fault.at / 1us}, {"what", fault_names[static_cast<size_t>(fault.kind)]}, {"machines", names}});
  }
  for (const Story::Message& message : story.messages)
    messages.push_back(object{{"time_us", message.at / 1us},
                              {"from", story.machines[message.from].name},
                              {"to", story.machines[message.to].name},
                              {"what", message.what},
                              {"blocked", message.is_blocked}});
  object all{{"story", name}, {"seed", seed}, {"ok", story.failure.empty()}};
  if (!story.failure.empty()) all["failure"] = story.failure;
  all["machines"] = std::move(machines);
  all["lines"] = std::move(lines);
  all["faults"] = std::move(faults);
  all["messages"] = std::move(messages);
  return boost::json::serialize(all);
}

}  // namespace asterism::simulation
