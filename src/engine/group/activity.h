// What clients have asked of one group lately, for operators.
#pragma once

#include <vector>

#include "engine/base/bytes.h"

namespace asterism::group {

struct Activity {
  struct HotKey {
    Bytes name;
    double share = 0;  // of the requests
  };

  double requests_per_s = 0;
  std::vector<HotKey> hot_keys{};  // the hottest first
};

}  // namespace asterism::group
