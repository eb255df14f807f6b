// What a query computes, as a graph of operators. A view's plan is stored, so its state outlives changes of the
// planner.
#pragma once

#include "services/streams/functions/expression.h"
#include "services/streams/types/row_encoding.h"

namespace asterism::streams {

/// Never used again after a DROP.
using RelationId = uint64_t;

struct SortKey {
  uint32_t column = 0;
  Direction direction{};
  bool operator==(const SortKey&) const = default;
};

/// Each operator yields rows. `from`, `left` and `right` are places in Plan::operators, before its own.
namespace op {

/// The rows of Plan::inputs[input].
struct Scan {
  uint32_t input = 0;
  bool operator==(const Scan&) const = default;
};

/// Rows of one integer, or of no column if none is needed.
struct Series {
  int64_t first = 0, step = 0;
  uint64_t count = 0;
  bool has_column = true;
  Row at(uint64_t index) const {
    return has_column ? Row{static_cast<int64_t>(first + __int128{step} * index)} : Row();
  }
  bool operator==(const Series&) const = default;
};

struct Values {
  std::vector<Row> rows;
  Series series{};  // further rows, which take no memory
  bool operator==(const Values&) const = default;
};

/// The outputs of each row for which all conditions hold. These are evaluated in order, up to the first that fails.
struct Map {
  uint32_t from = 0;
  std::vector<Expression> conditions{}, outputs{};
  bool operator==(const Map&) const = default;
};

/// UNION ALL.
struct Union {
  std::vector<uint32_t> from;
  bool operator==(const Union&) const = default;
};

/// Two rows match where their keys are equal and not null, and all conditions hold for the left row's columns followed
/// by the right row's. Without keys, all pairs are tried.
struct Join {
  /// The numbers are stored.
  enum class Kind : uint8_t {
    inner = 0,
    left = 1,  // also each left row without a match, followed by nulls
    mark = 2,  // each left row once, followed by a boolean: whether it has a match
  };
  Kind kind = Kind::inner;
  uint32_t left = 0, right = 0;
  std::vector<uint32_t> left_keys{}, right_keys{};  // columns of pairwise the same type
  std::vector<Expression> conditions{};
  /// A left row meets the right rows as they are behind its step, and is not kept. Left rows must only be added.
  bool looks_up = false;
  bool operator==(const Join&) const = default;
};

/// For each group its keys, followed by the results. Without keys there is one row, also for an empty input.
struct Aggregate {
  struct Call {
    /// The numbers are stored.
    enum class Kind : uint8_t {
      count_rows = 0,
      count = 1,
      sum = 2,
      avg = 3,
      min = 4,
      max = 5,
      bool_and = 6,
      bool_or = 7,
      var_pop = 8,
      var_samp = 9,
      stddev_pop = 10,
      stddev_samp = 11,
      single = 12,  // a scalar subquery's value: null for no row, and cardinality_violation for several
      // These are ordered: their results depend on the order of the rows.
      array_agg = 13,
      string_agg = 14,        // `second` is the delimiter
      jsonb_agg = 15,         // of jsonb
      jsonb_object_agg = 16,  // of a key as jsonb; `second` is its value as jsonb
      mode = 17,
      percentile_cont = 18,  // `second` is the fraction, which is the same in all rows of a group
      percentile_disc = 19,
      percentiles_cont = 20,  // `second` is an array of fractions
      percentiles_disc = 21,
    };
    Kind kind = Kind::count_rows;
    uint32_t column = 0;
    bool is_distinct = false;
    std::optional<uint32_t> filter{};  // a boolean column
    std::optional<uint32_t> second{};  // the column of a further argument
    /// Of an ordered kind. Ties go by the whole row. DISTINCT and mode take rows that tie as equal.
    std::vector<SortKey> order{};
    bool is_ordered() const { return kind >= Kind::array_agg; }
    bool operator==(const Call&) const = default;
  };
  uint32_t from = 0;
  std::vector<uint32_t> keys{};
  std::vector<Call> calls{};
  bool operator==(const Aggregate&) const = default;
};

/// Of each partition, the rows in that order from place `offset` on, counted from 0. Ties go by the whole row.
struct Top {
  uint32_t from = 0;
  std::vector<uint32_t> partition{};
  std::vector<SortKey> order{};
  uint64_t offset = 0;
  std::optional<uint64_t> limit{};
  bool is_numbered = false;  // row_number() follows the columns
  bool operator==(const Top&) const = default;
};

/// For each row and each subscript of its longest array: the `kept` columns, each array's element or null, and the
/// subscript as a bigint.
struct Expand {
  uint32_t from = 0;
  std::vector<uint32_t> kept{};
  std::vector<Expression> arrays{};
  bool keeps_empty = false;  // a row without any element is yielded once, followed by nulls
  bool operator==(const Expand&) const = default;
};

/// Each row, followed by the results of window functions. Rows that tie in the order are peers, and go by the whole
/// row.
struct Window {
  /// One end of a frame. With neither field it is unbounded.
  struct Bound {
    std::optional<int64_t> steps{};    // rows or groups of peers after the current one; negative: before it
    std::optional<uint32_t> column{};  // the value of Frame::key at which the row's frame ends
    bool is_unbounded() const { return !steps && !column; }
    bool operator==(const Bound&) const = default;
  };
  struct Frame {
    bool counts_groups = true;
    Bound start{}, end{};
    std::optional<uint32_t> key{};  // a column that sorts as the one key of the order does
    /// A bound's column may step back from one row to the next, as a time plus a month does. The frame then stays.
    bool is_uneven = false;
    bool operator==(const Frame&) const = default;
  };
  struct Call {
    /// The numbers are stored.
    enum class Kind : uint8_t {
      aggregate = 0,
      row_number = 1,
      rank = 2,
      dense_rank = 3,
      percent_rank = 4,
      cume_dist = 5,
      ntile = 6,
      lag = 7,
      lead = 8,
      nth_value = 9,
      last_value = 10,
    };
    Kind kind = Kind::row_number;
    Aggregate::Call aggregate{};                  // without DISTINCT or an order of its own
    std::optional<uint32_t> value{}, fallback{};  // columns; only lag and lead have the second
    /// The integer argument of ntile, lag, lead and nth_value: a column, or else the constant.
    std::optional<uint32_t> number_column{};
    int32_t number = 1;
    Frame frame{};
    bool operator==(const Call&) const = default;
  };
  /// No partition has so many rows.
  static constexpr int64_t steps_max = int64_t{1} << 40;

  uint32_t from = 0;
  std::vector<uint32_t> partition{};
  std::vector<SortKey> order{};
  std::vector<Call> calls{};
  bool operator==(const Window&) const = default;
};

/// Drops, delays or retracts rows by their times (README.md). It yields its source's columns.
struct Timed {
  /// The numbers are stored. Each line names the `columns`.
  enum class Kind : uint8_t {
    /// time, bound, late_columns(). A row whose time is null or below its bound is listed as late, and dropped.
    late = 0,
    partly_late = 1,  // the same, but the row is only listed
    closed = 2,       // time, bound: the row is only dropped
    hold = 3,         // time: yields a row once its time is closed
    session = 4,      // time: yields the rows of a session once it is closed, followed by its start and its end
    /// time, a boolean, any others. A row with false is a version of its keys. One with true is yielded once its time
    /// is closed, with its nulls replaced from the latest version. Rows of one time go by their bytes.
    lookup = 5,
    during = 6,  // a value for each of the conditions: a row is present while they all hold
  };
  Kind kind = Kind::late;
  uint32_t from = 0;
  std::vector<uint32_t> columns{}, keys{};
  int64_t gap_us = 0;  // of a session
  /// Each is `#0 < f(#1)`, or has <=, > or >=. #0 is the value, #1 is the present, and f never falls.
  std::vector<Expression> conditions{};

  bool delays() const { return kind == Kind::hold || kind == Kind::session || kind == Kind::lookup; }
  bool operator==(const Timed&) const = default;
};

}  // namespace op

/// PostgreSQL's result type of an aggregate; none if it takes no such argument.
std::optional<Type> result_type(op::Aggregate::Call::Kind kind, Type argument);

struct Operator {
  std::variant<op::Scan, op::Values, op::Map, op::Union, op::Join, op::Aggregate, op::Top, op::Expand, op::Window,
               op::Timed>
      does;
  std::vector<Type> types;  // of its rows
  bool operator==(const Operator&) const = default;
};

struct Plan;
struct Recursion;

/// What a plan reads of a relation.
struct Input {
  /// The numbers are stored.
  enum class Part : uint8_t {
    rows = 0,
    errors = 1,     // errors(name)
    late = 2,       // late_rows(name)
    recursion = 3,  // a query of WITH RECURSIVE; it is never stored
  };
  RelationId relation = 0;
  Part part = Part::rows;
  /// Rows are never retracted, so operators keep less.
  bool only_appends = false;
  /// By column of the relation. Rows have all columns; those that are not needed may be null.
  std::vector<bool> needed{};
  /// Every row that matters begins with these values; in a relation with a key, its key does. A reader may leave
  /// out the other rows.
  Row prefix{};
  /// Likewise for the column after the prefix, where they are not null; then least <= greatest. They are not stored.
  Value least{}, greatest{};
  /// Instead of those two: the column after the prefix has one of these values, which ascend. They are not stored.
  Row among{};
  /// In a query that runs; it is not stored. The input's scan yields what this plan does for parts of
  /// the table. Its operators are a scan, any maps, and perhaps an aggregate or a top; each reads the one before.
  std::shared_ptr<const Plan> at_files{};
  /// Of Part::recursion, whose `relation` tells the recursions of a statement apart. Null within that recursion's own
  /// plan.
  std::shared_ptr<const Recursion> recursion{};
  bool is_of_own_recursion() const { return part == Part::recursion && recursion == nullptr; }
  bool operator==(const Input&) const = default;
};

/// A timestamp that rises as a view reads. It begins as an input's watermark, as the bound of a column of another view,
/// or for files as -infinity until they are read and infinity then. It passes through the steps in turn.
struct TimeBound {
  uint32_t input = 0, column = 0;
  std::vector<Expression> steps{};  // their argument is #0 as a timestamp, and #1 as a timestamptz
  bool operator==(const TimeBound&) const = default;
};

/// No later change that reaches the operator has a time below the least of the bounds: in its first key, or for Timed
/// in its first column. So it frees or yields what is below.
struct Closing {
  uint32_t place = 0;   // the number of operators stands for the views that read the result
  uint32_t column = 0;  // of the result
  std::vector<TimeBound> bounds{};
  bool operator==(const Closing&) const = default;
};

struct Plan {
  std::vector<Input> inputs;        // each part of a relation at most once
  std::vector<Operator> operators;  // the last one yields the result
  std::vector<Closing> closings{};  // of a materialized view
  bool operator==(const Plan&) const = default;
};

/// Each row that the plan yields is a row of the recursion, and is then given to the plan's input of that recursion.
struct Recursion {
  Plan plan;
  bool is_distinct = false;  // a row that equals an earlier one is dropped
};

inline constexpr size_t operators_max = 1000;

Bytes encode_plan(const Plan& plan);
/// Any bytes may be given: it checks all places, types and depths that a Dataflow relies on. Errors: corrupt.
Result<Plan> decode_plan(BytesView bytes);
/// The checks of decode_plan(), for a plan that was built. Errors: corrupt.
Status check_plan(const Plan& plan);

/// Whether the plan never retracts a row, as long as no input with `only_appends` does.
bool only_appends(const Plan& plan);

/// Estimates, as memory_of() is for a row.
uint64_t memory_of_expressions(const std::vector<Expression>& expressions);
uint64_t memory_of_plan(const Plan& plan);

}  // namespace asterism::streams
