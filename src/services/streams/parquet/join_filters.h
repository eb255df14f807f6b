// Lets the scans of a query drop the rows that its joins would drop, by the keys of the inputs that were read before.
// The result and the errors stay the same. Pure.
#pragma once

#include "services/streams/dataflow/observed_step.h"

namespace asterism::streams::parquet {

/// What is known of an input before it is read.
struct InputFacts {
  double rows = 0;
  bool is_divided = false;
  bool is_repeatable = false;  // it is divided, and each reader of it finds the same rows
};

/// Whether the plan has a join, and is small and plain enough for what follows.
bool may_filter_joins(const Plan& plan);

/// Gives each use of an input a map of its own behind the scan, and an input of its own where that is repeatable. New
/// inputs follow the others. Returns, by input, the one that it repeats or else itself.
std::vector<size_t> separate_scans(Plan& plan, std::span<const InputFacts> inputs);

class JoinFilters {
 public:
  /// Further conditions for the map at that place, which reads a scan. The first calls key_bit_function().
  struct Filter {
    uint32_t map = 0;
    std::vector<Expression> conditions{};
  };

  /// After separate_scans(). It adds to the maps of the plan what the ORs of its joins imply.
  JoinFilters(Plan& plan, std::span<const InputFacts> inputs);

  /// The plan has got a new operator, which stands for the one at `place` and follows it.
  void note_insertion(uint32_t place);
  void observe(const Observation& seen);

  /// The input is expected to yield so many rows, if it is read now.
  double expected_rows(size_t input) const;
  std::vector<Filter> take_filters(size_t input);

 private:
  struct Field {
    uint32_t place = 0, column = 0;
    auto operator<=>(const Field&) const = default;
  };
  /// The values that a column has had.
  struct Keys {
    Field of;
    double input_rows = 0, rows = 0;  // their quotient tells how much the keys filter
    int64_t least = INT64_MAX, greatest = INT64_MIN;
    uint64_t count = 0;  // of the bits that are set
    Bytes bits{};
    bool has_gap = false;  // some rows went to a file unseen
    bool has_all = false;
  };
  /// Only rows with one of these keys matter.
  struct Link {
    size_t keys = 0, input = 0;
    uint32_t map = 0;
    Expression column;  // of the scan
    bool operator==(const Link&) const = default;
  };
  class Tracer;

  void estimate_rows(const Tracer& tracer, std::span<const InputFacts> inputs);
  void add_links(const Tracer& tracer, Field known, Field filtered);
  std::vector<Expression> conditions_for(const Link& link, size_t given_bytes_max);

  std::vector<double> rows_;  // by input, after its own conditions
  std::vector<Keys> keys_;
  std::vector<Link> links_;
  size_t given_bytes_ = 0;  // of the bits in all filters
};

}  // namespace asterism::streams::parquet
