// Checks the places, types and depths of a plan.
#include <algorithm>
#include <set>

#include "engine/base/utf8.h"
#include "services/streams/dataflow/calls.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/dataflow/timed.h"
#include "services/streams/types/array.h"
#include "services/streams/types/formats.h"

namespace asterism::streams {

namespace {

using TypeList = std::span<const Type>;

/// A literal whose type nothing has decided is a text.
bool types_agree(Type left, Type right) {
  const auto decided = [](Type type) { return type == Type::unknown ? Type::text : type; };
  return decided(left) == decided(right);
}

bool suits_parameter(Type argument, Type parameter) {
  return parameter == Type::unknown || types_agree(argument, parameter);
}

bool all_types_agree(TypeList left, TypeList right) { return std::ranges::equal(left, right, types_agree); }

/// Whether a client could have sent the value.
bool is_valid_constant(const Value& value, Type type) {
  if (!is_of_type(value, type)) return false;
  if (is_null(value)) return true;
  if (is_array(type))
    return std::ranges::all_of(elements_of(value),
                               [&](const Value& each) { return is_valid_constant(each, element_of(type)); });
  if (type == Type::text || type == Type::unknown) {
    const auto& text = std::get<std::string>(value);
    return is_utf8(text) && !text.contains('\0');
  }
  if (type == Type::numeric) return std::get<Numeric>(value).checked() == std::get<Numeric>(value);
  if (type == Type::jsonb) return parse_text(type, std::get<std::string>(value)) == value;
  if (type == Type::time || type == Type::date || type == Type::timestamp || type == Type::timestamptz) {
    std::string text;
    append_text(type, value, text);
    return parse_text(type, text) == value;
  }
  return true;
}

/// PostgreSQL's bounds.
bool is_valid_limit(Type type, TypeLimit limit) {
  if (element_of(type) != Type::numeric) return limit.length >= 0;
  const bool has_valid_scale = limit.scale >= -numeric_digits_max && limit.scale <= numeric_digits_max;
  return has_valid_scale && limit.length >= 1 && limit.length <= numeric_digits_max;
}

bool is_valid_choice(const Expression& choice) {
  const std::vector<Expression>& arguments = choice.arguments;
  for (size_t place = 0; place < arguments.size(); ++place) {
    const bool is_condition = place % 2 == 0 && place + 1 < arguments.size();
    if (!types_agree(arguments[place].type, is_condition ? Type::boolean : choice.type)) return false;
  }
  return arguments.size() % 2 == 1;
}

bool are_sorted_constants(std::span<const Expression> list) {
  const auto is_constant = [](const Expression& one) { return one.kind == Expression::Kind::constant; };
  const auto is_less = [](const Value& left, const Value& right) { return std::is_lt(compare(left, right)); };
  return std::ranges::all_of(list, is_constant) && std::ranges::is_sorted(list, is_less, &Expression::value);
}

bool is_valid_quantifier(const Expression& test) {
  const Function* function = test.function;
  if (function == nullptr || function->parameters.size() != 2 || test.arguments.size() != 2) return false;
  return function->is_strict && function->result == Type::boolean &&
         test.arguments[0].type == function->parameters[0] && is_array(test.arguments[1].type) &&
         element_of(test.arguments[1].type) == function->parameters[1];
}

/// The arguments are valid by themselves.
bool is_valid_node(const Expression& node, TypeList row) {
  using Kind = Expression::Kind;
  const std::span<const Expression> arguments = node.arguments;
  const auto all_are = [&](Type type) {
    return std::ranges::all_of(arguments, [&](const Expression& one) { return types_agree(one.type, type); });
  };
  const bool is_boolean = node.type == Type::boolean;
  switch (node.kind) {
    case Kind::constant:
      return arguments.empty() && is_valid_constant(node.value, node.type);
    case Kind::column:
      return arguments.empty() && node.column < row.size() && types_agree(node.type, row[node.column]);
    case Kind::call:
      return node.function != nullptr && is_valid_constant(node.value, Type::text) &&
             types_agree(node.type, node.function->result) &&
             std::ranges::equal(arguments, node.function->parameters, suits_parameter, &Expression::type);
    case Kind::all:
    case Kind::any:
      return is_boolean && all_are(Type::boolean);
    case Kind::negation:
      return is_boolean && arguments.size() == 1 && all_are(Type::boolean);
    case Kind::is_null:
      return is_boolean && arguments.size() == 1;
    case Kind::is_distinct:
      return is_boolean && arguments.size() == 2 && all_are(arguments.front().type);
    case Kind::choice:
      return is_valid_choice(node);
    case Kind::coalesce:
      return !arguments.empty() && all_are(node.type);
    case Kind::is_in:
      return is_boolean && !arguments.empty() && all_are(arguments.front().type) &&
             are_sorted_constants(arguments.subspan(1));
    case Kind::fit:
    case Kind::fit_explicit:
      return arguments.size() == 1 && all_are(node.type) && is_valid_limit(node.type, node.limit);
    case Kind::array:
      return is_array(node.type) && all_are(element_of(node.type));
    case Kind::any_element:
    case Kind::all_elements:
      return is_boolean && is_valid_quantifier(node);
  }
  return false;
}

bool is_valid_expression(const Expression& expression, TypeList row, size_t depth = 1) {
  if (depth > expression_depth_max) return false;
  for (const Expression& argument : expression.arguments)
    if (!is_valid_expression(argument, row, depth + 1)) return false;
  return is_valid_node(expression, row);
}

bool are_valid_conditions(const std::vector<Expression>& conditions, TypeList row) {
  return std::ranges::all_of(conditions, [&](const Expression& condition) {
    return condition.type == Type::boolean && is_valid_expression(condition, row);
  });
}

bool are_columns_of(std::span<const uint32_t> columns, TypeList row) {
  return std::ranges::all_of(columns, [&](uint32_t column) { return column < row.size(); });
}

bool is_valid_closing(const Closing& closing, const Plan& plan) {
  const auto is_valid_step = [](const Expression& step) {
    return is_timestamp(step.type) && is_valid_expression(step, std::array{Type::timestamp, Type::timestamptz});
  };
  const auto is_valid_bound = [&](const TimeBound& bound) {
    return bound.input < plan.inputs.size() && std::ranges::all_of(bound.steps, is_valid_step);
  };
  return closing.place <= plan.operators.size() && std::ranges::all_of(closing.bounds, is_valid_bound);
}

/// Says whether an operator, whose sources are valid, is valid and yields rows of `types`.
struct OperatorCheck {
  const Plan& plan;
  TypeList types;

  TypeList types_of(uint32_t place) const { return plan.operators[place].types; }

  bool operator()(const op::Timed& timed) const {
    const TypeList row = types_of(timed.from);
    if (!are_columns_of(timed.columns, row) || !are_columns_of(timed.keys, row) || !fits(timed, row)) return false;
    for (size_t i = 0; i < timed.conditions.size(); ++i)
      if (!are_valid_conditions({timed.conditions[i]}, std::array{row[timed.columns[i]], Type::timestamptz}))
        return false;
    return all_types_agree(types, yielded_types(timed, row));
  }

  bool operator()(const op::Scan& scan) const {
    if (scan.input >= plan.inputs.size()) return false;
    const auto is_same_scan = [&](const Operator& other) {
      const auto* other_scan = std::get_if<op::Scan>(&other.does);
      return other_scan != nullptr && *other_scan == scan;
    };
    if (!all_types_agree(types, std::ranges::find_if(plan.operators, is_same_scan)->types)) return false;
    const Input& input = plan.inputs[scan.input];
    return input.needed.size() <= types.size() && input.prefix.size() <= types.size();
  }

  bool operator()(const op::Values& values) const {
    const auto is_valid = [&](const Row& row) { return std::ranges::equal(row, types, is_valid_constant); };
    return std::ranges::all_of(values.rows, is_valid);
  }

  bool operator()(const op::Map& map) const {
    const TypeList row = types_of(map.from);
    const auto yields = [&](const Expression& output, Type type) {
      return types_agree(output.type, type) && is_valid_expression(output, row);
    };
    return are_valid_conditions(map.conditions, row) && std::ranges::equal(map.outputs, types, yields);
  }

  bool operator()(const op::Union& all) const {
    return std::ranges::all_of(all.from, [&](uint32_t source) { return all_types_agree(types, types_of(source)); });
  }

  bool operator()(const op::Join& join) const {
    const TypeList left = types_of(join.left);
    const TypeList right = types_of(join.right);
    if (!are_columns_of(join.left_keys, left) || !are_columns_of(join.right_keys, right)) return false;
    if (!all_types_agree(types_at(left, join.left_keys), types_at(right, join.right_keys))) return false;
    std::vector<Type> row(left.begin(), left.end());
    row.insert(row.end(), right.begin(), right.end());
    if (!are_valid_conditions(join.conditions, row)) return false;
    if (join.kind == op::Join::Kind::mark) {
      row.resize(left.size());
      row.push_back(Type::boolean);
    }
    return all_types_agree(types, row);
  }

  bool operator()(const op::Aggregate& aggregate) const {
    const TypeList row = types_of(aggregate.from);
    if (!are_columns_of(aggregate.keys, row)) return false;
    std::vector<Type> yielded = types_at(row, aggregate.keys);
    for (const op::Aggregate::Call& call : aggregate.calls) {
      const std::optional<Type> result = checked_type_of(call, row);
      if (!result) return false;
      yielded.push_back(*result);
    }
    return all_types_agree(types, yielded);
  }

  bool operator()(const op::Top& top) const {
    const TypeList row = types_of(top.from);
    if (!are_columns_of(top.partition, row)) return false;
    if (std::ranges::any_of(top.order, [&](const SortKey& key) { return key.column >= row.size(); })) return false;
    std::vector<Type> yielded(row.begin(), row.end());
    if (top.is_numbered) yielded.push_back(Type::int8);
    return all_types_agree(types, yielded);
  }

  bool operator()(const op::Expand& expand) const {
    const TypeList row = types_of(expand.from);
    if (!are_columns_of(expand.kept, row)) return false;
    std::vector<Type> yielded = types_at(row, expand.kept);
    for (const Expression& array : expand.arrays) {
      if (!is_array(array.type) || !is_valid_expression(array, row)) return false;
      yielded.push_back(element_of(array.type));
    }
    yielded.push_back(Type::int8);
    return all_types_agree(types, yielded);
  }

  bool operator()(const op::Window& window) const {
    const TypeList row = types_of(window.from);
    if (!are_columns_of(window.partition, row)) return false;
    if (std::ranges::any_of(window.order, [&](const SortKey& key) { return key.column >= row.size(); })) return false;
    std::vector<Type> yielded(row.begin(), row.end());
    for (const op::Window::Call& call : window.calls) {
      const std::optional<Type> result = checked_type_of(call, row);
      if (!result || (call.frame.key && window.order.size() != 1)) return false;
      yielded.push_back(*result);
    }
    return all_types_agree(types, yielded);
  }
};

}  // namespace

Status check_plan(const Plan& plan) {
  if (plan.operators.empty() || plan.operators.size() > operators_max)
    return fail(ErrorCode::corrupt, "a plan has {} operators", plan.operators.size());
  for (const Closing& closing : plan.closings)
    if (!is_valid_closing(closing, plan)) return fail(ErrorCode::corrupt, "a plan has an invalid bound of time");
  std::set<std::pair<RelationId, Input::Part>> parts;
  for (const Input& input : plan.inputs)
    if (!parts.emplace(input.relation, input.part).second)
      return fail(ErrorCode::corrupt, "a plan has relation {} as two inputs", input.relation);
  for (size_t place = 0; place < plan.operators.size(); ++place) {
    const Operator& checked = plan.operators[place];
    for (const uint32_t source : sources_of(checked))
      if (source >= place) return fail(ErrorCode::corrupt, "a plan's operator {} reads operator {}", place, source);
    if (!std::visit(OperatorCheck{.plan = plan, .types = checked.types}, checked.does))
      return fail(ErrorCode::corrupt, "a plan's operator {} has invalid columns, types or expressions", place);
  }
  return {};
}

}  // namespace asterism::streams
