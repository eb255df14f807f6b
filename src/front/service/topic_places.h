// Tells which nodes lead the partitions of topics. The log service's TopicAccess also derives from this class.
#pragma once

#include <string>

#include "engine/base/id.h"

namespace asterism {

class TopicPlaces {
 public:
  /// Returns the partition's leader as this node knows it. None if the partition is unknown, or has no leader.
  virtual NodeId leader_of(const std::string& topic, int32_t partition) const = 0;

 protected:
  ~TopicPlaces() = default;
};

}  // namespace asterism
