// What the metadata says of a cluster that keeps every write in two datacenters, and of the homes of groups
// (docs/internals/stretched-clusters.md). Pure.
#pragma once

#include <string>
#include <vector>

#include "engine/base/id.h"

namespace asterism {

struct Stretch {
  /// filling -> whole -> out -> filling. A side that is being filled after it was out may go out again.
  enum class Phase : uint8_t { off = 0, filling = 1, whole = 2, out = 3 };
  static constexpr size_t side_machines_min = 2;

  Phase phase = Phase::off;
  std::vector<std::string> sides{};  // the two datacenters, ascending
  std::string behind{};              // the side that is out, or is being filled after that; else empty
  uint64_t since = 0;                // index of the command that began the phase

  bool is_on() const { return phase != Phase::off; }
  bool is_out(const std::string& datacenter) const { return phase == Phase::out && datacenter == behind; }
  /// Whether new writes must reach both sides.
  bool spans_sides() const { return phase == Phase::filling || phase == Phase::whole; }
  const std::string& other_side(const std::string& side) const { return sides.at(side == sides.at(0) ? 1 : 0); }
  bool operator==(const Stretch&) const = default;
};

/// A command that enters a phase. Repeating the present phase places the groups anew; while a side is out, that adds a
/// replica to each group.
struct StretchStep {
  Stretch::Phase phase = Stretch::Phase::off;
  uint64_t since = 0;          // Stretch::since as the sender knows it; the command is refused if that is outdated
  std::string side{};          // the side that goes out
  std::vector<NodeId> down{};  // these nodes get new replicas only if no others can
  bool drops_down = false;     // when a side goes out: the groups go on without their replicas on `down` too
};

/// The datacenter in which groups have their leaders.
struct Home {
  std::string datacenter{};  // empty: anywhere
  bool keeps_all = false;    // all replicas stay in that datacenter, not only the leader
  bool operator==(const Home&) const = default;
};

}  // namespace asterism
