// One level of a query while its expressions are bound: the names in scope, and what its expressions ask for beyond the
// columns of its FROM clause. A Pipeline (pipeline.h) then adds the operators that compute those.
#pragma once

#include <algorithm>

#include "services/streams/sql/typing.h"

namespace asterism::streams::sql {

/// What a column reference stands for until a Pipeline gives it a place. It is kept in the high bits of
/// Expression::column, and an index in the low ones.
enum class Slot : uint8_t {
  column,     // of the FROM clause, or a place that is final
  aggregate,  // Block::aggregates
  window,     // Block::windows
  subquery,   // Block::subqueries
  outer,      // Block::outer_values
  inner,      // in a Subquery's conditions: a column of its rows
  set,        // Block::sets: twice the index for the element, and one more for its number
  grouping,   // Block::groupings
};
inline constexpr int slot_shift = 28;
inline Slot slot_of(uint32_t column) { return static_cast<Slot>(column >> slot_shift); }
inline uint32_t index_of(uint32_t column) { return column & ((1U << slot_shift) - 1); }
inline Expression placeholder(Slot slot, size_t index, Type type) {
  return column_at(static_cast<size_t>(slot) << slot_shift | index, type);
}
inline bool refers_to(const Expression& expression, Slot slot) {
  return any_column(expression, [&](uint32_t column) { return slot_of(column) == slot; });
}

struct AggregateCall {
  CallKind kind = CallKind::count_rows;
  bool is_distinct = false;
  std::optional<Expression> argument{}, filter{}, second{};
  Expressions order{};
  std::vector<Direction> directions{};
  bool operator==(const AggregateCall&) const = default;

  /// The call of the operator. Its columns are places in `operands`, to which it appends what it reads.
  op::Aggregate::Call over(Expressions& operands) const;
};

/// A call with OVER.
struct Window {
  Expressions partition{}, order{};
  std::vector<Direction> directions{};
  op::Window::Call call{};  // its columns are places in `operands`
  Expressions operands{};
  bool operator==(const Window&) const = default;
};

/// The lists of a WindowDef, or of the one that it refers to, and the WindowDef with its frame.
struct WindowNodes {
  Node partition{}, order{}, frame{};
};

/// One column of a function in a select list that returns a set.
struct SetCall {
  Expression array;
  size_t level = 0;         // more than that of the sets in its arguments. The sets of one level advance together
  bool is_grouped = false;  // its arguments read the groups of the block
};

std::unexpected<SqlError> misplaced_set(std::string_view clause);

/// How a subquery's rows belong to a row of the enclosing query. Expressions are in the terms of the enclosing block.
/// A simple EXISTS or IN has only `conditions`. Any other correlated subquery is computed once for each distinct
/// combination of the outer `values`, which are the last columns of its rows.
struct Correlation {
  Expressions conditions{}, values{};
  uint32_t domain = 0;  // with `values`: an operator that is yet to be replaced by their combinations
};

/// A bound query.
struct Rows {
  uint32_t at = 0;  // its operator, which yields `columns` first
  Columns columns{};
  std::vector<SortKey> order{};
  std::vector<SortKey> arrival{};  // see Source::arrival
  /// The outputs that were of type unknown. They are text in `columns`, but INSERT and UNION may decide otherwise.
  std::map<size_t, Expression> literals{};
  Correlation correlation{};
  bool has_one_row_at_most = false;
  bool combines_rows = false;  // it groups or limits the rows of its FROM clause, or has windows over them

  Expression output(size_t place) const {
    const auto literal = literals.find(place);
    return literal != literals.end() ? literal->second : column_at(place, columns[place].type);
  }
};

struct Subquery {
  enum class Form : uint8_t { scalar, exists, any, array };
  Form form = Form::scalar;
  Rows rows;
  std::optional<Expression> test{};  // of ANY
  uint32_t position = 0;
  bool is_grouped = false;             // its expressions read the groups of the enclosing block
  std::optional<Expression> result{};  // once it is joined
};

struct Block;

/// The block whose names a query sees behind its own.
struct Enclosing {
  enum class Use : uint8_t {
    none,   // a reference is an error
    value,  // the query is a scalar subquery
    test,   // the query is that of EXISTS, IN, ANY or ALL
  };
  Block* block = nullptr;
  Use use = Use::none;

  Enclosing uncorrelated() const { return {.block = block}; }
  /// For a subquery of FROM, whose rows end with the outer values that it reads.
  Enclosing for_table() const { return {.block = block, .use = use == Use::none ? use : Use::value}; }
};

/// The clause that is being bound.
struct Clause {
  std::string_view name;  // for errors: "WHERE"
  bool allows_aggregates = false, allows_windows = false, allows_subqueries = true, allows_sets = false;
};

inline constexpr std::string_view aggregate_clause = "the arguments of an aggregate";

struct Block {
  Context& context;
  Enclosing enclosing{};
  Scope scope{};
  Clause clause{};
  std::vector<AggregateCall> aggregates{};
  std::vector<Expressions> groupings{};  // the arguments of each grouping()
  std::vector<Window> windows{};
  std::map<std::string_view, WindowNodes> named_windows{};
  std::vector<SetCall> sets{};
  std::vector<Subquery> subqueries{};
  Expressions outer_values{};  // columns of enclosing queries, in the terms of the enclosing block
  /// By column, where it is first named outside an aggregate.
  std::map<uint32_t, uint32_t> positions{};
};

/// The index of an aggregate or window, which is appended unless an equal one is there.
template <class Item>
SqlResult<size_t> index_among(std::vector<Item>& items, Item item) {
  const size_t index = std::ranges::find(items, item) - items.begin();
  if (index == columns_max)
    return sql_error(sqlstate::too_many_columns, "a query can have at most {} aggregates or windows", columns_max);
  if (index == items.size()) items.push_back(std::move(item));
  return index;
}

/// Of a ColumnRef without `*`.
SqlResult<Expression> bind_column(Block& block, const Node& reference);
bool is_star(const Node& reference);
/// The visible columns of `*` or `name.*`.
SqlResult<Fields> expand_star(Block& block, const Node& reference);
/// The name that PostgreSQL gives a bound output without an alias.
std::string output_name(const Block& block, const Node& expression);

}  // namespace asterism::streams::sql
