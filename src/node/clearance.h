// Whether a machine may be stopped or wiped now (docs/internals/disk-failures.md#clearance). Pure.
#pragma once

#include <boost/json/array.hpp>
#include <string>
#include <vector>

#include "engine/base/result.h"

namespace asterism {

struct Obstacle {
  enum class Kind : uint8_t {
    lack,       // the machine is incomplete, or does not know yet: no other may be stopped or wiped
    only_copy,  // the machine has, or may have, data that no other has: it may not be wiped
  };
  Kind kind = Kind::lack;
  std::string machine;  // if empty, the obstacle blocks every machine
  std::string service, what;
  bool lasts = false;  // the obstacle remains until an operator acts

  bool operator==(const Obstacle&) const = default;
};

/// The endings of Obstacle::what for a node without a sign of life, and for a node that has only missed a call.
inline constexpr std::string_view down_words = "is down", silent_words = "does not answer";
inline constexpr std::string_view recovering_words = "is copying consensus groups from the other replicas";

/// A machine may be stopped or wiped if none of the obstacles blocks that.
struct Clearance {
  std::vector<Obstacle> obstacles;

  /// Adds the obstacle unless it is a duplicate: several nodes report the same ones. A machine that any node reports as
  /// down is not also listed as silent.
  void add(Obstacle obstacle);
  std::vector<Obstacle> against_stop(std::string_view machine) const;
  /// Returns the obstacles to a wipe of the machine, which include the obstacles to a stop.
  std::vector<Obstacle> against_wipe(std::string_view machine) const;
};

/// Returns the obstacles as JSON, in the form that nodes and HTTP routes send.
boost::json::array obstacles_json(const std::vector<Obstacle>& obstacles);
/// A kind that this version does not know counts as a lack. Errors: corrupt.
Result<std::vector<Obstacle>> parse_obstacles(std::string_view json);

}  // namespace asterism
