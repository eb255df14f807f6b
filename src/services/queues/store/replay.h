// What an entry of a group's log does, by the level at which it was proposed. A replica that applies an entry of an
// earlier release must store the same bytes as one that has applied it before the upgrade.
#pragma once

#include "engine/cluster/feature_level.h"

namespace asterism::queues::replay {

constexpr bool packs_messages(FeatureLevel level) { return level >= 18; }
constexpr bool notes_poisons(FeatureLevel level) { return level >= 18; }
/// Whether the dead-letter strategy at-least-once has an effect.
constexpr bool keeps_letters(FeatureLevel level) { return level >= 19; }
/// Enqueue.is_dead_letter.
constexpr bool marks_dead_letters(FeatureLevel level) { return level >= 19; }
/// Whether the pieces of a large dead letter name its target.
constexpr bool names_target_of_pieces(FeatureLevel level) { return level >= 19; }

}  // namespace asterism::queues::replay
