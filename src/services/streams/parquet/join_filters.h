// Lets a query's scans drop the rows that its joins would drop, using the keys of the inputs that were already read.
// The result and the errors stay the same. Pure.
#pragma once

#include "services/streams/dataflow/dataflow.h"

namespace asterism::streams::parquet {

/// What is known of an input before it is read.
struct InputFacts {
  double rows = 0;
  bool is_divided = false;
  bool is_repeatable = false;  // the input is divided, and each reader of it finds the same rows
};

/// Whether the plan has a join, and is small and simple enough for separate_scans() and JoinFilters.
bool may_filter_joins(const Plan& plan);

/// Gives each use of an input its own map after the scan, and its own copy of the input if that is repeatable. New
/// inputs are appended. Returns for each input the index of the input that it copies, or else its own index.
std::vector<size_t> separate_scans(Plan& plan, std::span<const InputFacts> inputs);

class JoinFilters {
 public:
  /// Further conditions for the operator at index `map`, which reads a scan. The first one calls key_bit_function().
  struct Filter {
    uint32_t map = 0;
    std::vector<Expression> conditions{};
  };

  /// Call separate_scans() first. Adds to the plan's maps the conditions that the ORs of its joins imply.
  JoinFilters(Plan& plan, std::span<const InputFacts> inputs);

  /// Records that the plan has a new operator after the one at `place`, whose output it replaces.
  void note_insertion(uint32_t place);
  void observe(const Observation& seen);

  /// Estimates how many rows the input yields if it is read now.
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
    uint64_t count = 0;  // the number of bits that are set
    Bytes bits{};
    bool has_gap = false;  // some rows spilled to a file, and were not observed
    bool has_all = false;
  };
  /// Links a set of keys to a scan: only the rows with one of these keys matter.
  struct Link {
    size_t keys = 0, input = 0;
    uint32_t map = 0;
    Expression column;  // the scan's column that holds the key
    bool operator==(const Link&) const = default;
  };
  class Tracer;

  void estimate_rows(const Tracer& tracer, std::span<const InputFacts> inputs);
  void add_links(const Tracer& tracer, Field known, Field filtered);
  std::vector<Expression> conditions_for(const Link& link, size_t given_bytes_max);

  std::vector<double> rows_;  // each input's estimated rows after its own conditions
  std::vector<Keys> keys_;
  std::vector<Link> links_;
  size_t given_bytes_ = 0;  // the total size of the Bloom filters handed out
};

}  // namespace asterism::streams::parquet
