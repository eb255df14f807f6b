#include "services/streams/sql/explain.h"

#include "engine/base/utf8.h"
#include "services/streams/dataflow/spread_part.h"
#include "services/streams/sql/graph.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::sql {

namespace {

template <class Items, class Print>
std::string listed(const Items& items, const Print& print, std::string_view separator = ", ") {
  std::string text;
  for (const auto& item : items) {
    if (!text.empty()) text += separator;
    text += print(item);
  }
  return text;
}

std::string place_text(uint32_t place) { return fmt::format("#{}", place); }

std::string value_text(Type type, const Value& value) {
  constexpr size_t shown_bytes_max = 100;
  if (is_null(value)) return "NULL";
  if (const bool* flag = std::get_if<bool>(&value)) return *flag ? "true" : "false";
  std::string text;
  append_text(type, value, text);
  if (text.size() > shown_bytes_max) text = std::string(cut_utf8(text, shown_bytes_max)) + "...";
  return is_integer(type) || type == Type::numeric ? text : fmt::format("'{}'", text);
}

std::string term_text(const Expression& term) {
  const Expressions& arguments = term.arguments;
  const auto infix = [&](std::string_view name) {
    return fmt::format("({})", listed(arguments, term_text, fmt::format(" {} ", name)));
  };
  const auto prefix = [&](std::string_view name) { return fmt::format("{}({})", name, listed(arguments, term_text)); };
  switch (term.kind) {
    case Kind::constant:
      return value_text(term.type, term.value);
    case Kind::column:
      return place_text(term.column);
    case Kind::call: {
      const std::string_view name = term.function->name;
      if (name == "cast") return fmt::format("{}::{}", term_text(arguments[0]), short_name_of(term.type));
      const bool is_operator = name[0] < 'a' || name[0] > 'z';
      return is_operator && arguments.size() == 2 ? infix(name) : prefix(name);
    }
    case Kind::all:
      return infix("AND");
    case Kind::any:
      return infix("OR");
    case Kind::negation:
      return "NOT " + term_text(arguments[0]);
    case Kind::is_null:
      return fmt::format("({} IS NULL)", term_text(arguments[0]));
    case Kind::is_distinct:
      return infix("IS DISTINCT FROM");
    case Kind::choice:
      return prefix("case");
    case Kind::coalesce:
      return prefix("coalesce");
    case Kind::is_in:
      return fmt::format("({} IN ({}))", term_text(arguments[0]), listed(std::span(arguments).subspan(1), term_text));
    case Kind::array:
      return fmt::format("ARRAY[{}]", listed(arguments, term_text));
    case Kind::any_element:
    case Kind::all_elements:
      return infix(fmt::format("{} {}", term.function->name, term.kind == Kind::any_element ? "ANY" : "ALL"));
    case Kind::fit:
    case Kind::fit_explicit:
      break;
  }
  return fmt::format("{}::{}({}, {})", term_text(arguments[0]), short_name_of(term.type), term.limit.length,
                     term.limit.scale);
}

std::string sort_key_text(const SortKey& key) {
  const auto [descending, nulls_first] = key.direction;
  const std::string_view nulls = nulls_first ? " NULLS FIRST" : " NULLS LAST";
  return fmt::format("#{}{}{}", key.column, descending ? " DESC" : "", nulls_first == descending ? "" : nulls);
}

/// " label text", or nothing for an empty text.
std::string labelled(std::string_view label, const std::string& text) {
  return text.empty() ? "" : fmt::format(" {} {}", label, text);
}

std::string call_text(const op::Aggregate::Call& call) {
  static constexpr std::string_view names[] = {"count",
                                               "count",
                                               "sum",
                                               "avg",
                                               "min",
                                               "max",
                                               "bool_and",
                                               "bool_or",
                                               "var_pop",
                                               "var_samp",
                                               "stddev_pop",
                                               "stddev_samp",
                                               "single",
                                               "array_agg",
                                               "string_agg",
                                               "jsonb_agg",
                                               "jsonb_object_agg",
                                               "mode",
                                               "percentile_cont",
                                               "percentile_disc",
                                               "percentile_cont",
                                               "percentile_disc"};
  return fmt::format("{}({}{}{}{}){}", names[std::to_underlying(call.kind)], call.is_distinct ? "DISTINCT " : "",
                     call.kind == CallKind::count_rows ? "*" : place_text(call.column),
                     call.second ? ", " + place_text(*call.second) : "",
                     labelled("ORDER BY", listed(call.order, sort_key_text)),
                     call.filter ? " FILTER " + place_text(*call.filter) : "");
}

std::string window_call_text(const op::Window::Call& call) {
  static constexpr std::string_view names[] = {"",      "row_number", "rank", "dense_rank", "percent_rank", "cume_dist",
                                               "ntile", "lag",        "lead", "nth_value",  "last_value"};
  if (call.kind == op::Window::Call::Kind::aggregate) return call_text(call.aggregate);
  return fmt::format("{}({})", names[std::to_underlying(call.kind)], call.value ? place_text(*call.value) : "");
}

class PlanPrinter {
 public:
  PlanPrinter(Plan plan, const std::map<RelationId, std::string>& names)
      : plan_(std::move(plan)),
        names_(names),
        readers_(count_readers(plan_, static_cast<uint32_t>(plan_.operators.size() - 1))),
        is_printed_(readers_.size()) {}

  void mark_spread(size_t input) {
    const SpreadPart part = spread_part_of(plan_, input);
    for (const uint32_t place : part.places) marks_[place] = ", at the partitions";
    for (const SpreadPart::Exit& exit : part.exits)
      if (exit.aggregate) marks_[*exit.aggregate] = ", merges the partitions' groups";
  }

  void print(uint32_t at, size_t indent) {
    std::string line(indent, ' ');
    if (readers_[at] > 1) line += fmt::format("[{}] ", at);
    if (is_printed_[at]) return lines.push_back(line + "as above");
    is_printed_[at] = true;
    Operator& current = plan_.operators[at];
    lines.push_back(line + std::visit([&](const auto& does) { return describe(does); }, current.does));
    if (marks_.contains(at)) lines.back() += marks_.at(at);
    if (std::ranges::count(plan_.closings, at, &Closing::place) > 0) lines.back() += ", frees what is closed";
    for (const uint32_t* source : source_fields(current)) print(*source, indent + 2);
    const auto* scan = std::get_if<op::Scan>(&current.does);
    if (scan == nullptr || plan_.inputs[scan->input].recursion == nullptr) return;
    for (const std::string& nested : explain(plan_.inputs[scan->input].recursion->plan, names_, {}))
      lines.push_back(std::string(indent + 2, ' ') + nested);
  }

  std::vector<std::string> lines;

 private:
  std::string describe(const op::Scan& scan) const {
    const Input& input = plan_.inputs[scan.input];
    const auto named = names_.find(input.relation);
    std::string name = named != names_.end() ? named->second : fmt::format("relation {}", input.relation);
    if (input.part == Input::Part::errors) name = fmt::format("errors({})", name);
    if (input.part == Input::Part::late) name = fmt::format("late_rows({})", name);
    if (input.part == Input::Part::recursion) name = fmt::format("recursion {}", input.relation);
    std::vector<uint32_t> needed = places_from(0, input.needed.size());
    std::erase_if(needed, [&](uint32_t place) { return !input.needed[place]; });
    const std::string prefix = input.prefix.empty() ? "" : fmt::format(" by a prefix of {}", input.prefix.size());
    const std::string range = is_null(input.least) && is_null(input.greatest) ? "" : " in a range";
    const std::string among = input.among.empty() ? "" : fmt::format(" by {} keys", input.among.size());
    return "Scan " + name + labelled("reads", listed(needed, place_text)) + prefix + range + among;
  }

  static std::string describe(const op::Timed& timed) {
    static constexpr std::string_view kinds[] = {"Drop late", "List late", "Drop closed", "Hold",
                                                 "Sessions",  "Look up",   "During"};
    return std::string(kinds[std::to_underlying(timed.kind)]) + labelled("by", listed(timed.columns, place_text)) +
           labelled("per", listed(timed.keys, place_text)) +
           labelled("where", listed(timed.conditions, term_text, " AND "));
  }

  static std::string describe(const op::Values& values) {
    const uint64_t count = values.rows.size() + values.series.count;
    return fmt::format("Values {} row{}", count, count == 1 ? "" : "s");
  }

  static std::string describe(const op::Map& map) {
    return "Map" + labelled("to", listed(map.outputs, term_text)) +
           labelled("where", listed(map.conditions, term_text, " AND "));
  }

  static std::string describe(const op::Union&) { return "Union"; }

  static std::string describe(const op::Join& join) {
    static constexpr std::string_view kinds[] = {"inner", "left", "mark"};
    return fmt::format("{} {}", join.looks_up ? "Lookup" : "Join", kinds[std::to_underlying(join.kind)]) +
           labelled("on left", listed(join.left_keys, place_text)) +
           labelled("= right", listed(join.right_keys, place_text)) +
           labelled("where", listed(join.conditions, term_text, " AND "));
  }

  static std::string describe(const op::Aggregate& aggregate) {
    return "Aggregate" + labelled("by", listed(aggregate.keys, place_text)) +
           labelled("computes", listed(aggregate.calls, call_text));
  }

  static std::string describe(const op::Top& top) {
    return "Top" + labelled("limit", top.limit ? std::to_string(*top.limit) : "") +
           labelled("offset", top.offset > 0 ? std::to_string(top.offset) : "") +
           labelled("per", listed(top.partition, place_text)) + labelled("order", listed(top.order, sort_key_text)) +
           (top.is_numbered ? " numbered" : "");
  }

  static std::string describe(const op::Expand& expand) {
    return "Expand " + listed(expand.arrays, term_text) + labelled("keeps", listed(expand.kept, place_text)) +
           (expand.keeps_empty ? " also without elements" : "");
  }

  static std::string describe(const op::Window& window) {
    return "Window" + labelled("per", listed(window.partition, place_text)) +
           labelled("order", listed(window.order, sort_key_text)) +
           labelled("computes", listed(window.calls, window_call_text));
  }

  Plan plan_;
  const std::map<RelationId, std::string>& names_;
  std::vector<uint32_t> readers_;
  std::vector<bool> is_printed_;
  std::map<uint32_t, std::string_view> marks_;
};

}  // namespace

std::vector<std::string> explain(const Plan& plan, const std::map<RelationId, std::string>& names,
                                 const std::vector<size_t>& spread_inputs) {
  PlanPrinter printer(plan, names);
  for (const size_t input : spread_inputs) printer.mark_spread(input);
  printer.print(static_cast<uint32_t>(plan.operators.size() - 1), 0);
  return std::move(printer.lines);
}

}  // namespace asterism::streams::sql
