// What nodes say of one another: that one is up and how it is, or that it seems to be down. Pure.
#pragma once

#include <map>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/id.h"
#include "engine/base/result.h"
#include "engine/cluster/feature_level.h"

namespace asterism {

/// Only the node itself raises the version. Another node can say that it is down at a version, which outranks that it
/// is up at the same one (Das et al., "SWIM", 2002).
struct Rumour {
  NodeId node{};
  uint64_t version = 0;
  bool down = false;
  FeatureLevel level = 0;
  uint8_t condition = 0;  // as in a ping: liveness.cc

  bool operator==(const Rumour&) const = default;
  bool outranks(const Rumour& other) const { return std::pair(version, down) > std::pair(other.version, other.down); }
};

/// The newest rumour of each node. Changes are numbered, so that a neighbour gets only those that it lacks.
class Rumours {
 public:
  /// False where the one that is known is at least as new.
  bool take(const Rumour& rumour);
  /// Null where there is none.
  const Rumour* find(NodeId node) const;
  void forget(NodeId node);

  /// The number of the last change; 0 before the first.
  uint64_t latest() const { return latest_; }
  void write_since(uint64_t number, ByteWriter& out) const;
  /// Up to the end of the input. Errors: corrupt.
  static Result<std::vector<Rumour>> read(ByteReader& in);

 private:
  struct Numbered {
    Rumour rumour;
    uint64_t number = 0;
  };
  std::map<NodeId, Numbered> by_node_;
  std::map<uint64_t, const Rumour*> by_number_;
  uint64_t latest_ = 0;
};

/// The nodes form this many rings, each in an order of its own that looks random (Suresh et al., "Rapid", 2018).
inline constexpr size_t neighbour_rings = 6;

/// How far `to` follows `from` on that ring. A node's neighbour there is the nearest one, so a node that comes or goes
/// changes the neighbours of few others.
uint64_t ring_distance(size_t ring, NodeId from, NodeId to);

}  // namespace asterism
