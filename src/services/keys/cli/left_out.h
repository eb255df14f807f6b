// Names what an import or an export cannot take.
#pragma once

#include <boost/json/array.hpp>

#include "engine/base/result.h"

namespace asterism {

class LeftOut {
 public:
  static constexpr size_t named_max = 100;

  /// With `is_json` the names are only gathered; otherwise they go to standard error too.
  explicit LeftOut(bool is_json) : is_json_(is_json) {}

  /// What was named before is not named again.
  void name(const std::string& what);
  const boost::json::array& reasons() const { return reasons_; }
  /// The error unsupported: "3 items " and the words, if `count` is not 0.
  Status check(uint64_t count, std::string_view words) const;

 private:
  const bool is_json_;
  boost::json::array reasons_;
};

}  // namespace asterism
