// What messages of several kinds have in common.
#pragma once

#include "services/log/kafka/messages/api.h"
#include "services/log/records/codec.h"

namespace asterism::kafka {

inline constexpr int32_t no_operations = INT32_MIN;  // authorized operations were not requested

struct TopicPartitions {
  std::string name;
  std::vector<int32_t> partitions;
  void fields(auto& io) { io(name, partitions); }
};

}  // namespace asterism::kafka
