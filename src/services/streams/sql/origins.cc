#include "services/streams/sql/origins.h"

#include "engine/base/contains.h"
#include "services/streams/sql/terms.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

/// What is known of a column or an expression.
struct Trace {
  std::shared_ptr<const ColumnOrigin> origin{};
  bool is_null = false;  // in all rows
};
using Traces = std::vector<Trace>;

Traces traces_of(const Origins& origins) {
  Traces traces(origins.empty() ? 0 : origins.rbegin()->first + 1);
  for (const auto& [place, origin] : origins) traces[place].origin = std::make_shared<const ColumnOrigin>(origin);
  return traces;
}

Trace trace_at(const Traces& row, uint32_t place) { return place < row.size() ? row[place] : Trace(); }

std::string_view element_type(const ColumnOrigin& origin) {
  return std::string_view(origin.type).substr(origin.type.starts_with('_') ? 1 : 0);
}

bool is_padded(const Trace& trace) { return trace.origin != nullptr && element_type(*trace.origin) == "bpchar"; }

/// Of a value that is one of the two.
Trace either(const Trace& one, const Trace& other) {
  if (one.is_null || other.is_null) return one.is_null ? other : one;
  if (one.origin == other.origin) return one;
  ColumnOrigin mixed = one.origin != nullptr ? *one.origin : *other.origin;
  const ColumnOrigin second = one.origin != nullptr && other.origin != nullptr ? *other.origin : ColumnOrigin();
  mixed.is_string &= second.is_string;
  // Only the source could tell which of its values another text stands for.
  const bool are_alike = mixed.is_string || mixed.type == second.type;
  mixed.keeps_equality &= second.keeps_equality && are_alike;
  mixed.keeps_order &= second.keeps_order && are_alike;
  return {.origin = std::make_shared<const ColumnOrigin>(std::move(mixed))};
}

/// Of a text that is computed from the value.
Trace collation_of(const Trace& trace) {
  static constexpr std::string_view collatable[] = {"text", "varchar", "bpchar", "name"};
  if (trace.origin == nullptr || trace.origin->keeps_order || !contains(collatable, element_type(*trace.origin)))
    return {};
  ColumnOrigin text = *trace.origin;
  text.type = "text";
  text.is_string = true;
  return {.origin = std::make_shared<const ColumnOrigin>(std::move(text))};
}

const std::string* literal_in(const Expression& expression) {
  return expression.kind == Kind::constant ? std::get_if<std::string>(&expression.value) : nullptr;
}

bool is_empty_text(const Expression& expression) {
  const std::string* text = literal_in(expression);
  return text != nullptr && text->empty();
}

/// Whether it is a LIKE that answers the same with and without blanks behind its subject.
bool ignores_padding(const Expression& call) {
  const std::string* pattern = call.function->name.contains("~~") ? literal_in(call.arguments[1]) : nullptr;
  return pattern != nullptr && pattern->ends_with('%') && pattern->find_first_of(" _\\") == std::string::npos;
}

/// Whether PostgreSQL's || joins the type's text with another.
bool joins_as_text(const ColumnOrigin& origin) {
  static constexpr std::string_view with_own_operator[] = {"bit", "varbit", "tsvector", "tsquery", "jsonb", "bytea"};
  return !origin.type.starts_with('_') && !origin.type.contains('.') && !contains(with_own_operator, origin.type);
}

/// How a function treats its arguments.
enum class TextUse : uint8_t { equates, orders, matches_pattern, searches, passes_on, prints, computes };

TextUse text_use_of(std::string_view function) {
  static constexpr std::string_view equating[] = {
      "=", "<>", "@>", "<@", "&&", "array_position", "array_positions", "array_remove", "array_replace"};
  static constexpr std::string_view ordering[] = {"<", "<=", ">", ">=", "greatest", "least"};
  static constexpr std::string_view searching[] = {"strpos", "position", "replace", "split_part", "translate"};
  static constexpr std::string_view passing[] = {"[]", "[:]", "unnest", "array_cat", "array_append", "array_prepend"};
  static constexpr std::string_view printing[] = {"cast",
                                                  "concat",
                                                  "concat_ws",
                                                  "format",
                                                  "to_jsonb",
                                                  "to_json",
                                                  "jsonb_build_object",
                                                  "json_build_object",
                                                  "jsonb_build_array",
                                                  "json_build_array",
                                                  "array_to_json",
                                                  "array_to_string",
                                                  "cardinality",
                                                  "array_length",
                                                  "array_lower",
                                                  "array_upper",
                                                  "array_ndims",
                                                  "generate_subscripts"};
  if (contains(equating, function)) return TextUse::equates;
  if (contains(ordering, function)) return TextUse::orders;
  if (function.contains('~') || function.starts_with("regexp_")) return TextUse::matches_pattern;
  if (contains(searching, function)) return TextUse::searches;
  if (contains(passing, function)) return TextUse::passes_on;
  return contains(printing, function) ? TextUse::prints : TextUse::computes;
}

class OriginTracer {
 public:
  Trace trace(const Expression& expression, const Traces& row) {
    if (expression.kind == Kind::constant) return {.is_null = is_null(expression.value)};
    if (expression.kind == Kind::column) return trace_at(row, expression.column);
    Traces arguments;
    for (const Expression& argument : expression.arguments) arguments.push_back(trace(argument, row));
    if (std::ranges::all_of(arguments, [](const Trace& each) { return each.origin == nullptr; })) return {};
    Trace any{.is_null = true};
    for (size_t i = 0; i < arguments.size(); ++i)
      if (element_of(expression.arguments[i].type) == Type::text || arguments[i].origin != nullptr)
        any = either(any, arguments[i]);
    if (expression.function != nullptr) return trace_call(expression, arguments, any);
    if (expression.kind == Kind::is_distinct || expression.kind == Kind::is_in) compare_values(expression, any, false);
    return expression.type == Type::boolean ? Trace() : any;
  }

  void trace_all(std::span<const Expression> expressions, const Traces& row, Traces& results) {
    for (const Expression& expression : expressions) results.push_back(trace(expression, row));
  }
  void check_all(std::span<const Expression> expressions, const Traces& row) {
    for (const Expression& expression : expressions) trace(expression, row);
  }

  void equate(const Trace& value) {
    if (value.origin != nullptr && !value.origin->keeps_equality) refuse(*value.origin, "equality");
  }
  void order(const Trace& value) {
    if (value.origin != nullptr && !value.origin->keeps_order) refuse(*value.origin, "order");
  }
  void equate(const Traces& row, std::span<const uint32_t> columns) {
    for (const uint32_t column : columns) equate(trace_at(row, column));
  }
  void order(const Traces& row, std::span<const SortKey> keys) {
    for (const SortKey& key : keys) order(trace_at(row, key.column));
  }

  SqlStatus status;

 private:
  void refuse(const ColumnOrigin& origin, std::string_view what) {
    if (!status) return;
    const bool is_collated = origin.type == "text" || origin.type == "varchar";
    const std::string type = fmt::format("{}{}", element_type(origin), origin.type.starts_with('_') ? "[]" : "");
    SqlError error(sqlstate::feature_not_supported,
                   fmt::format("column {} has {} in its source, and is read as text, whose {} may differ",
                               origin.column, is_collated ? "a collation" : "the type " + type, what));
    error.hint = is_collated ? "Write COLLATE \"C\" behind it to compare its bytes."
                             : "Cast it to text to use it as text, or to a type that compares as it does.";
    status = std::unexpected(std::move(error));
  }

  /// `any` stands for the expression's arguments.
  void compare_values(const Expression& expression, const Trace& any, bool orders) {
    orders ? order(any) : equate(any);
    const auto ends_with_blank = [](const Expression& argument) {
      const std::string* text = literal_in(argument);
      return text != nullptr && text->ends_with(' ');
    };
    if (is_padded(any) && std::ranges::any_of(expression.arguments, ends_with_blank)) refuse(*any.origin, "padding");
  }

  Trace trace_call(const Expression& call, const Traces& arguments, const Trace& any) {
    // A json is read as jsonb, whose functions have its meaning.
    if (!contains(call.arguments, Type::text, [](const Expression& each) { return element_of(each.type); })) return {};
    const std::string_view name = call.function->name;
    const bool yields_text = element_of(call.type) == Type::text, is_join = name == "||";
    if (is_join && call.type == Type::text && is_empty_text(call.arguments[0])) return {};
    if (is_join && call.type == Type::text && is_empty_text(call.arguments[1])) return collation_of(arguments[0]);

    const TextUse use = is_join && is_array(call.type) ? TextUse::passes_on : text_use_of(name);
    if (use == TextUse::equates || use == TextUse::orders) compare_values(call, any, use == TextUse::orders);
    if (use == TextUse::equates || use == TextUse::orders || use == TextUse::passes_on)
      return yields_text ? any : Trace();
    Trace result;
    for (const Trace& argument : arguments) {
      if (argument.origin == nullptr) continue;
      check_argument(call, use, argument);
      if (yields_text) result = either(result, collation_of(argument));
    }
    return result;
  }

  void check_argument(const Expression& call, TextUse use, const Trace& argument) {
    const ColumnOrigin& origin = *argument.origin;
    const std::string_view name = call.function->name;
    if (use == TextUse::prints || (name == "||" && joins_as_text(origin))) return;
    if (!origin.is_string) return refuse(origin, "functions");
    if (use == TextUse::matches_pattern && is_padded(argument) && !ignores_padding(call))
      return refuse(origin, "padding");
    const bool ignores_case_anyway = origin.type == "citext" && name.ends_with('*');
    if (use != TextUse::computes && !ignores_case_anyway) equate(argument);
  }
};

/// Yields the traces of each kind of operator, or of its first columns.
struct OperatorTracer {
  OriginTracer& tracer;
  const std::vector<Traces>& inputs;
  const std::vector<Traces>& earlier;  // by operator, each for all its columns

  Traces operator()(const op::Scan& scan) const { return inputs[scan.input]; }
  Traces operator()(const op::Values&) const { return {}; }

  Traces operator()(const op::Map& map) const {
    tracer.check_all(map.conditions, earlier[map.from]);
    Traces outputs;
    tracer.trace_all(map.outputs, earlier[map.from], outputs);
    return outputs;
  }

  Traces operator()(const op::Union& all) const {
    Traces outputs;
    for (const uint32_t from : all.from) {
      outputs.resize(earlier[from].size(), {.is_null = true});
      for (size_t i = 0; i < outputs.size(); ++i) outputs[i] = either(outputs[i], earlier[from][i]);
    }
    return outputs;
  }

  Traces operator()(const op::Join& join) const {
    const Traces &left = earlier[join.left], &right = earlier[join.right];
    for (size_t i = 0; i < join.left_keys.size(); ++i)
      tracer.equate(either(left[join.left_keys[i]], right[join.right_keys[i]]));
    Traces both = left;
    both.insert(both.end(), right.begin(), right.end());
    tracer.check_all(join.conditions, both);
    return join.kind == op::Join::Kind::mark ? left : both;
  }

  Trace aggregated(const op::Aggregate::Call& call, const Traces& row) const {
    using CallKind = op::Aggregate::Call::Kind;
    if (call.kind == CallKind::count_rows) return {};
    const Trace argument = trace_at(row, call.column);
    if (call.is_distinct) tracer.equate(argument);
    if (call.kind == CallKind::min || call.kind == CallKind::max) tracer.order(argument);
    tracer.order(row, call.order);
    if (call.kind == CallKind::count || call.kind == CallKind::jsonb_agg || call.kind == CallKind::jsonb_object_agg)
      return {};
    return call.kind == CallKind::string_agg ? collation_of(argument) : Trace{.origin = argument.origin};
  }

  Traces operator()(const op::Aggregate& aggregate) const {
    const Traces& row = earlier[aggregate.from];
    tracer.equate(row, aggregate.keys);
    Traces outputs;
    for (const uint32_t key : aggregate.keys) outputs.push_back(row[key]);
    for (const op::Aggregate::Call& call : aggregate.calls) outputs.push_back(aggregated(call, row));
    return outputs;
  }

  Traces operator()(const op::Top& top) const {
    tracer.equate(earlier[top.from], top.partition);
    tracer.order(earlier[top.from], top.order);
    return earlier[top.from];
  }

  Traces operator()(const op::Expand& expand) const {
    Traces outputs;
    for (const uint32_t column : expand.kept) outputs.push_back(earlier[expand.from][column]);
    tracer.trace_all(expand.arrays, earlier[expand.from], outputs);
    return outputs;
  }

  Traces operator()(const op::Window& window) const {
    const Traces& row = earlier[window.from];
    tracer.equate(row, window.partition);
    tracer.order(row, window.order);
    Traces outputs = row;
    for (const op::Window::Call& call : window.calls) {
      Trace result = call.value ? row[*call.value] : Trace();
      if (call.fallback) result = either(result, row[*call.fallback]);
      outputs.push_back(call.kind == op::Window::Call::Kind::aggregate ? aggregated(call.aggregate, row) : result);
    }
    return outputs;
  }

  Traces operator()(const op::Timed& timed) const {
    tracer.equate(earlier[timed.from], timed.keys);
    return earlier[timed.from];
  }
};

Expression joined_texts(Expression left, Expression right) {
  return call_of(*function_with("||(text,text)text"), list_of(std::move(left), std::move(right)));
}

}  // namespace

TracedPlan trace_origins(const Plan& plan, std::span<const SortKey> order,
                         const std::function<Origins(RelationId)>& origins_of) {
  std::vector<Traces> inputs, operators;
  for (const Input& input : plan.inputs)
    inputs.push_back(input.part == Input::Part::rows ? traces_of(origins_of(input.relation)) : Traces());
  if (std::ranges::all_of(inputs, &Traces::empty)) return {};

  OriginTracer tracer;
  for (const Operator& each : plan.operators) {
    Traces outputs = std::visit(OperatorTracer{.tracer = tracer, .inputs = inputs, .earlier = operators}, each.does);
    outputs.resize(each.types.size());
    operators.push_back(std::move(outputs));
  }
  const Traces& result = operators.back();
  tracer.order(result, order);
  TracedPlan traced{.comparisons = std::move(tracer.status)};
  for (uint32_t place = 0; place < result.size(); ++place)
    if (result[place].origin != nullptr) traced.origins[place] = *result[place].origin;
  return traced;
}

SqlStatus check_comparisons(std::span<const Expression> expressions, const Origins& row) {
  OriginTracer tracer;
  tracer.check_all(expressions, traces_of(row));
  return tracer.status;
}

Expression cast_mark(Expression text) { return joined_texts(std::move(text), constant(Type::text, std::string())); }

Expression collation_mark(Expression text) {
  return joined_texts(constant(Type::text, std::string()), std::move(text));
}

}  // namespace asterism::streams::sql
