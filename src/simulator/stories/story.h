// The stories of `asterism sim --story`: each shows one idea in a run of real nodes.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "engine/base/defects.h"
#include "engine/base/time.h"
#include "simulator/stories/knobs.h"

namespace asterism::simulation {

/// What happened in one run. Times count from the story's beginning; machines are indexes into `machines`.
struct Story {
  struct Machine {
    std::string name;
    bool is_client = false;
  };
  struct Line {
    Duration at{};
    std::string text;
    std::map<size_t, std::string> holds{};  // what each machine has by then, in a few words
  };
  struct Fault {
    /// A cut has the two ends of a link, a death has one machine, and healing ends all cuts.
    enum class Kind : uint8_t { cut, heal, death };
    Duration at{};
    Kind kind{};
    std::vector<size_t> machines;
  };
  struct Message {
    Duration at{};
    size_t from = 0, to = 0;
    std::string what;
    bool is_blocked = false;  // it was sent into a cut, or to a dead machine
  };

  std::vector<Machine> machines;
  std::vector<Line> lines;
  std::vector<Fault> faults;
  std::vector<Message> messages;
  std::string outcome;  // a word or two, which the knobs change
  std::string failure;  // why the story's point did not come about; empty where it did
};

struct StoryPlan {
  uint64_t seed = 1;
  Defects defects{};
  Knobs knobs{};
};

struct StoryEntry {
  std::string_view name, idea;
  /// Computes for up to some seconds, so a node must not call it. The same plan gives the same story.
  Story (*run)(const StoryPlan& plan);
  std::vector<Knob> knobs;
};

std::span<const StoryEntry> all_stories();
/// Null where there is none.
const StoryEntry* find_story(std::string_view name);

/// One line each, in the formats of docs/learn/stories.md.
std::string stories_as_json();
std::string story_as_json(std::string_view name, uint64_t seed, const Story& story);

}  // namespace asterism::simulation
