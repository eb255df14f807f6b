// Turns what a node observes into its verdict. See docs/internals/sick-nodes.md. Pure: time comes in with every call.
#pragma once

#include <optional>

#include "engine/base/time.h"
#include "engine/cluster/node_verdict.h"

namespace asterism {

/// What a node observes at one look.
struct Symptoms {
  /// When the write or sync of the write-ahead log began that is in flight.
  std::optional<Instant> syncing_since{};
  /// It is the end of a broken link that gives way (link_watch.h).
  bool yields_link = false;
  bool lacks_space = false;
  bool clock_is_off = false;
};

/// What the other nodes could do without this one.
enum class Cover : uint8_t {
  none,      // too few of them are well
  majority,  // most of them are well
  all_data,  // and so is a majority of the replicas of each shard and group that this node has
};

class Diagnosis {
 public:
  /// The time of syncs is counted in looks, so that a process that stood still does not blame its disk.
  static constexpr Duration look_every = 250ms;
  /// A sync is slow when it is still in flight so long after it was first seen.
  static constexpr Duration slow_sync = 750ms;
  /// The disk is sick when slow syncs add up to this, with pauses below `calm_least`.
  static constexpr Duration sick_after = 2500ms;
  static constexpr Duration hung_sync = 5s;
  /// A sick node returns after this time without a symptom. Each relapse within `relapse_within` doubles it.
  static constexpr Duration calm_least = 5s, calm_most = 80s, relapse_within = 300s;

  /// Once every `look_every`.
  void observe(Instant now, const Symptoms& symptoms);
  bool is_sick() const { return ailment_ != Ailment::none; }
  /// After each observe(). `cover` matters only while is_sick().
  NodeVerdict judge(Cover cover);

 private:
  void time_sync(Instant now, std::optional<Instant> syncing_since);
  Ailment acute_ailment(const Symptoms& symptoms) const;

  std::optional<Instant> syncing_since_;  // at the latest look
  Duration sync_waited_{0};               // for that sync
  Duration slow_time_{0};                 // in slow syncs since the disk was last calm
  Instant slow_at_{0};                    // the latest look that found a slow sync

  Ailment ailment_ = Ailment::none;  // outlasts its symptom by `calm_needed_`
  bool is_acute_ = false;            // the latest look found a symptom
  Instant acute_at_{0};
  Duration calm_needed_ = calm_least;
  std::optional<Instant> recovered_at_;
  bool steps_aside_ = false;
};

}  // namespace asterism
