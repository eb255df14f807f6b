// Finds the policies and lifecycle rules that an earlier release has stored and that do not do all that they say, for
// `asterism status`.
#pragma once

#include <map>

#include "services/files/s3/store.h"

namespace asterism::s3 {

/// Used by one core.
class PolicySurvey {
 public:
  /// Such policies only appear through an upgrade or a restore, so the search over all buckets is repeated seldom.
  static constexpr Duration search_every = 1min;
  static constexpr size_t reported_max = 20;

  /// The store must outlive it.
  explicit PolicySurvey(Store& store) : store_(store) {}

  /// Returns a sentence for each such bucket. Checks the known ones again, and continues the search for 200 ms at
  /// most. A bucket that cannot be read keeps its sentence.
  Task<std::vector<std::string>> find_flaws();

 private:
  Task<Status> search();
  Task<Status> check_all(std::vector<std::string> buckets);
  Task<Status> check(std::string bucket);

  Store& store_;
  std::map<std::string, std::string> flaws_;  // by bucket
  std::string searched_to_;                   // the last bucket that the present search has checked
  std::optional<Instant> next_search_;
};

}  // namespace asterism::s3
