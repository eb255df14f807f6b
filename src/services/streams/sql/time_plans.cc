#include "services/streams/sql/time_plans.h"

#include "services/streams/dataflow/graph.h"
#include "services/streams/dataflow/timed.h"
#include "services/streams/sql/optimizer.h"
#include "services/streams/sql/time_bounds.h"
#include "services/streams/sql/time_terms.h"
#include "services/streams/types/scan.h"

namespace asterism::streams::sql {

namespace {

/// Shorter spans of an interval join would be freed at almost each step.
constexpr int64_t join_span_us_min = 1'000'000;

std::unexpected<SqlError> misplaced_now() {
  return unsupported({}, "now() in this place of a materialized view",
                     "WHERE can compare a value with now() or current_date, plus or minus an interval without months, "
                     "also truncated: at > now() - interval '1 hour'. Join such conditions by AND.");
}

bool has_now(const Operator& computed) {
  if (const auto* expand = std::get_if<op::Expand>(&computed.does))
    return std::ranges::any_of(expand->arrays, reads_now);
  const auto* join = std::get_if<op::Join>(&computed.does);
  const auto* map = std::get_if<op::Map>(&computed.does);
  if (join != nullptr) return std::ranges::any_of(join->conditions, reads_now);
  return map != nullptr &&
         (std::ranges::any_of(map->conditions, reads_now) || std::ranges::any_of(map->outputs, reads_now));
}

/// Removes those that read now(), and returns them.
Expressions take_now_conditions(Expressions& conditions) {
  Expressions taken;
  for (Expression& condition : std::exchange(conditions, {}))
    (reads_now(condition) ? taken : conditions).push_back(std::move(condition));
  return taken;
}

/// `now() - at < length` becomes `now() < at + length`.
Expression without_difference(Expression condition) {
  if (condition.kind != Kind::call || condition.arguments.size() != 2) return condition;
  for (const size_t side : {0, 1}) {
    const Expression &difference = condition.arguments[side], &length = condition.arguments[1 - side];
    if (!is_call(difference, "-") || !is_timestamp(difference.arguments[0].type) || !fixed_length(length)) continue;
    if (difference.type != Type::interval || condition.type != Type::boolean) continue;
    Expressions times = list_of(difference.arguments[0], exact_call("+", list_of(difference.arguments[1], length)));
    if (side == 1) std::swap(times[0], times[1]);
    return exact_call(condition.function->name, std::move(times));
  }
  return condition;
}

/// Appends one or two of Timed::conditions, and the value of each.
SqlStatus add_time_limits(const Expression& condition, Expressions& limits, Expressions& values) {
  if (condition.kind != Kind::call || condition.arguments.size() != 2) return misplaced_now();
  const bool is_mirrored = reads_now(condition.arguments[0]);
  const Expression& value = condition.arguments[is_mirrored ? 1 : 0];
  Expression moving = condition.arguments[is_mirrored ? 0 : 1];
  steady_clocks(moving);
  auto* now = const_cast<Expression*>(rises_with(moving));
  if (now == nullptr || reads_now(value) || value.type != moving.type) return misplaced_now();
  *now = column_at(1, Type::timestamptz);
  const std::string_view name = condition.function->name;
  std::vector<std::string_view> names;
  if (name == "=") names = {"<=", ">="};
  if (name == "<" || name == ">") names = {(name == "<") != is_mirrored ? "<" : ">"};
  if (name == "<=" || name == ">=") names = {(name == "<=") != is_mirrored ? "<=" : ">="};
  if (names.empty()) return misplaced_now();
  for (const std::string_view each : names) {
    limits.push_back(exact_call(each, list_of(column_at(0, value.type), moving)));
    values.push_back(value);
  }
  return {};
}

/// Copies a plan into the context's graph. An operator whose state can be freed gets that time as its first key, so
/// that what is closed is a range of its entries.
class TimeRewriter {
 public:
  explicit TimeRewriter(Context& context)
      : context_(context), graph_(context.graph), frontiers_(context, context.graph.plan) {}

  /// Returns the root.
  SqlResult<uint32_t> rewrite(Plan plan) {
    std::vector<uint32_t> places;
    for (Operator& current : plan.operators) {
      for (uint32_t* source : source_fields(current)) *source = places[*source];
      const auto* scan = std::get_if<op::Scan>(&current.does);
      TRY(const uint32_t place, scan ? graph_.scan(plan.inputs[scan->input], current.types) : add(std::move(current)));
      places.push_back(place);
      TRY_STATUS(context_.check_size());
    }
    if (!context_.emits_at_close) return places.back();
    if (const std::optional<uint32_t> root = held(places.back())) return *root;
    return unsupported({}, "emit = 'close' for a query whose rows can change for ever",
                       "Group by window_end of a table that has a watermark. Do not join its rows with a table or a "
                       "view that has none, and do not filter them by now().");
  }

 private:
  SqlResult<uint32_t> add(Operator current) {
    if (auto* map = std::get_if<op::Map>(&current.does)) return add_map(std::move(*map));
    if (auto* join = std::get_if<op::Join>(&current.does)) {
      Expressions by_now = take_now_conditions(join->conditions);
      if (!by_now.empty() && join->kind != JoinKind::inner) return misplaced_now();
      return add_during(add_join(std::move(*join)), by_now);
    }
    if (auto* aggregate = std::get_if<op::Aggregate>(&current.does)) {
      std::vector<uint32_t> places = places_from(0, current.types.size());
      if (const size_t key = move_time_first(aggregate->from, aggregate->keys); key > 0)
        std::swap(places[0], places[key]);
      return graph_.select(graph_.aggregate(std::move(*aggregate)), places);
    }
    if (auto* top = std::get_if<op::Top>(&current.does)) move_time_first(top->from, top->partition);
    if (auto* window = std::get_if<op::Window>(&current.does)) move_time_first(window->from, window->partition);
    if (has_now(current)) return misplaced_now();
    const auto* timed = std::get_if<op::Timed>(&current.does);
    if (timed != nullptr && timed->delays() && !frontiers_.of(timed->from, timed->columns[0]))
      return unsupported({}, "session() or as_of() in a materialized view by a time that has no watermark",
                         "Create each table WITH (topic = 'name', event_time = 'column', watermark = '5 s'), and read "
                         "it directly or through plain views.");
    return graph_.add(std::move(current));
  }

  /// Exchanges the first key that has bounds with the first of all, and returns its former place.
  size_t move_time_first(uint32_t from, std::vector<uint32_t>& keys) {
    const auto time = std::ranges::find_if(keys, [&](uint32_t key) { return frontiers_.of(from, key).has_value(); });
    if (time == keys.end()) return 0;
    std::iter_swap(time, keys.begin());
    return time - keys.begin();
  }

  SqlResult<uint32_t> add_map(op::Map map) {
    if (std::ranges::any_of(map.outputs, reads_now)) return misplaced_now();
    const Expressions by_now = take_now_conditions(map.conditions);
    if (by_now.empty()) return graph_.map(map.from, std::move(map.conditions), std::move(map.outputs));
    TRY(const uint32_t present, add_during(graph_.filter(map.from, std::move(map.conditions)), by_now));
    return graph_.map(present, {}, std::move(map.outputs));
  }

  SqlResult<uint32_t> add_during(uint32_t rows, const Expressions& conditions) {
    if (conditions.empty()) return rows;
    op::Timed during{.kind = op::Timed::Kind::during};
    Expressions values;
    for (const Expression& condition : conditions)
      TRY_STATUS(add_time_limits(without_difference(condition), during.conditions, values));
    const uint32_t width = graph_.width(rows);
    during.columns = places_from(width, values.size());
    during.from = graph_.extend(rows, std::move(values));
    return graph_.select(add_timed(graph_, std::move(during)), places_from(0, width));
  }

  uint32_t add_join(op::Join join) {
    if (join.looks_up) return graph_.join(std::move(join));
    for (size_t key = 0; key < join.left_keys.size(); ++key) {
      if (!frontiers_.of_key(join, key)) continue;
      std::swap(join.left_keys[0], join.left_keys[key]);
      std::swap(join.right_keys[0], join.right_keys[key]);
      return graph_.join(std::move(join));
    }
    // Such a join stops storing the other side.
    if (frontiers_.ends(join.left) || frontiers_.ends(join.right)) return graph_.join(std::move(join));
    for (const JoinInterval& interval : intervals_of(join, graph_.width(join.left))) {
      if (!interval.least || !interval.most || *interval.least > *interval.most) continue;
      const uint32_t left = without_late(context_, join.left, graph_.columns(join.left)[interval.left]);
      const uint32_t right = without_late(context_, join.right, graph_.columns(join.right)[interval.right]);
      if (!frontiers_.of(left, interval.left) || !frontiers_.of(right, interval.right)) continue;
      join.left = left;
      join.right = right;
      return add_join_by_spans(std::move(join), interval);
    }
    return graph_.join(std::move(join));
  }

  /// Time is cut into spans as long as the interval, and the span becomes the first key. A left row is in its own span,
  /// and a right row in the one or two whose left rows it can match.
  uint32_t add_join_by_spans(op::Join join, const JoinInterval& interval) {
    const int64_t span_us = std::max(*interval.most - *interval.least, join_span_us_min);
    const uint32_t left_width = graph_.width(join.left), right_width = graph_.width(join.right);
    const Expression left_time = graph_.columns(join.left)[interval.left];
    const Expression right_time = as_time(graph_.columns(join.right)[interval.right], left_time.type);
    const Expression first = binned(shifted(right_time, -*interval.most), span_us, 0);
    const Expression last = binned(shifted(right_time, -*interval.least), span_us, 0);
    const uint32_t in_two = graph_.filter(join.right, list_of(exact_call("<", list_of(first, last))));
    join.right = graph_.unite({graph_.extend(join.right, list_of(first)), graph_.extend(in_two, list_of(last))});
    join.left = graph_.extend(join.left, list_of(binned(left_time, span_us, 0)));
    join.left_keys.insert(join.left_keys.begin(), left_width);
    join.right_keys.insert(join.right_keys.begin(), right_width);
    for (Expression& condition : join.conditions)
      for_columns(condition, [&](Expression& reference) { reference.column += reference.column >= left_width; });
    std::vector<uint32_t> places = places_from(0, left_width);
    for (const uint32_t place : places_from(left_width + 1, join.kind == JoinKind::mark ? 1 : right_width))
      places.push_back(place);
    return graph_.select(graph_.join(std::move(join)), places);
  }

  /// The same rows, each yielded once it can change no more. The result may lack the time that tells.
  std::optional<uint32_t> held(uint32_t root) {
    std::vector<op::Map> maps;
    uint32_t at = root;
    for (; !time_column(at) && std::holds_alternative<op::Map>(graph_.plan.operators[at].does); at = maps.back().from)
      maps.push_back(std::get<op::Map>(graph_.plan.operators[at].does));
    const std::optional<uint32_t> time = time_column(at);
    if (!time) return traits_of(graph_.plan)[root].only_appends ? std::optional(root) : std::nullopt;
    at = add_timed(graph_, {.kind = op::Timed::Kind::hold, .from = at, .columns = {*time}});
    for (; !maps.empty(); maps.pop_back())
      at = graph_.map(at, std::move(maps.back().conditions), std::move(maps.back().outputs));
    return at;
  }

  std::optional<uint32_t> time_column(uint32_t at) {
    for (uint32_t column = 0; column < graph_.width(at); ++column)
      if (frontiers_.of(at, column)) return column;
    return std::nullopt;
  }

  Context& context_;
  Graph& graph_;
  Frontiers frontiers_;
};

std::optional<TimeBounds> bounds_of_state(Frontiers& frontiers, const Operator& keeper) {
  if (const auto* aggregate = std::get_if<op::Aggregate>(&keeper.does); aggregate && !aggregate->keys.empty())
    return frontiers.of(aggregate->from, aggregate->keys[0]);
  if (const auto* top = std::get_if<op::Top>(&keeper.does); top && !top->partition.empty())
    return frontiers.of(top->from, top->partition[0]);
  if (const auto* window = std::get_if<op::Window>(&keeper.does); window && !window->partition.empty())
    return frontiers.of(window->from, window->partition[0]);
  if (const auto* join = std::get_if<op::Join>(&keeper.does); join && !join->left_keys.empty())
    return frontiers.of_key(*join, 0);
  if (const auto* timed = std::get_if<op::Timed>(&keeper.does); timed && timed->delays())
    return frontiers.of(timed->from, timed->columns[0]);
  return std::nullopt;
}

SqlResult<std::vector<Closing>> closings_of(const Context& context, const Plan& plan) {
  Frontiers frontiers(context, plan);
  std::vector<Closing> closings;
  const auto count = static_cast<uint32_t>(plan.operators.size());
  for (uint32_t place = 0; place < count; ++place) {
    std::optional<TimeBounds> bounds = bounds_of_state(frontiers, plan.operators[place]);
    const auto* timed = std::get_if<op::Timed>(&plan.operators[place].does);
    if (!bounds && timed != nullptr && timed->delays())
      return sql_error(sqlstate::statement_too_complex, "the view's time is too complex to follow");
    if (bounds) closings.push_back({.place = place, .bounds = std::move(*bounds)});
  }
  for (uint32_t column = 0; column < plan.operators.back().types.size(); ++column)
    if (std::optional<TimeBounds> bounds = frontiers.of(count - 1, column))
      closings.push_back({.place = count, .column = column, .bounds = std::move(*bounds)});
  return closings;
}

}  // namespace

SqlResult<bool> emits_at_close(const Relation& view) {
  const auto emit = view.options.find("emit");
  if (emit == view.options.end() || equals_folded(emit->second, "changes")) return false;
  if (equals_folded(emit->second, "close")) return true;
  return sql_error(sqlstate::invalid_parameter_value, "emit must be 'changes' or 'close'");
}

SqlResult<Plan> plan_with_time(Context& context, Plan plan) {
  const bool has_time = context.emits_at_close || has_timed(plan) || reads_watermarks(context, plan) ||
                        std::ranges::any_of(plan.operators, has_now);
  if (!has_time) return share_operators(std::move(plan));
  TRY(const uint32_t root, TimeRewriter(context).rewrite(std::move(plan)));
  // The passes take the last operator for the root.
  context.graph.map(root, {}, context.graph.columns(root));
  plan = std::exchange(context.graph, {}).plan;
  for (int round = 0; round < 2; ++round) plan = merge_operators(prune_columns(std::move(plan)), context.budget);
  plan = share_operators(std::move(plan));
  if (plan.operators.size() > operators_max)
    return sql_error(sqlstate::statement_too_complex, "statement needs more than {} operators", operators_max);
  TRY(plan.closings, closings_of(context, plan));
  return plan;
}

}  // namespace asterism::streams::sql
