// Binds calls with OVER, their frames, and the WINDOW clause.
#include <algorithm>

#include "services/streams/dataflow/calls.h"
#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

using WindowKind = op::Window::Call::Kind;

/// Bits of the parser's frameOptions. That of a frame's end is twice that of its start.
namespace frame_option {
constexpr int64_t is_written = 0x1, range = 0x2, rows = 0x4, groups = 0x8;
constexpr int64_t current_row = 0x200, preceding = 0x800, following = 0x2000;
constexpr int64_t exclusions = 0x38000;
}  // namespace frame_option

struct WindowFunction {
  std::string_view name;
  WindowKind kind;
  size_t arguments_min = 0, arguments_max = 0;
};

const WindowFunction* window_function_named(std::string_view name) {
  using enum WindowKind;
  static constexpr WindowFunction functions[] = {{"row_number", row_number},
                                                 {"rank", rank},
                                                 {"dense_rank", dense_rank},
                                                 {"percent_rank", percent_rank},
                                                 {"cume_dist", cume_dist},
                                                 {"ntile", ntile, 1, 1},
                                                 {"lag", lag, 1, 3},
                                                 {"lead", lead, 1, 3},
                                                 {"first_value", nth_value, 1, 1},
                                                 {"nth_value", nth_value, 2, 2},
                                                 {"last_value", last_value, 1, 1}};
  const auto* found = std::ranges::find(functions, name, &WindowFunction::name);
  return found != std::end(functions) ? found : nullptr;
}

SqlResult<WindowNodes> named_window(const Block& block, std::string_view name) {
  if (const auto found = block.named_windows.find(name); found != block.named_windows.end()) return found->second;
  return sql_error(sqlstate::undefined_object, "window \"{}\" does not exist", name);
}

/// Of a WindowDef, which may add to a named window.
SqlResult<WindowNodes> nodes_of_window(const Block& block, const Node& definition) {
  WindowNodes nodes{
      .partition = definition["partitionClause"], .order = definition["orderClause"], .frame = definition};
  if (!definition["refname"]) return nodes;
  const std::string_view name = definition["refname"].text();
  TRY(const WindowNodes base, named_window(block, name));
  if (nodes.partition || (nodes.order && base.order))
    return sql_error(sqlstate::windowing_error, "cannot override {} BY clause of window \"{}\"",
                     nodes.partition ? "PARTITION" : "ORDER", name);
  if ((base.frame["frameOptions"].integer() & frame_option::is_written) != 0)
    return sql_error(sqlstate::windowing_error, "cannot copy window \"{}\" because it has a frame clause", name);
  nodes.partition = base.partition;
  if (base.order) nodes.order = base.order;
  return nodes;
}

std::unexpected<SqlError> null_frame_offset() {
  return sql_error(sqlstate::null_value_not_allowed, "frame offset must not be null");
}

std::unexpected<SqlError> negative_frame_offset() {
  return sql_error(sqlstate::invalid_preceding_or_following_size,
                   "invalid preceding or following size in window function");
}

class WindowBinder {
 public:
  WindowBinder(Block& block, const Node& call, std::string_view name)
      : block_(block), context_(block.context), call_(call), name_(name) {}

  SqlResult<Window> bind_all() {
    TRY_STATUS(aggregate_named(name_) ? bind_as_aggregate() : bind_as_function());
    return bind_over();
  }

  SqlResult<Window> bind_for(const AggregateCall& aggregate) {
    window_.call = {.kind = WindowKind::aggregate, .aggregate = aggregate.over(window_.operands)};
    return bind_over();
  }

 private:
  SqlResult<Window> bind_over() {
    const Node over = call_["over"];
    TRY(const WindowNodes nodes,
        located(over, over["name"] ? named_window(block_, over["name"].text()) : nodes_of_window(block_, over)));
    block_.clause = {.name = "window definitions", .allows_aggregates = true};
    TRY_STATUS(bind_keys(nodes));
    const WindowKind kind = window_.call.kind;
    if (kind == WindowKind::aggregate || kind >= WindowKind::nth_value)
      TRY_STATUS(located(nodes.frame, bind_frame(nodes.frame)));
    for (Expression& key : window_.order) key = comparable(std::move(key));
    return std::move(window_);
  }

  uint32_t add_operand(Expression operand) {
    window_.operands.push_back(std::move(operand));
    return static_cast<uint32_t>(window_.operands.size() - 1);
  }

  SqlStatus bind_as_aggregate() {
    if (call_["agg_within_group"]) return unsupported(call_, fmt::format("OVER for ordered-set aggregate {}", name_));
    if (call_["agg_distinct"] || call_["agg_order"])
      return unsupported(call_, "DISTINCT or ORDER BY in a window function");
    TRY(const AggregateCall aggregate, bind_aggregate_call(block_, call_, name_));
    window_.call = {.kind = WindowKind::aggregate, .aggregate = aggregate.over(window_.operands)};
    return {};
  }

  SqlStatus bind_as_function() {
    TRY(Expressions arguments, bind_list(block_, call_["args"]));
    const WindowFunction* function = window_function_named(name_);
    if (function == nullptr) {
      TRY_STATUS(resolve_function(name_, types_of(arguments)));
      return sql_error(sqlstate::wrong_object_type,
                       "OVER specified, but {} is not a window function nor an aggregate function", name_);
    }
    TRY_STATUS(expect_only(call_, {"funcname", "args", "over", "funcformat"}));
    if (arguments.size() < function->arguments_min || arguments.size() > function->arguments_max)
      return wrong_arguments();
    op::Window::Call& call = window_.call;
    call.kind = function->kind;
    if (call.kind == WindowKind::ntile) return take_number(std::move(arguments[0]));
    if (arguments.empty()) return {};
    if (arguments.size() > 1) TRY_STATUS(take_number(std::move(arguments[1])));
    Expressions values = list_of(std::move(arguments[0]));
    if (arguments.size() > 2) values.push_back(std::move(arguments[2]));
    if (!common_type(types_of(values), name_)) return wrong_arguments();
    TRY_STATUS(unify(context_, values, name_));
    call.value = add_operand(std::move(values[0]));
    if (values.size() > 1) call.fallback = add_operand(std::move(values[1]));
    return {};
  }

  std::unexpected<SqlError> wrong_arguments() const {
    return sql_error(sqlstate::undefined_function, "function {} does not exist with these arguments", name_);
  }

  SqlStatus take_number(Expression number) {
    if (find_cast(number.type, Type::int4, CastContext::implicit) == nullptr) return wrong_arguments();
    TRY(number, convert(context_, std::move(number), Type::int4));
    fold(number, context_.budget);
    if (number.kind == Kind::constant && !is_null(number.value))
      window_.call.number = static_cast<int32_t>(std::get<int64_t>(number.value));
    else
      window_.call.number_column = add_operand(std::move(number));
    return {};
  }

  SqlStatus bind_keys(const WindowNodes& nodes) {
    TRY(window_.partition, bind_list(block_, nodes.partition));
    for (const Node& sort : nodes.order.items()) {
      TRY(window_.order.emplace_back(), bind_expression(block_, sort["node"]));
      TRY(window_.directions.emplace_back(), direction_of(sort));
    }
    if (window_.partition.size() + window_.order.size() > columns_max)
      return sql_error(sqlstate::too_many_columns, "a window can have at most {} keys", columns_max);
    for (Expressions* keys : {&window_.partition, &window_.order}) {
      for (Expression& key : *keys) {
        TRY(key, decided(context_, std::move(key)));
      }
    }
    return {};
  }

  SqlStatus bind_frame(const Node& definition) {
    const int64_t options = definition["frameOptions"].integer();
    if ((options & frame_option::exclusions) != 0) return unsupported(definition, "EXCLUDE in a frame");
    if ((options & frame_option::groups) != 0 && window_.order.empty())
      return sql_error(sqlstate::windowing_error, "GROUPS mode requires an ORDER BY clause");
    op::Window::Frame& frame = window_.call.frame;
    frame.counts_groups = (options & frame_option::rows) == 0;
    const bool is_range = (options & frame_option::range) != 0;
    TRY(frame.start, bind_bound(options, definition["startOffset"], is_range));
    TRY(frame.end, bind_bound(options / 2, definition["endOffset"], is_range));
    return {};
  }

  /// `options` has the bound's bits where those of a start are.
  SqlResult<op::Window::Bound> bind_bound(int64_t options, const Node& node, bool is_range) {
    if ((options & frame_option::current_row) != 0) return op::Window::Bound{.steps = 0};
    if ((options & (frame_option::preceding | frame_option::following)) == 0) return op::Window::Bound();
    const bool precedes = (options & frame_option::preceding) != 0;
    TRY(Expression offset, bind_expression(block_, node));
    if (has_columns(offset))
      return sql_error(sqlstate::invalid_column_reference, "a frame's offset must not contain variables");
    if (is_range) return bound_by_value(std::move(offset), precedes);
    TRY(offset, argument_of(context_, std::move(offset), Type::int8, "ROWS or GROUPS"));
    TRY(const Value count, constant_value(context_, std::move(offset), "a frame"));
    if (is_null(count) && context_.lacks_values) return op::Window::Bound{.steps = 0};
    if (is_null(count)) return null_frame_offset();
    if (std::get<int64_t>(count) < 0) return negative_frame_offset();
    const int64_t steps = std::min(std::get<int64_t>(count), op::Window::steps_max);
    return op::Window::Bound{.steps = precedes ? -steps : steps};
  }

  /// For RANGE with an offset. Integers become numerics, so that no bound overflows.
  SqlResult<op::Window::Bound> bound_by_value(Expression offset, bool precedes) {
    if (window_.order.size() != 1)
      return sql_error(sqlstate::windowing_error,
                       "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column");
    const Type type = window_.order[0].type;
    const bool is_number = is_integer(type) || is_float(type) || type == Type::numeric;
    const bool is_time = is_timestamp(type) || type == Type::date || type == Type::interval;
    const Type taken = is_integer(type) ? Type::int8 : is_float(type) ? Type::float8 : is_time ? Type::interval : type;
    if ((!is_number && !is_time) || find_cast(offset.type, taken, CastContext::implicit) == nullptr)
      return sql_error(sqlstate::feature_not_supported,
                       "RANGE with offset PRECEDING/FOLLOWING is not supported for column type {} and offset type {}",
                       name_of(type), name_of(offset.type));
    TRY(offset, convert(context_, std::move(offset), taken));
    TRY(const Value size, constant_value(context_, std::move(offset), "a frame"));
    TRY_STATUS(check_range_offset(size));

    const Type compared = is_integer(type)     ? Type::numeric
                          : is_float(type)     ? Type::float8
                          : type == Type::date ? Type::timestamp
                                               : type;
    TRY(Expression key, convert(context_, window_.order[0], compared));
    op::Window::Frame& frame = window_.call.frame;
    if (!frame.key) frame.key = add_operand(key);
    if (const auto* span = std::get_if<Interval>(&size); span != nullptr && span->months != 0) frame.is_uneven = true;
    const std::string_view sign = precedes != window_.directions[0].descending ? "-" : "+";
    TRY(Expression limit, apply_operator(context_, sign, list_of(std::move(key), constant(taken, size))));
    // Days in a zone differ in length.
    if (!is_null(limit.value)) frame.is_uneven = true;
    return op::Window::Bound{.column = add_operand(std::move(limit))};
  }

  SqlStatus check_range_offset(const Value& size) const {
    if (is_null(size) && !context_.lacks_values) return null_frame_offset();
    bool is_valid = true;
    if (const auto* integer = std::get_if<int64_t>(&size)) is_valid = *integer >= 0;
    if (const auto* real = std::get_if<double>(&size)) is_valid = *real >= 0;
    if (const auto* number = std::get_if<Numeric>(&size)) is_valid = number->sign() >= 0 && !number->is_nan();
    if (const auto* span = std::get_if<Interval>(&size)) is_valid = length_of(*span) >= 0;
    if (!is_valid) return negative_frame_offset();
    if (size == Value(std::numeric_limits<double>::infinity())) return unsupported({}, "an infinite offset in a frame");
    return {};
  }

  Block& block_;
  Context& context_;
  Node call_;
  std::string_view name_;
  Window window_;
};

SqlResult<Expression> add_window(Block& block, Window window) {
  // Each use of a named window binds its expressions again.
  for (const Expressions* terms : {&window.partition, &window.order, &window.operands})
    for (const Expression& term : *terms) block.context.budget.spend(bytes_of(term));
  TRY_STATUS(block.context.budget.check());
  const Type type = *checked_type_of(window.call, types_of(window.operands));
  TRY(const size_t index, index_among(block.windows, std::move(window)));
  return placeholder(Slot::window, index, type);
}

}  // namespace

bool is_window_function(std::string_view name) { return window_function_named(name) != nullptr; }

SqlResult<Clause> window_arguments_clause(const Block& block) {
  if (block.clause.name == aggregate_clause)
    return sql_error(sqlstate::grouping_error, "aggregate function calls cannot contain window function calls");
  if (!block.clause.allows_windows)
    return sql_error(sqlstate::windowing_error, "window functions are not allowed in {}", block.clause.name);
  return Clause{.name = "the arguments of a window function", .allows_aggregates = true};
}

SqlResult<Expression> bind_window(Block& block, const Node& call, std::string_view name) {
  TRY(const Clause inside, window_arguments_clause(block));
  const Clause outside = std::exchange(block.clause, inside);
  TRY(Window window, WindowBinder(block, call, name).bind_all());
  block.clause = outside;
  return add_window(block, std::move(window));
}

SqlResult<Expression> add_window_aggregate(Block& block, const Node& call, const AggregateCall& aggregate) {
  const Clause outside = block.clause;
  TRY(Window window, WindowBinder(block, call, "").bind_for(aggregate));
  block.clause = outside;
  return add_window(block, std::move(window));
}

SqlStatus name_windows(Block& block, const Node& clause) {
  for (const Node& definition : clause.items()) {
    const std::string_view name = definition["name"].text();
    TRY(const WindowNodes nodes, located(definition, nodes_of_window(block, definition)));
    if (!block.named_windows.emplace(name, nodes).second)
      return error_at(definition, sql_error(sqlstate::windowing_error, "window \"{}\" is already defined", name));
  }
  return {};
}

}  // namespace asterism::streams::sql
