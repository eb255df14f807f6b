// The stories, for their table in story.cc. Each has a file of its name.
#pragma once

#include "simulator/stories/story.h"

namespace asterism::simulation {

class Stage;

void play_stale_read(Stage& stage);
void play_conflicting_writes(Stage& stage);
void play_cap(Stage& stage);
void play_hot_shard(Stage& stage);
void play_lock_race(Stage& stage);
void play_lost_machine_job(Stage& stage);
void play_lost_machine_application(Stage& stage);
void play_double_spend(Stage& stage);
/// Runs miners, not a cluster, and so needs no stage.
Story record_majority_attack(uint64_t seed, Defects defects);

}  // namespace asterism::simulation
