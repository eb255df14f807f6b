#include "services/streams/parquet/division.h"

#include "engine/base/contains.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/sql/graph.h"

namespace asterism::streams::parquet {

namespace {

using GroupCall = op::Aggregate::Call;

/// A sum of floats is rounded only once, so it has no partial results of its own type.
bool has_partial_results(const GroupCall& call, const std::vector<Type>& types) {
  using enum GroupCall::Kind;
  if (call.is_distinct) return false;
  if (call.kind == sum || call.kind == avg)
    return is_integer(types[call.column]) || types[call.column] == Type::numeric;
  return contains(std::array{count_rows, count, min, max, bool_and, bool_or}, call.kind);
}

/// An aggregate as three operators, whose sources are not set.
class DividedAggregate {
 public:
  DividedAggregate(const Operator& whole, const std::vector<Type>& source_types) : source_types_(source_types) {
    const auto& aggregate = std::get<op::Aggregate>(whole.does);
    partial.types = merging.types = types_at(source_types, aggregate.keys);
    partial.does = op::Aggregate{.keys = aggregate.keys};
    merging.does = op::Aggregate{.keys = sql::places_from(0, aggregate.keys.size())};
    op::Map results{.outputs = sql::columns_at(merging.types)};
    for (const GroupCall& call : aggregate.calls)
      results.outputs.push_back(result_of(call, whole.types[results.outputs.size()]));
    finishing = {.does = std::move(results), .types = whole.types};
  }

  Operator partial, merging, finishing;

 private:
  /// Returns the merged column.
  Expression add_call(GroupCall call, GroupCall::Kind kind) {
    const bool counts = kind == GroupCall::Kind::count || kind == GroupCall::Kind::count_rows;
    const GroupCall merge{.kind = counts ? GroupCall::Kind::sum : kind,
                          .column = static_cast<uint32_t>(partial.types.size())};
    call.kind = kind;
    partial.types.push_back(counts ? Type::int8 : *result_type(kind, source_types_[call.column]));
    std::get<op::Aggregate>(partial.does).calls.push_back(std::move(call));
    merging.types.push_back(*result_type(merge.kind, partial.types.back()));
    std::get<op::Aggregate>(merging.does).calls.push_back(merge);
    return sql::column_at(merge.column, merging.types.back());
  }

  Expression result_of(const GroupCall& call, Type type) {
    if (call.kind == GroupCall::Kind::avg) {
      Expression sum = add_call(call, GroupCall::Kind::sum);
      Expression count = add_call(call, GroupCall::Kind::count);
      const Function* quotient = *resolve_operator("/", std::array{Type::numeric, Type::numeric});
      return sql::call_of(*quotient, sql::list_of(std::move(sum), std::move(count)));
    }
    Expression merged = add_call(call, call.kind);
    if (merged.type != type) merged = sql::call_of(*find_cast(merged.type, type, CastContext::assignment), {merged});
    if (call.kind != GroupCall::Kind::count && call.kind != GroupCall::Kind::count_rows) return merged;
    // The sum of no counts is null.
    return sql::compound(Expression::Kind::coalesce, type,
                         sql::list_of(std::move(merged), sql::constant(type, int64_t{0})));
  }

  const std::vector<Type>& source_types_;
};

/// None if several read it, or the caller does.
std::optional<uint32_t> only_reader(const Plan& plan, const std::vector<Traits>& traits, uint32_t place) {
  if (traits[place].readers != 1) return std::nullopt;
  for (uint32_t reader = place + 1; reader < plan.operators.size(); ++reader)
    if (traits[reader].readers > 0 && contains(sources_of(plan.operators[reader]), place)) return reader;
  return std::nullopt;
}

void append_reader(Plan& part, Operator reader) {
  *sql::source_fields(reader)[0] = static_cast<uint32_t>(part.operators.size() - 1);
  part.operators.push_back(std::move(reader));
}

/// The new operator reads the one at `place`, and those that read that one read it instead.
void insert_behind(Plan& plan, uint32_t place, Operator reader) {
  for (Operator& each : plan.operators)
    for (uint32_t* source : sql::source_fields(each))
      if (*source >= place) ++*source;
  *sql::source_fields(reader)[0] = place;
  plan.operators.insert(plan.operators.begin() + place + 1, std::move(reader));
}

/// `scan` yields what the part does, and the operator at `reader` is its only reader.
void divide_reader(Plan& plan, uint32_t scan, uint32_t reader, Plan& part) {
  constexpr uint64_t first_rows_max = 10'000;
  Operator& whole = plan.operators[reader];
  const std::vector<Type> types = plan.operators[scan].types;
  if (const auto* top = std::get_if<op::Top>(&whole.does)) {
    if (top->order.empty() || !top->limit || std::max(*top->limit, top->offset) > first_rows_max) return;
    const op::Top first{.partition = top->partition, .order = top->order, .limit = top->offset + *top->limit};
    return append_reader(part, {.does = first, .types = types});
  }
  const auto* aggregate = std::get_if<op::Aggregate>(&whole.does);
  const auto divides = [&](const GroupCall& call) { return has_partial_results(call, types); };
  if (aggregate == nullptr || !std::ranges::all_of(aggregate->calls, divides)) return;
  DividedAggregate divided(whole, types);
  plan.operators[scan].types = divided.partial.types;
  append_reader(part, std::move(divided.partial));
  whole = std::move(divided.merging);
  *sql::source_fields(whole)[0] = scan;
  insert_behind(plan, reader, std::move(divided.finishing));
}

}  // namespace

std::optional<uint32_t> divide_at_files(Plan& plan, size_t input) {
  const std::vector<Traits> traits = traits_of(plan);
  const op::Scan scan{.input = static_cast<uint32_t>(input)};
  std::vector<uint32_t> scans;
  for (uint32_t place = 0; place < plan.operators.size(); ++place)
    if (const auto* each = std::get_if<op::Scan>(&plan.operators[place].does); each != nullptr && *each == scan)
      scans.push_back(place);
  // All scans of an input get the same rows, and closings name operators by their places.
  if (scans.size() != 1 || !plan.closings.empty()) return std::nullopt;

  uint32_t last = scans[0];
  Plan part{.inputs = {plan.inputs[input]}, .operators = {{.does = op::Scan(), .types = plan.operators[last].types}}};
  std::optional<uint32_t> reader = only_reader(plan, traits, last);
  while (reader && std::holds_alternative<op::Map>(plan.operators[*reader].does)) {
    append_reader(part, plan.operators[*reader]);
    last = *reader;
    plan.operators[last].does = scan;
    reader = only_reader(plan, traits, last);
  }
  if (reader) divide_reader(plan, last, *reader, part);
  plan.inputs[input].at_files = std::make_shared<const Plan>(std::move(part));
  return plan.operators.size() > traits.size() ? reader : std::nullopt;
}

}  // namespace asterism::streams::parquet
