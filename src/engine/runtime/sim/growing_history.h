// Checks histories of lists and counters, to which clients add elements that differ from one another.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/time.h"

namespace asterism::sim {

/// An addition or a read, as its client saw it. Additions that were refused are left out.
struct GrowingOperation {
  std::string key;
  std::optional<int64_t> added = {};
  std::vector<int64_t> read = {};
  Instant start = {};
  Instant end = Instant::never();  // never(): an addition may take effect at any time after its start, or not at all
};

/// Every read has each element once at most, nothing that was not added, and all that was acknowledged or read before
/// it began. The answer tells the first violation.
std::optional<std::string> find_counter_violation(const std::vector<GrowingOperation>& history);
/// The same, and all reads show one order of the elements, which respects real time: appends are linearizable.
std::optional<std::string> find_list_violation(const std::vector<GrowingOperation>& history);

/// The increments of one counter are different powers of 4, so its value tells which were added, and how often.
inline constexpr int increments_per_counter = 31;
constexpr int64_t nth_increment(int number) { return int64_t{1} << (2 * number); }
std::vector<int64_t> increments_in(int64_t sum);

}  // namespace asterism::sim
