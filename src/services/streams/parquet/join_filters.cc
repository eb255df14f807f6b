#include "services/streams/parquet/join_filters.h"

#include <set>

#include "engine/base/contains.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/functions/key_bits.h"
#include "services/streams/parquet/translation.h"
#include "services/streams/sql/graph.h"

namespace asterism::streams::parquet {

namespace {

using sql::Expressions;
using sql::JoinKind;
using sql::Kind;

constexpr size_t filtered_operators_max = 200, filtered_plan_bytes_max = 256 << 10, filtered_joins_max = 32;
constexpr size_t repeated_inputs_max = 8, key_sets_max = 16;
/// Of the Bloom filters. Beyond these, only the range of the keys filters.
constexpr size_t input_key_bytes_max = 2 << 20, query_key_bytes_max = 8 << 20;
/// A guess of the rows that a condition or a grouping leaves.
constexpr double share_left = 1.0 / 3;

template <class Does>
const Does* operator_at(const Plan& plan, uint32_t place) {
  return std::get_if<Does>(&plan.operators[place].does);
}

bool can_any_raise_error(std::span<const Expression> expressions) {
  return std::ranges::any_of(expressions, can_raise_error);
}

/// Whether the left rows without a match yield nothing.
bool drops_unmatched(const Plan& plan, uint32_t place, uint32_t readers) {
  const JoinKind kind = operator_at<op::Join>(plan, place)->kind;
  if (kind != JoinKind::mark || readers != 1) return kind == JoinKind::inner;
  const Expression mark = sql::column_at(plan.operators[place].types.size() - 1, Type::boolean);
  for (const Operator& reader : plan.operators) {
    const auto* map = std::get_if<op::Map>(&reader.does);
    if (map == nullptr || map->from != place) continue;
    const auto test = std::ranges::find(map->conditions, mark);
    return test != map->conditions.end() && !can_any_raise_error({map->conditions.begin(), test});
  }
  return false;
}

Bytes folded_bits(Bytes bits, size_t bytes) {
  for (size_t half = bits.size() / 2; half >= bytes; half /= 2)
    std::transform(bits.data(), bits.data() + half, bits.data() + half, bits.data(), std::bit_or<char>());
  return bits.substr(0, bytes);
}

class ScanSeparation {
 public:
  ScanSeparation(Plan plan, std::span<const InputFacts> inputs) : old_(std::move(plan)), inputs_(inputs) {
    graph.plan.inputs = old_.inputs;
    for (size_t input = 0; input < inputs.size(); ++input) originals.push_back(input);
    copy(static_cast<uint32_t>(old_.operators.size() - 1), false);
  }

  sql::Graph graph;
  std::vector<size_t> originals;

 private:
  uint32_t copy(uint32_t place, bool is_for_map) {
    const uint32_t copied = copies_.contains(place) && !is_copied_again(place) ? copies_[place] : add_copy(place);
    copies_[place] = copied;
    if (is_for_map || operator_at<op::Scan>(old_, place) == nullptr) return copied;
    return graph.map(copied, {}, graph.columns(copied));
  }

  uint32_t add_copy(uint32_t place) {
    Operator current = old_.operators[place];
    for (uint32_t* source : sql::source_fields(current))
      *source = copy(*source, std::holds_alternative<op::Map>(current.does));
    if (auto* scan = std::get_if<op::Scan>(&current.does); scan != nullptr && copies_.contains(place)) {
      originals.push_back(scan->input);
      graph.plan.inputs.push_back(old_.inputs[scan->input]);
      scan->input = static_cast<uint32_t>(originals.size() - 1);
    }
    return graph.add(std::move(current));
  }

  bool is_copied_again(uint32_t place) const {
    const auto* map = operator_at<op::Map>(old_, place);
    const auto* scan = operator_at<op::Scan>(old_, map != nullptr ? map->from : place);
    if (scan == nullptr) return false;
    const InputFacts& input = inputs_[scan->input];
    // A division ends at the first operator with two readers.
    if (!input.is_divided) return map != nullptr;
    return input.is_repeatable && originals.size() < inputs_.size() + repeated_inputs_max;
  }

  const Plan old_;
  const std::span<const InputFacts> inputs_;
  std::map<uint32_t, uint32_t> copies_;  // the latest, by the old place
};

}  // namespace

/// Follows the values of a column towards the scans.
class JoinFilters::Tracer {
 public:
  explicit Tracer(const Plan& of) : plan(of), traits(traits_of(of)) {
    for (const Operator& each : plan.operators) {
      bool has_join = std::holds_alternative<op::Join>(each.does);
      for (const uint32_t source : sources_of(each)) has_join |= has_join_[source];
      has_join_.push_back(has_join);
    }
  }

  /// Columns that have all values of this one but null, and depend on no join: so they are soon complete.
  std::vector<Field> origins(Field start) const {
    std::vector<Field> found;
    for (std::set<Field> open{start}; !open.empty();) {
      const Field field = open.extract(std::prev(open.end())).value();
      if (has_join_[field.place])
        open.merge(fields_below(field));
      else
        found.push_back(field);
    }
    return found;
  }

  /// If rows with some value in this column do not matter, these maps can drop them. Each comes with that value's
  /// column in the scan that it reads.
  std::vector<Field> droppers(Field start) const {
    std::vector<Field> found;
    for (std::set<Field> open{start}; !open.empty();) {
      const Field field = open.extract(std::prev(open.end())).value();
      if (!may_lose_rows(field.place)) continue;
      const auto* map = operator_at<op::Map>(plan, field.place);
      const bool reads_scan = map != nullptr && operator_at<op::Scan>(plan, map->from) != nullptr;
      for (const Field below : fields_below(field)) {
        if (reads_scan)
          found.push_back({.place = field.place, .column = below.column});
        else
          open.insert(below);
      }
    }
    return found;
  }

  /// A column of a join's pairs.
  Field side_of(const op::Join& join, uint32_t column) const {
    const auto width = static_cast<uint32_t>(plan.operators[join.left].types.size());
    return column < width ? Field{join.left, column} : Field{join.right, column - width};
  }

  Expression scanned_column(Field dropper) const {
    const uint32_t scan = operator_at<op::Map>(plan, dropper.place)->from;
    return sql::column_at(dropper.column, plan.operators[scan].types[dropper.column]);
  }

  /// The input from which it reads first.
  std::optional<size_t> input_of(uint32_t place) const {
    if (const auto* scan = operator_at<op::Scan>(plan, place)) return scan->input;
    const std::vector<uint32_t> sources = sources_of(plan.operators[place]);
    return sources.empty() ? std::nullopt : input_of(sources[0]);
  }

  /// What each branch of a join's OR demands of one scan alone, by the map that can test it.
  std::map<uint32_t, Expressions> implied_by(const op::Join& join, const Expression& any) const {
    std::map<uint32_t, Expressions> by_map;
    for (const Expression& branch : any.arguments) {
      Expressions conjuncts;
      sql::split_conjuncts(branch, conjuncts);
      std::map<uint32_t, Expressions> of_branch;
      for (Expression& conjunct : conjuncts)
        if (const std::optional<uint32_t> map = move_to_scan(join, conjunct)) of_branch[*map].push_back(conjunct);
      for (auto& [map, all] : of_branch) by_map[map].push_back(sql::connected(Kind::all, std::move(all)));
    }
    std::erase_if(by_map, [&](const auto& each) { return each.second.size() < any.arguments.size(); });
    return by_map;
  }

  const Plan& plan;
  const std::vector<Traits> traits;

 private:
  /// The columns of the operator's sources from which it has its values, or which equal those.
  std::set<Field> fields_below(Field field) const {
    if (const auto* map = operator_at<op::Map>(plan, field.place)) {
      const Expression* value = &map->outputs[field.column];
      if (sql::is_call(*value, "cast") && is_integer(value->type) && is_integer(value->arguments[0].type))
        value = value->arguments.data();
      if (value->kind == Kind::column) return {{map->from, value->column}};
    }
    const auto* aggregate = operator_at<op::Aggregate>(plan, field.place);
    if (aggregate != nullptr && field.column < aggregate->keys.size())
      return {{aggregate->from, aggregate->keys[field.column]}};
    const auto* join = operator_at<op::Join>(plan, field.place);
    if (join == nullptr) return {};
    const Field side = side_of(*join, field.column);
    const bool is_left = field.column < plan.operators[join->left].types.size();
    // An outer join makes up values on its right.
    if (join->kind != JoinKind::inner) return is_left ? std::set{side} : std::set<Field>();
    std::set<Field> equal{side};
    for (size_t key = 0; key < join->left_keys.size(); ++key) {
      const Field left{join->left, join->left_keys[key]}, right{join->right, join->right_keys[key]};
      if (side == (is_left ? left : right)) equal.insert(is_left ? right : left);
    }
    return equal;
  }

  /// Another reader would miss the rows, and so might an error. A scan's map tests its own conditions first.
  bool may_lose_rows(uint32_t place) const {
    if (traits[place].readers != 1) return false;
    if (const auto* join = operator_at<op::Join>(plan, place)) return !can_any_raise_error(join->conditions);
    if (const auto* map = operator_at<op::Map>(plan, place)) {
      const bool reads_scan = operator_at<op::Scan>(plan, map->from) != nullptr;
      return !can_any_raise_error(map->outputs) && (reads_scan || !can_any_raise_error(map->conditions));
    }
    const auto* aggregate = operator_at<op::Aggregate>(plan, place);
    if (aggregate == nullptr) return false;
    return std::ranges::all_of(aggregate->calls, [&](const op::Aggregate::Call& call) {
      using enum sql::CallKind;
      if (call.kind == sum || call.kind == avg) return is_integer(plan.operators[aggregate->from].types[call.column]);
      return contains(std::array{count_rows, count, min, max, bool_and, bool_or}, call.kind);
    });
  }

  /// Rewrites a condition on a join's pairs for the map that it returns. None if it needs several scans.
  std::optional<uint32_t> move_to_scan(const op::Join& join, Expression& condition) const {
    std::set<uint32_t> maps;
    bool has_all = true;
    sql::for_columns(condition, [&](Expression& reference) {
      const std::vector<Field> found = droppers(side_of(join, reference.column));
      // 1.0 and 1.00 join, but a condition may tell them apart.
      has_all &= !found.empty() && scanned_column(found[0]).type == reference.type && !has_spellings(reference.type);
      if (!has_all) return;
      maps.insert(found[0].place);
      reference.column = found[0].column;
    });
    return has_all && maps.size() == 1 ? std::optional(*maps.begin()) : std::nullopt;
  }

  std::vector<bool> has_join_;  // by operator: it or one below it is a join
};

bool may_filter_joins(const Plan& plan) {
  size_t joins = 0;
  for (const Operator& each : plan.operators) {
    const auto* join = std::get_if<op::Join>(&each.does);
    // These depend on the order in which rows come.
    if (std::holds_alternative<op::Timed>(each.does) || (join != nullptr && join->looks_up)) return false;
    joins += join != nullptr ? 1 : 0;
  }
  return joins > 0 && joins <= filtered_joins_max && plan.operators.size() <= filtered_operators_max &&
         memory_of_plan(plan) <= filtered_plan_bytes_max;
}

std::vector<size_t> separate_scans(Plan& plan, std::span<const InputFacts> inputs) {
  ScanSeparation separation(std::move(plan), inputs);
  plan = std::move(separation.graph.plan);
  std::vector<std::set<uint32_t>> used(plan.inputs.size());
  for (Operator& each : plan.operators) {
    const auto* map = std::get_if<op::Map>(&each.does);
    const op::Scan* scan = map != nullptr ? operator_at<op::Scan>(plan, map->from) : nullptr;
    if (scan == nullptr) continue;
    for (const Expression* expression : sql::expressions_of(each))
      sql::for_columns(*expression, [&](const Expression& reference) { used[scan->input].insert(reference.column); });
  }
  for (size_t input = 0; input < used.size(); ++input)
    for (uint32_t column = 0; column < plan.inputs[input].needed.size(); ++column)
      if (inputs[separation.originals[input]].is_repeatable && !used[input].contains(column))
        plan.inputs[input].needed[column] = false;
  return std::move(separation.originals);
}

JoinFilters::JoinFilters(Plan& plan, std::span<const InputFacts> inputs) {
  const Tracer tracer(plan);
  for (uint32_t place = 0; place < plan.operators.size(); ++place) {
    const auto* join = operator_at<op::Join>(plan, place);
    if (join == nullptr) continue;
    for (size_t key = 0; key < join->left_keys.size(); ++key) {
      const Field left{join->left, join->left_keys[key]}, right{join->right, join->right_keys[key]};
      if (!is_integer(plan.operators[left.place].types[left.column])) continue;
      add_links(tracer, left, right);
      if (drops_unmatched(plan, place, tracer.traits[place].readers)) add_links(tracer, right, left);
    }
    if (join->kind != JoinKind::inner || can_any_raise_error(join->conditions)) continue;
    for (const Expression& condition : join->conditions) {
      if (condition.kind != Kind::any) continue;
      for (auto& [map, branches] : tracer.implied_by(*join, condition)) {
        Expressions& own = std::get<op::Map>(plan.operators[map].does).conditions;
        // A condition on folders' columns would skip files, and so their errors.
        if (!can_any_raise_error(own)) own.push_back(sql::connected(Kind::any, branches));
      }
    }
  }
  estimate_rows(tracer, inputs);
}

void JoinFilters::estimate_rows(const Tracer& tracer, std::span<const InputFacts> inputs) {
  const Plan& plan = tracer.plan;
  for (const InputFacts& input : inputs) rows_.push_back(input.rows);
  for (Keys& keys : keys_)
    if (const std::optional<size_t> input = tracer.input_of(keys.of.place)) keys.input_rows = rows_[*input];
  // By operator, the input whose rows it alone gets.
  std::map<uint32_t, size_t> sole_inputs;
  for (uint32_t place = 0; place < plan.operators.size(); ++place) {
    if (const auto* scan = operator_at<op::Scan>(plan, place)) sole_inputs[place] = scan->input;
    const std::vector<uint32_t> sources = sources_of(plan.operators[place]);
    if (sources.size() != 1 || !sole_inputs.contains(sources[0]) || tracer.traits[sources[0]].readers != 1) continue;
    const size_t input = sole_inputs[place] = sole_inputs[sources[0]];
    const auto* map = operator_at<op::Map>(plan, place);
    for (size_t left = map != nullptr ? map->conditions.size() : 1; left > 0; --left) rows_[input] *= share_left;
  }
}

void JoinFilters::add_links(const Tracer& tracer, Field known, Field filtered) {
  for (const Field dropper : tracer.droppers(filtered)) {
    for (const Field origin : tracer.origins(known)) {
      const auto keys = static_cast<size_t>(std::ranges::find(keys_, origin, &Keys::of) - keys_.begin());
      if (keys == key_sets_max) continue;
      if (keys == keys_.size()) keys_.push_back({.of = origin});
      const Link link{.keys = keys,
                      .input = *tracer.input_of(dropper.place),
                      .map = dropper.place,
                      .column = tracer.scanned_column(dropper)};
      if (!contains(links_, link)) links_.push_back(link);
    }
  }
}

void JoinFilters::note_insertion(uint32_t place) {
  for (Keys& keys : keys_) keys.of.place += keys.of.place >= place ? 1 : 0;
  for (Link& link : links_) link.map += link.map >= place ? 1 : 0;
}

void JoinFilters::observe(const Observation& seen) {
  for (size_t index = 0; index < keys_.size(); ++index) {
    Keys& keys = keys_[index];
    if (keys.of.place != seen.place || std::ranges::count(links_, index, &Link::keys) == 0) continue;
    keys.has_gap |= seen.has_spilled;
    keys.has_all = seen.has_ended && !keys.has_gap;
    // A retracted key stays, so the set may have more keys than the column.
    for (const Change& change : seen.changes) {
      keys.rows += static_cast<double>(change.weight);
      const auto* key = std::get_if<int64_t>(&change.row[keys.of.column]);
      if (key == nullptr) continue;
      keys.bits.resize(key_bits_bytes_max);
      keys.least = std::min(keys.least, *key);
      keys.greatest = std::max(keys.greatest, *key);
      keys.count += has_key_bit(*key, keys.bits) ? 0 : 1;
      const uint64_t bit = place_of_key_bit(*key, keys.bits.size());
      keys.bits[bit / 8] = static_cast<char>(keys.bits[bit / 8] | 1 << bit % 8);
    }
  }
}

double JoinFilters::expected_rows(size_t input) const {
  double rows = rows_[input];
  for (const Link& link : links_) {
    const Keys& keys = keys_[link.keys];
    if (link.input == input && keys.has_all && keys.rows < keys.input_rows) rows *= keys.rows / keys.input_rows;
  }
  return rows;
}

std::vector<JoinFilters::Filter> JoinFilters::take_filters(size_t input) {
  std::vector<Filter> filters;
  const size_t bytes_max = std::min(given_bytes_ + input_key_bytes_max, query_key_bytes_max);
  for (const Link& link : links_)
    if (link.input == input && keys_[link.keys].has_all)
      filters.push_back({.map = link.map, .conditions = conditions_for(link, bytes_max)});
  std::erase_if(links_, [&](const Link& link) { return link.input == input; });
  return filters;
}

Expressions JoinFilters::conditions_for(const Link& link, size_t given_bytes_max) {
  constexpr uint64_t bytes_per_key_max = 32;
  const Keys& keys = keys_[link.keys];
  Expression key = link.column;
  if (key.type != Type::int8) key = sql::call_of(*find_cast(key.type, Type::int8, CastContext::implicit), {key});

  const uint64_t span = static_cast<uint64_t>(keys.greatest) - static_cast<uint64_t>(keys.least);
  size_t bytes = std::bit_ceil(std::min({span / 8 + 1, keys.count * bytes_per_key_max, keys.bits.size()}));
  const bool fills_range = keys.count > span;
  if (fills_range || given_bytes_ + bytes > given_bytes_max) bytes = 1;
  given_bytes_ += bytes;
  Expressions conditions{
      sql::call_of(key_bit_function(), {key, sql::constant(Type::bytea, folded_bits(keys.bits, bytes))})};
  // The statistics of files and row groups can use these.
  for (const auto& [sign, bound] : {std::pair{">=", keys.least}, std::pair{"<=", keys.greatest}}) {
    const Function* comparison = *resolve_operator(sign, std::array{Type::int8, Type::int8});
    conditions.push_back(sql::call_of(*comparison, {key, sql::constant(Type::int8, bound)}));
  }
  return conditions;
}

}  // namespace asterism::streams::parquet
