// PostgreSQL's type numeric.
#pragma once

namespace asterism::stream {

class Numeric {
 public:
  bool operator==(const Numeric&) const = default;
};

}  // namespace asterism::stream
