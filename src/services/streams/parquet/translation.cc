#include "services/streams/parquet/translation.h"

#include <fmt/ranges.h>

#include <ranges>

#include "engine/base/contains.h"
#include "services/streams/functions/key_bits.h"
#include "services/streams/sql/terms.h"
#include "services/streams/types/calendar.h"

namespace asterism::streams::parquet {

namespace {

using MaybeTerm = std::optional<Term>;
using TermKind = Expression::Kind;

/// An output that is used twice is written twice, so the SQL could grow exponentially.
constexpr size_t term_bytes_max = 256 << 10;
constexpr std::array comparison_signs{"=", "<>", "<", "<=", ">", ">="};

Term cast_term(const Term& term, DuckType type) {
  return {.sql = fmt::format("CAST({} AS {})", term.sql, type.name()), .type = type, .may_fail = term.may_fail};
}

Term truth_term(std::string sql) { return {.sql = std::move(sql), .type = {.type = Type::boolean}}; }

DuckType decimal_type(int32_t whole_digits, int32_t scale) {
  return {.type = Type::numeric,
          .decimal = {.length = std::min(whole_digits + scale, decimal_digits_max), .scale = scale}};
}

int32_t whole_digits_of(const Term& term) { return term.type.decimal.length - term.type.decimal.scale; }

/// Whether equal values are the same, and DuckDB orders them as we do. A decimal has one scale.
bool is_plain(Type type) {
  return is_integer(type) || is_timestamp(type) ||
         contains(std::array{Type::boolean, Type::numeric, Type::text, Type::date}, type);
}

/// DuckDB would round to compare decimals that no one type can hold.
bool have_common_type(const std::vector<Term>& terms) {
  int32_t whole_digits = 0, scale = 0;
  for (const Term& term : terms) {
    whole_digits = std::max(whole_digits, whole_digits_of(term));
    scale = std::max(scale, term.type.decimal.scale);
  }
  return whole_digits + scale <= decimal_digits_max;
}

std::string joined(std::span<const Term> terms, std::string_view separator) {
  return fmt::format("({})", fmt::join(terms | std::views::transform(&Term::sql), separator));
}

MaybeTerm comparison_term(std::string_view name, const std::vector<Term>& sides) {
  // A Bloom filter tells 0 from -0, so floats are only ordered.
  const bool orders_floats = is_float(sides[0].type.type) && contains(std::array{"<", "<=", ">", ">="}, name);
  if ((!is_plain(sides[0].type.type) && !orders_floats) || !have_common_type(sides)) return std::nullopt;
  return truth_term(joined(sides, fmt::format(" {} ", name)));
}

MaybeTerm decimal_arithmetic(std::string_view name, const Term& left, const Term& right) {
  constexpr int32_t narrow_digits_max = 18;
  const int32_t left_scale = left.type.decimal.scale, right_scale = right.type.decimal.scale;
  const DuckType type = name == "*"
                            ? decimal_type(whole_digits_of(left) + whole_digits_of(right), left_scale + right_scale)
                            : decimal_type(std::max(whole_digits_of(left), whole_digits_of(right)) + 1,
                                           std::max(left_scale, right_scale));
  if (type.decimal.scale >= decimal_digits_max) return std::nullopt;
  // DuckDB would keep the result of two narrow decimals narrow, and overflow.
  const bool widens = type.decimal.length > narrow_digits_max;
  const Term first = widens ? cast_term(left, decimal_type(decimal_digits_max, left_scale)) : left;
  return Term{.sql = fmt::format("({} {} {})", first.sql, name, right.sql),
              .type = type,
              .may_fail = left.may_fail || right.may_fail};
}

/// The cast back is the check for an overflow, which DuckDB's optimizer cannot rewrite away as it does with a + 1.
Term integer_arithmetic(std::string_view name, const Term& left, const Term& right, Type result) {
  const std::string_view wider = result == Type::int8 ? "HUGEINT" : "BIGINT";
  const std::string sql = fmt::format("(CAST({} AS {}) {} {})", left.sql, wider, name, right.sql);
  return cast_term({.sql = sql, .type = {}, .may_fail = true}, {.type = result});
}

MaybeTerm widening_cast(const Term& term, Type to) {
  const Type from = term.type.type;
  if (from == Type::float4 && to == Type::float8) return cast_term(term, {.type = to});
  if (!is_integer(from)) return std::nullopt;
  if (is_integer(to) && to >= from) return cast_term(term, {.type = to});
  if (to != Type::numeric) return std::nullopt;
  return cast_term(term, decimal_type(from == Type::int2 ? 5 : from == Type::int4 ? 10 : 19, 0));
}

bool is_any_failing(std::span<const Term> terms) { return std::ranges::any_of(terms, &Term::may_fail); }

MaybeTerm call_term(const Expression& call, const std::vector<Term>& arguments) {
  const std::string_view name = call.function->name;
  if (name == "cast" && arguments.size() == 1) return widening_cast(arguments[0], call.type);
  if (arguments.size() != 2) return std::nullopt;
  const Term &left = arguments[0], &right = arguments[1];
  if (name == "+" || name == "-" || name == "*") {
    if (call.type == Type::numeric) return decimal_arithmetic(name, left, right);
    if (!is_integer(left.type.type) || !is_integer(right.type.type)) return std::nullopt;
    return integer_arithmetic(name, left, right, call.type);
  }
  if (is_any_failing(arguments)) return std::nullopt;
  if (contains(comparison_signs, name)) return comparison_term(name, arguments);
  if (call.arguments[1].kind != TermKind::constant) return std::nullopt;
  const Value& constant = call.arguments[1].value;
  if ((name == "/" || name == "%") && is_integer(call.type) && std::get<int64_t>(constant) > 0)
    return cast_term({.sql = joined(arguments, name == "/" ? " // " : " % "), .type = {}}, {.type = call.type});
  // DuckDB's LIKE has no escape character.
  if ((name == "~~" || name == "!~~") && !std::get<std::string>(constant).contains('\\'))
    return truth_term(joined(arguments, name == "~~" ? " LIKE " : " NOT LIKE "));
  return std::nullopt;
}

/// Of CASE and COALESCE. Our numerics keep their own scales, so the results must have the same.
std::optional<DuckType> type_of_results(const std::vector<Term>& results) {
  DuckType type = results[0].type;
  for (const Term& result : results) {
    if (result.may_fail || result.type.decimal.scale != type.decimal.scale) return std::nullopt;
    type.decimal.length = std::max(type.decimal.length, result.type.decimal.length);
  }
  if (!is_plain(type.type)) return std::nullopt;
  return type;
}

MaybeTerm choice_term(const std::vector<Term>& arguments) {
  std::vector<Term> results{arguments.back()};
  std::string arms;
  for (size_t place = 0; place + 1 < arguments.size(); place += 2) {
    arms += fmt::format(" WHEN {} THEN {}", arguments[place].sql, arguments[place + 1].sql);
    results.push_back(arguments[place + 1]);
  }
  const std::optional<DuckType> type = type_of_results(results);
  if (!type || arms.empty()) return std::nullopt;
  return Term{.sql = fmt::format("(CASE{} ELSE {} END)", arms, arguments.back().sql), .type = *type};
}

MaybeTerm compound_term(const Expression& expression, const std::vector<Term>& arguments) {
  if (expression.kind == TermKind::call) return call_term(expression, arguments);
  if (arguments.empty() || is_any_failing(arguments)) return std::nullopt;
  switch (expression.kind) {
    case TermKind::all:
      return truth_term(joined(arguments, " AND "));
    case TermKind::any:
      return truth_term(joined(arguments, " OR "));
    case TermKind::negation:
      return truth_term(fmt::format("(NOT {})", arguments[0].sql));
    case TermKind::is_null:
      return truth_term(fmt::format("({} IS NULL)", arguments[0].sql));
    case TermKind::is_distinct:
      return comparison_term("IS DISTINCT FROM", arguments);
    case TermKind::is_in:
      if (arguments.size() < 2 || !is_plain(arguments[0].type.type) || !have_common_type(arguments)) break;
      return truth_term(fmt::format("({} IN {})", arguments[0].sql, joined(std::span(arguments).subspan(1), ", ")));
    case TermKind::choice:
      return choice_term(arguments);
    case TermKind::coalesce:
      if (const auto type = type_of_results(arguments))
        return Term{.sql = "coalesce" + joined(arguments, ", "), .type = *type};
      break;
    default:
      break;
  }
  return std::nullopt;
}

MaybeTerm term_of(const Expression& expression, const Terms& row) {
  if (expression.kind == TermKind::column) return row[expression.column];
  if (expression.kind == TermKind::constant) return constant_term(expression.type, expression.value);
  std::vector<Term> arguments;
  size_t bytes = 0;
  for (const Expression& argument : expression.arguments) {
    MaybeTerm term = term_of(argument, row);
    if (!term || bytes + term->sql.size() > term_bytes_max) return std::nullopt;
    bytes += term->sql.size();
    arguments.push_back(std::move(*term));
  }
  return compound_term(expression, arguments);
}

/// Of `date < date + interval` and its like, whose left side is cast to a timestamp. That fails for very late dates.
MaybeTerm midnight_comparison(const Expression& call, const Terms& row, Translation& translation) {
  constexpr int64_t late_date = 100'000'000;
  const Expression &left = call.arguments[0], &right = call.arguments[1];
  const bool casts_date =
      left.type == Type::timestamp && sql::is_call(left, "cast") && left.arguments[0].type == Type::date;
  const auto* time = std::get_if<int64_t>(&right.value);
  if (!casts_date || right.type != Type::timestamp || time == nullptr || *time % microseconds_per_day != 0)
    return std::nullopt;
  const MaybeTerm date = term_of(left.arguments[0], row);
  const MaybeTerm day = constant_term(Type::date, *time / microseconds_per_day);
  if (!date || !day) return std::nullopt;
  translation.exceptions.push_back(
      fmt::format("{0} > make_date({1}) AND {0} < CAST('infinity' AS DATE)", date->sql, late_date));
  return comparison_term(call.function->name, {*date, *day});
}

MaybeTerm condition_term(const Expression& condition, const Terms& row, Translation& translation) {
  if (condition.kind == TermKind::call && contains(comparison_signs, condition.function->name))
    if (MaybeTerm term = midnight_comparison(condition, row, translation)) return term;
  if (condition.function != &key_bit_function()) return term_of(condition, row);
  const MaybeTerm key = term_of(condition.arguments[0], row);
  const auto* bits = std::get_if<std::string>(&condition.arguments[1].value);
  if (!key || key->may_fail || bits == nullptr) return std::nullopt;
  translation.key_bits.emplace_back(*bits);
  return truth_term(fmt::format("has_key_bit({}, {})", key->sql, translation.key_bits.size() - 1));
}

/// Returns whether it has added all. No condition may hide the error of an earlier one.
bool add_conditions(const op::Map& map, const Terms& row, Translation& translation) {
  bool has_all = true;
  for (const Expression& condition : map.conditions) {
    MaybeTerm term = condition_term(condition, row, translation);
    if (term)
      translation.conditions.push_back(std::move(term->sql));
    else if (can_raise_error(condition))
      return false;
    else
      has_all = false;
  }
  return has_all;
}

MaybeTerm aggregate_term(const op::Aggregate::Call& call, const Terms& row) {
  using CallKind = op::Aggregate::Call::Kind;
  const bool counts_rows = call.kind == CallKind::count_rows;
  const Term argument = counts_rows ? truth_term("*") : *row[call.column];
  const Type type = argument.type.type;
  const auto term = [&](std::string_view name, DuckType result) {
    const std::string filter = call.filter ? fmt::format(" FILTER (WHERE {})", row[*call.filter]->sql) : "";
    return cast_term({.sql = fmt::format("{}({}){}", name, argument.sql, filter), .type = {}}, result);
  };
  // DuckDB need not compute an argument that it only counts, or whose row is filtered out.
  if (argument.may_fail && (call.kind == CallKind::count || call.filter)) return std::nullopt;
  if (counts_rows || call.kind == CallKind::count) return term("count", {.type = Type::int8});
  if (!is_plain(type)) return std::nullopt;
  if (call.kind == CallKind::min) return term("min", argument.type);
  if (call.kind == CallKind::max) return term("max", argument.type);
  if (call.kind == CallKind::bool_and) return term("bool_and", argument.type);
  if (call.kind == CallKind::bool_or) return term("bool_or", argument.type);
  if (call.kind != CallKind::sum) return std::nullopt;
  if (type == Type::int2 || type == Type::int4) return term("sum", {.type = Type::int8});
  return term("sum", decimal_type(decimal_digits_max, argument.type.decimal.scale));
}

/// Empty if a key or a call has no translation.
std::vector<Term> group_terms(const op::Aggregate& aggregate, const Terms& row) {
  std::vector<Term> terms;
  for (const uint32_t key : aggregate.keys) {
    if (!row[key] || !is_plain(row[key]->type.type)) return {};
    terms.push_back(cast_term(*row[key], row[key]->type));
  }
  for (const op::Aggregate::Call& call : aggregate.calls) {
    const bool has_argument = call.kind == op::Aggregate::Call::Kind::count_rows || row[call.column];
    if (!has_argument || (call.filter && !row[*call.filter])) return {};
    MaybeTerm term = aggregate_term(call, row);
    if (!term) return {};
    terms.push_back(std::move(*term));
  }
  return terms;
}

}  // namespace

bool can_raise_error(const Expression& expression) {
  const bool is_fitted = expression.kind == TermKind::fit || expression.kind == TermKind::fit_explicit;
  return is_fitted || (expression.function != nullptr && expression.function->may_fail) ||
         std::ranges::any_of(expression.arguments, can_raise_error);
}

std::optional<Term> constant_term(Type type, const Value& value) {
  if (is_null(value)) return std::nullopt;
  const auto parsed = [&](const auto& printed, DuckType as) {
    return cast_term({.sql = fmt::format("'{}'", printed), .type = {}}, as);
  };
  if (type == Type::boolean) return truth_term(std::get<bool>(value) ? "true" : "false");
  if (is_integer(type)) return parsed(std::get<int64_t>(value), {.type = type});
  if (is_float(type)) return cast_term(parsed(std::get<double>(value), {.type = Type::float8}), {.type = type});
  if (type == Type::text)
    return Term{.sql = fmt::format("decode(unhex('{}'))", to_hex(std::get<std::string>(value))),
                .type = {.type = type}};
  if (const auto* number = std::get_if<Numeric>(&value)) {
    const int32_t whole_digits = std::max(number->magnitude(), 1);
    if (number->is_nan() || whole_digits + number->scale() > decimal_digits_max) return std::nullopt;
    return parsed(number->to_string(), decimal_type(whole_digits, number->scale()));
  }
  if (type != Type::date && !is_timestamp(type)) return std::nullopt;
  const int64_t time = std::get<int64_t>(value);
  if (type == Type::date ? is_infinite_date(time) : is_infinite_timestamp(time))
    return parsed(time > 0 ? "infinity" : "-infinity", {.type = type});
  const std::optional<int64_t> number = duckdb_time(type, time);
  if (!number) return std::nullopt;
  const std::string_view function = type == Type::date        ? "make_date"
                                    : type == Type::timestamp ? "make_timestamp"
                                                              : "make_timestamptz";
  return Term{.sql = fmt::format("{}({})", function, *number), .type = {.type = type}};
}

Translation translate(const Plan& plan, Terms scanned) {
  Translation translation;
  Terms row = std::move(scanned);
  bool has_failing_output = false;
  for (const Operator& next : std::span(plan.operators).subspan(1)) {
    if (const auto* aggregate = std::get_if<op::Aggregate>(&next.does)) {
      translation.groups = group_terms(*aggregate, row);
      translation.keys = aggregate->keys.size();
    }
    const auto* map = std::get_if<op::Map>(&next.does);
    // A second map might leave out the rows or the column for which the first one fails.
    if (map == nullptr || has_failing_output || !add_conditions(*map, row, translation)) return translation;
    Terms outputs;
    for (const Expression& output : map->outputs) {
      outputs.push_back(term_of(output, row));
      if (!outputs.back() && can_raise_error(output)) return translation;
      has_failing_output |= outputs.back() && outputs.back()->may_fail;
    }
    row = std::move(outputs);
  }
  if (std::ranges::all_of(row, &MaybeTerm::has_value))
    for (const MaybeTerm& output : row) translation.outputs.push_back(cast_term(*output, output->type));
  return translation;
}

}  // namespace asterism::streams::parquet
