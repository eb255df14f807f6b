// Binds operators, and the comparisons that SQL spells with keywords.
#include <algorithm>

#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

SqlResult<Expression> opposite(SqlResult<Expression> condition) {
  if (!condition) return condition;
  return negated(std::move(*condition));
}

SqlStatus check_row_sizes(const Expressions& left, const Expressions& right) {
  if (left.size() == right.size()) return {};
  return sql_error(sqlstate::syntax_error, "unequal number of entries in row expressions");
}

SqlResult<Expression> compare_copies(Context& context, std::string_view name, const Expression& left,
                                     const Expression& right) {
  TRY(Expression first, context.budget.copy(left));
  TRY(Expression second, context.budget.copy(right));
  return apply_comparison(context, name, std::move(first), std::move(second));
}

/// The first pair that is not known to be equal decides.
SqlResult<Expression> order_rows(Context& context, std::string_view name, const Expressions& left,
                                 const Expressions& right) {
  Expressions arms;
  for (size_t i = 0; i < left.size(); ++i) {
    if (i + 1 < left.size()) {
      TRY(Expression equal, compare_copies(context, "=", left[i], right[i]));
      arms.push_back(negated(not_distinct(std::move(equal), truth(true))));
    }
    TRY(arms.emplace_back(), compare_copies(context, name, left[i], right[i]));
  }
  // It follows from the rest, and gives the scan of a key its range.
  TRY(Expression bound, compare_copies(context, name[0] == '<' ? "<=" : ">=", left[0], right[0]));
  return connected(Kind::all, list_of(std::move(bound), compound(Kind::choice, Type::boolean, std::move(arms))));
}

SqlResult<Expression> bind_plain_operator(Block& block, const Node& node, std::string_view name) {
  if (node["lexpr"].kind() == "RowExpr" && node["rexpr"].kind() == "RowExpr") {
    TRY(Expressions left, bind_row(block, node["lexpr"]));
    TRY(Expressions right, bind_row(block, node["rexpr"]));
    return compare_rows(block.context, name, std::move(left), std::move(right));
  }
  Expressions operands;
  for (const Node& operand : {node["lexpr"], node["rexpr"]}) {
    if (!operand) continue;  // a prefix operator
    TRY(operands.emplace_back(), bind_expression(block, operand));
  }
  return apply_operator(block.context, name, std::move(operands));
}

SqlResult<Expression> bind_not_distinct(Block& block, const Node& node) {
  TRY(Expressions left, bind_row(block, node["lexpr"]));
  TRY(Expressions right, bind_row(block, node["rexpr"]));
  TRY_STATUS(check_row_sizes(left, right));
  Expressions tests;
  for (size_t i = 0; i < left.size(); ++i) {
    TRY(Expression equality, apply_comparison(block.context, "=", std::move(left[i]), std::move(right[i])));
    Expressions& operands = equality.arguments;
    TRY_STATUS(unify(block.context, operands, "IS DISTINCT FROM"));
    tests.push_back(not_distinct(std::move(operands[0]), std::move(operands[1])));
  }
  return connected(Kind::all, std::move(tests));
}

SqlResult<Expression> bind_nullif(Block& block, const Node& node) {
  TRY(Expression equality, bind_plain_operator(block, node, "="));
  if (!is_call(equality, "=")) return unsupported(node, "NULLIF of rows");
  TRY(Expression value, block.context.budget.copy(compared_value(equality.arguments[0])));
  const Type type = value.type;
  return compound(Kind::choice, type, list_of(std::move(equality), constant(type), std::move(value)));
}

SqlResult<Expression> is_within(Context& context, const Expression& value, const Expression& low,
                                const Expression& high) {
  TRY(Expression above, compare_copies(context, ">=", value, low));
  TRY(Expression below, compare_copies(context, "<=", value, high));
  return connected(Kind::all, list_of(std::move(above), std::move(below)));
}

SqlResult<Expression> bind_between(Block& block, const Node& node, bool is_symmetric) {
  TRY(const Expression value, bind_expression(block, node["lexpr"]));
  TRY(const Expressions bounds, bind_list(block, node["rexpr"]));
  TRY(Expression forward, is_within(block.context, value, bounds[0], bounds[1]));
  if (!is_symmetric) return forward;
  TRY(Expression backward, is_within(block.context, value, bounds[1], bounds[0]));
  return connected(Kind::any, list_of(std::move(forward), std::move(backward)));
}

SqlResult<Expression> bind_in(Block& block, const Node& node) {
  if (node["lexpr"].kind() != "RowExpr") {
    TRY(const Expression value, bind_expression(block, node["lexpr"]));
    TRY(Expressions items, bind_list(block, node["rexpr"]));
    return is_among(block.context, value, std::move(items));
  }
  TRY(const Expressions row, bind_row(block, node["lexpr"]));
  Expressions tests;
  for (const Node& item : node["rexpr"].items()) {
    for (const Expression& field : row) block.context.budget.spend(bytes_of(field));
    TRY_STATUS(block.context.budget.check());
    TRY(Expressions other, bind_row(block, item));
    TRY(tests.emplace_back(), compare_rows(block.context, "=", row, std::move(other)));
  }
  return connected(Kind::any, std::move(tests));
}

/// One test for all `items`, which read no column and convert to `type`.
SqlResult<Expression> is_among_constants(Context& context, Expression value, Expressions items, Type type) {
  Row values;
  for (Expression& item : items) {
    TRY(item, convert(context, std::move(item), type));
    item = comparable(std::move(item));
    if (item.kind == Kind::constant) {
      values.push_back(std::move(item.value));
      continue;
    }
    TRY(values.emplace_back(), constant_value(context, std::move(item), "IN"));
  }
  std::ranges::sort(values, [](const Value& left, const Value& right) { return compare(left, right) < 0; });
  const auto repeated = std::ranges::unique(values);
  values.erase(repeated.begin(), repeated.end());

  Expressions arguments;
  TRY(value, convert(context, std::move(value), type));
  arguments.push_back(comparable(std::move(value)));
  for (Value& each : values) arguments.push_back(constant(arguments[0].type, std::move(each)));
  return compound(Kind::is_in, Type::boolean, std::move(arguments));
}

}  // namespace

SqlResult<Expression> bind_operator(Block& block, const Node& node) {
  const std::string_view kind = node["kind"].text();
  TRY(const std::string_view name, built_in_name(node["name"]));
  if (kind == "AEXPR_OP" || kind == "AEXPR_LIKE" || kind == "AEXPR_ILIKE" || kind == "AEXPR_SIMILAR")
    return bind_plain_operator(block, node, name);
  if (kind == "AEXPR_OP_ANY" || kind == "AEXPR_OP_ALL")
    return bind_quantified(block, node, name, kind.ends_with("ALL"));
  if (kind == "AEXPR_NULLIF") return bind_nullif(block, node);
  if (kind == "AEXPR_NOT_DISTINCT") return bind_not_distinct(block, node);
  if (kind == "AEXPR_DISTINCT") return opposite(bind_not_distinct(block, node));
  if (kind == "AEXPR_IN") return name == "=" ? bind_in(block, node) : opposite(bind_in(block, node));
  if (kind.starts_with("AEXPR_BETWEEN")) return bind_between(block, node, kind.ends_with("SYM"));
  if (kind.starts_with("AEXPR_NOT_BETWEEN")) return opposite(bind_between(block, node, kind.ends_with("SYM")));
  return unsupported(node, fmt::format("an operator of the kind {}", kind));
}

SqlResult<Expressions> bind_row(Block& block, const Node& node) {
  if (node.kind() == "RowExpr") return bind_list(block, node["args"]);
  TRY(Expression value, bind_expression(block, node));
  return list_of(std::move(value));
}

SqlResult<Expression> compare_rows(Context& context, std::string_view name, Expressions left, Expressions right) {
  TRY_STATUS(check_row_sizes(left, right));
  const bool is_order = name == "<" || name == "<=" || name == ">" || name == ">=";
  if (left.size() > 1 && is_order) return order_rows(context, name, left, right);
  if (left.empty() || (left.size() > 1 && name != "=" && name != "<>"))
    return sql_error(sqlstate::feature_not_supported, "this comparison of rows is not supported");
  Expressions tests;
  for (size_t i = 0; i < left.size(); ++i) {
    TRY(tests.emplace_back(), apply_comparison(context, name, std::move(left[i]), std::move(right[i])));
  }
  return connected(name == "=" ? Kind::all : Kind::any, std::move(tests));
}

SqlResult<Expression> is_among(Context& context, const Expression& value, Expressions items) {
  Expressions constants, others;
  for (Expression& item : items) {
    // An item that fails stays an expression, since a CASE around the list may exclude it.
    fold(item, context.budget);
    (item.kind == Kind::constant ? constants : others).push_back(std::move(item));
  }
  std::vector<Type> types = types_of(constants);
  types.insert(types.begin(), value.type);
  const SqlResult<Type> common = common_type(types, "IN");

  Expressions tests;
  if (common && constants.size() > 1) {
    TRY(Expression tested, context.budget.copy(value));
    TRY(tests.emplace_back(), is_among_constants(context, std::move(tested), std::move(constants), *common));
  } else {
    append_all(others, std::move(constants));
  }
  for (const Expression& item : others) {
    TRY(tests.emplace_back(), compare_copies(context, "=", value, item));
  }
  return connected(Kind::any, std::move(tests));
}

}  // namespace asterism::streams::sql
