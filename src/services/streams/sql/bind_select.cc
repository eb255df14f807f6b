// Binds the clauses of one SELECT.
#include "services/streams/sql/binder.h"
#include "services/streams/sql/grouping_sets.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

using WindowKind = op::Window::Call::Kind;

constexpr Clause select_list{.name = "SELECT", .allows_aggregates = true, .allows_windows = true, .allows_sets = true};

std::unexpected<SqlError> too_many_outputs() {
  return sql_error(sqlstate::too_many_columns, "target lists can have at most {} entries", columns_max);
}

/// The limit of a column or of a cast, which clients see in the description of a result.
std::optional<TypeLimit> output_limit(const Block& block, const Expression& value) {
  if (value.kind == Kind::fit_explicit) return value.limit;
  if (value.kind != Kind::column) return std::nullopt;
  const auto field = std::ranges::find(block.scope.fields, value.column, &Field::place);
  return field != block.scope.fields.end() ? field->column.limit : std::nullopt;
}

class SelectBinder {
 public:
  SelectBinder(Context& context, const Node& select, Source from, Enclosing enclosing)
      : select_(select),
        from_(from.rows),
        from_order_(std::move(from.order)),
        from_arrival_(std::move(from.arrival)),
        from_outer_(std::move(from.outer)),
        block_{.context = context, .enclosing = enclosing, .scope = std::move(from.scope), .clause = select_list} {}

  SqlResult<Rows> bind_all() {
    TRY_STATUS(name_windows(block_, select_["windowClause"]));
    TRY(outputs_, bind_outputs(block_, select_["targetList"]));
    decide_literals();
    block_.clause = {.name = "WHERE"};
    TRY(where_, bind_conjuncts(block_, select_["whereClause"]));
    block_.clause = {.name = "HAVING", .allows_aggregates = true};
    TRY(having_, bind_conjuncts(block_, select_["havingClause"]));
    TRY_STATUS(bind_order());
    TRY_STATUS(bind_distinct());
    TRY_STATUS(make_order_comparable());
    block_.clause = {.name = "GROUP BY", .allows_sets = true};
    TRY(grouping_sets_, bind_grouping_sets(select_, [this](const Node& item) { return bind_key(item); }));
    TRY_STATUS(bind_limits());
    TRY_STATUS(keep_order_of_from());
    TRY_STATUS(keep_order_of_arrival());
    tie_outer_columns();
    return can_join_directly() ? plan_direct_join() : plan();
  }

  /// Takes the rows of the FROM clause as they are.
  SqlResult<Rows> bind_only_order(Columns columns) {
    outputs_ = {.values = columns_at(types_of(columns)), .columns = std::move(columns)};
    TRY_STATUS(bind_order());
    if (outputs_.values.size() > outputs_.columns.size())
      return unsupported(select_["sortClause"].items()[0]["node"],
                         "ORDER BY an expression after VALUES or a set operation",
                         "Only the names and positions of the result's columns can be used.");
    TRY_STATUS(make_order_comparable());
    TRY_STATUS(bind_limits());
    return plan();
  }

 private:
  void decide_literals() {
    for (size_t i = 0; i < outputs_.columns.size(); ++i) {
      Expression& value = outputs_.values[i];
      if (value.type != Type::unknown) continue;
      result_.literals.emplace(i, value);
      value = constant(Type::text, value.value);
      outputs_.columns[i].type = Type::text;
    }
  }

  /// The output that an item of the clause names by its name or position, if it does.
  SqlResult<std::optional<uint32_t>> named_output(const Node& item, std::string_view clause) const {
    if (item.kind() == "A_Const") {
      if (!item["ival"]) return error_at(item, sql_error(sqlstate::syntax_error, "non-integer constant in {}", clause));
      const int64_t position = item.integer_constant();
      if (position >= 1 && std::cmp_less_equal(position, outputs_.columns.size())) return position - 1;
      return error_at(item, sql_error(sqlstate::invalid_column_reference, "{} position {} is not in select list",
                                      clause, position));
    }
    const std::vector<Node> parts = item["fields"].items();
    if (item.kind() != "ColumnRef" || parts.size() != 1) return std::nullopt;
    const std::string_view name = parts[0].text();
    // Only GROUP BY prefers the columns of the FROM clause.
    const auto has_name = [&](const Field& field) { return field.column.name == name; };
    if (clause == "GROUP BY" && std::ranges::any_of(block_.scope.fields, has_name)) return std::nullopt;
    std::optional<uint32_t> found;
    for (uint32_t i = 0; i < outputs_.columns.size(); ++i) {
      if (outputs_.columns[i].name != name) continue;
      if (found && outputs_.values[*found] != outputs_.values[i])
        return error_at(item, sql_error(sqlstate::ambiguous_column, "{} \"{}\" is ambiguous", clause, name));
      found = found.value_or(i);
    }
    return found;
  }

  /// The place of an item of ORDER BY or DISTINCT ON among the outputs, to which it is added if necessary.
  SqlResult<uint32_t> output_for(const Node& item, std::string_view clause) {
    TRY(const std::optional<uint32_t> named, named_output(item, clause));
    if (named) return *named;
    block_.clause = select_list;
    TRY(Expression value, bind_expression(block_, item));
    TRY(value, decided(block_.context, std::move(value)));
    return place_among_outputs(std::move(value));
  }

  SqlResult<uint32_t> place_among_outputs(Expression value) {
    const size_t place = std::ranges::find(outputs_.values, value) - outputs_.values.begin();
    if (place == columns_max) return too_many_outputs();
    if (place == outputs_.values.size()) outputs_.values.push_back(std::move(value));
    return place;
  }

  SqlStatus bind_order() {
    for (const Node& sort : select_["sortClause"].items()) {
      SortKey key;
      TRY(key.column, output_for(sort["node"], "ORDER BY"));
      TRY(key.direction, direction_of(sort));
      if (std::ranges::count(result_.order, key.column, &SortKey::column) == 0) result_.order.push_back(key);
    }
    return {};
  }

  /// It adds outputs, so it comes after the checks of what ORDER BY may name.
  SqlStatus make_order_comparable() {
    for (SortKey& key : result_.order) {
      if (element_of(outputs_.values[key.column].type) != Type::jsonb) continue;
      TRY(Expression value, block_.context.budget.copy(outputs_.values[key.column]));
      TRY(key.column, place_among_outputs(comparable(std::move(value))));
    }
    written_order_ = result_.order;
    return {};
  }

  /// As in PostgreSQL, the rows of an ordered subquery stay in order through a query that only filters, maps, numbers
  /// and limits them.
  SqlStatus keep_order_of_from() {
    for (AggregateCall& call : block_.aggregates)
      if (call.kind >= CallKind::array_agg && call.kind < CallKind::mode && !call.is_distinct)
        add_order_of_from(call.order, call.directions);
    if (is_grouped()) return {};
    bool is_sorted_again = is_distinct_ || !result_.order.empty();
    for (Window& window : block_.windows) {
      if (!window.partition.empty() || !window.order.empty()) is_sorted_again = true;
      // An order would change which rows are peers.
      const WindowKind kind = window.call.kind;
      const bool has_frame = kind == WindowKind::aggregate || kind >= WindowKind::nth_value;
      const bool is_whole = window.call.frame.start.is_unbounded() && window.call.frame.end.is_unbounded();
      const bool ignores_peers = has_frame ? !window.call.frame.counts_groups || is_whole
                                           : kind == WindowKind::row_number || kind >= WindowKind::ntile;
      if (window.order.empty() && ignores_peers) add_order_of_from(window.order, window.directions);
    }
    if (is_sorted_again) return {};
    for (const SortKey& key : from_order_) TRY_STATUS(add_sort_key(value_of(key), key.direction, result_.order));
    return {};
  }

  Expression value_of(const SortKey& key) const {
    return column_at(key.column, block_.context.graph.types(from_)[key.column]);
  }

  void add_order_of_from(Expressions& order, std::vector<Direction>& directions) const {
    for (const std::vector<SortKey>* keys : {&from_order_, &from_arrival_}) {
      for (const SortKey& key : *keys) {
        if (std::ranges::count(order, value_of(key)) > 0) continue;
        order.push_back(value_of(key));
        directions.push_back(key.direction);
      }
    }
  }

  SqlStatus add_sort_key(Expression value, Direction direction, std::vector<SortKey>& order) {
    TRY(const uint32_t place, place_among_outputs(std::move(value)));
    if (std::ranges::count(order, place, &SortKey::column) == 0)
      order.push_back({.column = place, .direction = direction});
    return {};
  }

  /// The rows of a set keep their order where the query's order ties, and for the aggregates of an enclosing query.
  SqlStatus keep_order_of_arrival() {
    const bool groups_sets =
        std::ranges::any_of(keys_, [](const Expression& key) { return refers_to(key, Slot::set); });
    if (is_distinct_ || groups_sets) return {};
    const bool is_nested = block_.context.query_depth > 1;
    // Otherwise these rows are yielded in their order, without a sort.
    const bool needs_sort = !select_["fromClause"] && (is_nested || !block_.subqueries.empty());
    const bool is_sorted = needs_sort || !result_.order.empty();
    if (!is_sorted && !is_nested) return {};
    std::vector<SortKey>& order = is_sorted ? result_.order : result_.arrival;
    if (!is_grouped())
      for (const SortKey& key : from_arrival_) TRY_STATUS(add_sort_key(value_of(key), key.direction, order));
    // The first set of a level comes after one of the level below.
    size_t level = 0;
    for (size_t index = 0; index < block_.sets.size(); ++index) {
      if (block_.sets[index].level != level) continue;
      TRY_STATUS(add_sort_key(placeholder(Slot::set, 2 * index + 1, Type::int8), {}, order));
      ++level;
    }
    return {};
  }

  /// Keeps the rows of FROM that were computed for the outer values of this block.
  void tie_outer_columns() {
    Expressions& known = block_.outer_values;
    for (const OuterColumns& columns : from_outer_) {
      uint32_t place = columns.first;
      for (const Expression& value : columns.values) {
        const size_t index = std::ranges::find(known, value) - known.begin();
        if (index == known.size()) known.push_back(value);
        where_.push_back(not_distinct(column_at(place++, value.type), placeholder(Slot::outer, index, value.type)));
      }
    }
  }

  SqlStatus bind_distinct() {
    const std::vector<Node> items = select_["distinctClause"].items();
    // A plain DISTINCT is a list of one empty node.
    is_distinct_ = !items.empty() && items[0].kind().empty();
    if (is_distinct_ && outputs_.values.size() > outputs_.columns.size())
      return sql_error(sqlstate::invalid_column_reference,
                       "for SELECT DISTINCT, ORDER BY expressions must appear in select list");
    if (is_distinct_) return {};
    for (const Node& item : items) {
      TRY(const uint32_t place, output_for(item, "DISTINCT ON"));
      if (std::ranges::count(distinct_on_, place) == 0) distinct_on_.push_back(place);
    }
    for (size_t i = 0; i < std::min(distinct_on_.size(), result_.order.size()); ++i)
      if (std::ranges::count(distinct_on_, result_.order[i].column) == 0)
        return error_at(items[0], sql_error(sqlstate::invalid_column_reference,
                                            "SELECT DISTINCT ON expressions must match initial ORDER BY expressions"));
    return {};
  }

  SqlResult<uint32_t> bind_key(const Node& item) {
    TRY(const std::optional<uint32_t> named, named_output(item, "GROUP BY"));
    TRY(Expression key, named ? block_.context.budget.copy(outputs_.values[*named]) : bind_expression(block_, item));
    TRY(key, decided(block_.context, std::move(key)));
    TRY_STATUS(located(item, check_key(key)));
    const size_t place = std::ranges::find(keys_, key) - keys_.begin();
    if (place == columns_max) return too_many_outputs();
    if (place == keys_.size()) keys_.push_back(std::move(key));
    return place;
  }

  /// An output that GROUP BY names was bound with the freedom of the select list.
  SqlStatus check_key(const Expression& key) {
    if (refers_to(key, Slot::aggregate) || refers_to(key, Slot::grouping))
      return sql_error(sqlstate::grouping_error, "aggregate functions are not allowed in GROUP BY");
    if (refers_to(key, Slot::window))
      return sql_error(sqlstate::windowing_error, "window functions are not allowed in GROUP BY");
    std::vector<uint32_t> subqueries;
    for_columns(key, [&](const Expression& reference) {
      if (slot_of(reference.column) == Slot::subquery) subqueries.push_back(index_of(reference.column));
    });
    for (const uint32_t index : subqueries)
      if (const std::optional<Expression>& test = block_.subqueries[index].test) TRY_STATUS(check_key(*test));
    return {};
  }

  SqlStatus bind_limits() {
    TRY(limit_, bind_count(block_.context, select_["limitCount"], "LIMIT"));
    TRY(const std::optional<uint64_t> offset, bind_count(block_.context, select_["limitOffset"], "OFFSET"));
    offset_ = offset.value_or(0);
    if (has_ties() && offset_ > 0) return unsupported(select_["limitOffset"], "OFFSET together with WITH TIES");
    return {};
  }

  bool has_ties() const { return select_["limitOption"].text() == "LIMIT_OPTION_WITH_TIES"; }

  bool is_grouped() const {
    return select_["groupClause"] || select_["havingClause"] || !block_.aggregates.empty() || !block_.groupings.empty();
  }

  /// Whether this is the query of an EXISTS or IN that only its WHERE clause correlates.
  bool can_join_directly() const {
    if (block_.enclosing.use != Enclosing::Use::test || block_.outer_values.empty()) return false;
    if (is_grouped() || !block_.windows.empty() || !block_.subqueries.empty()) return false;
    if (!distinct_on_.empty() || limit_ || offset_ > 0 || !block_.sets.empty() || !from_outer_.empty()) return false;
    return std::ranges::none_of(outputs_.values, [](const Expression& value) { return refers_to(value, Slot::outer); });
  }

  /// The WHERE clause becomes the condition of the enclosing query's join, so the FROM clause's columns are kept.
  SqlResult<Rows> plan_direct_join() {
    const size_t first = outputs_.values.size();
    for (Expression& condition : where_) {
      for_columns(condition, [&](Expression& reference) {
        const bool is_outer = slot_of(reference.column) == Slot::outer;
        const uint32_t index = index_of(reference.column);
        reference = is_outer ? block_.outer_values[index] : placeholder(Slot::inner, first + index, reference.type);
      });
    }
    Graph& graph = block_.context.graph;
    append_all(outputs_.values, graph.columns(from_));
    result_.at = graph.map(from_, {}, std::move(outputs_.values));
    result_.columns = std::move(outputs_.columns);
    result_.correlation.conditions = std::move(where_);
    return std::move(result_);
  }

  SqlResult<Rows> plan() {
    Pipeline pipeline(block_, from_);
    if (!block_.outer_values.empty()) pipeline.correlate(result_.correlation);
    for (const OuterColumns& columns : from_outer_) pipeline.fill_domain(columns);
    TRY_STATUS(pipeline.filter(std::move(where_)));
    result_.has_one_row_at_most = (limit_ == 1 && !has_ties()) ||
                                  (is_grouped() && keys_.empty() && grouping_sets_.size() == 1 && block_.sets.empty());
    result_.combines_rows = is_grouped() || !block_.windows.empty() || !distinct_on_.empty() || limit_ || offset_ > 0;
    if (is_grouped()) {
      std::vector<Expression*> later;
      for (Expression& value : outputs_.values) later.push_back(&value);
      for (Expression& condition : having_) later.push_back(&condition);
      TRY_STATUS(pipeline.group(std::move(keys_), std::move(grouping_sets_), later));
      TRY_STATUS(pipeline.filter(std::move(having_)));
    }
    TRY_STATUS(pipeline.compute_windows());
    TRY_STATUS(pipeline.expand_sets(outputs_.values));
    TRY_STATUS(pipeline.project(std::move(outputs_.values)));
    if (is_distinct_) pipeline.drop_duplicates();
    if (!distinct_on_.empty()) pipeline.keep_top({.partition = distinct_on_, .order = result_.order, .limit = 1});
    if (limit_ && has_ties())
      TRY_STATUS(pipeline.keep_ranks(written_order_, *limit_));
    else if (limit_ || offset_ > 0)
      pipeline.keep_top(
          {.order = result_.order.empty() ? result_.arrival : result_.order, .offset = offset_, .limit = limit_});
    result_.at = pipeline.rows();
    result_.columns = std::move(outputs_.columns);
    return std::move(result_);
  }

  Node select_;
  uint32_t from_;
  std::vector<SortKey> from_order_, from_arrival_;
  std::vector<SortKey> written_order_;  // the first keys of the result's order
  std::vector<OuterColumns> from_outer_;
  Block block_;
  Outputs outputs_;
  Expressions where_, keys_, having_;
  std::vector<GroupingSet> grouping_sets_;
  bool is_distinct_ = false;
  std::vector<uint32_t> distinct_on_;  // places among the outputs
  std::optional<uint64_t> limit_;
  uint64_t offset_ = 0;
  Rows result_;
};

}  // namespace

SqlResult<Outputs> bind_outputs(Block& block, const Node& list) {
  Outputs outputs;
  for (const Node& target : list.items()) {
    const Node node = target["val"];
    if (is_star(node)) {
      TRY(const Fields fields, expand_star(block, node));
      for (const auto& [column, place] : fields) {
        outputs.values.push_back(column_at(place, column.type));
        outputs.columns.push_back({.name = column.name, .type = column.type, .limit = column.limit});
      }
    } else {
      TRY(Expression value, bind_expression(block, node));
      if (block.context.query_depth == 1 && !is_vector(block, value)) {
        TRY(value, printed_identifier(block, node, std::move(value)));
      }
      std::string name = target["name"] ? std::string(target["name"].text()) : output_name(block, node);
      outputs.columns.push_back({.name = std::move(name), .type = value.type, .limit = output_limit(block, value)});
      outputs.values.push_back(std::move(value));
    }
    if (outputs.columns.size() > columns_max) return too_many_outputs();
  }
  return outputs;
}

SqlResult<Rows> bind_select(Context& context, const Node& select, Enclosing enclosing) {
  TRY(Source from, bind_from(context, select["fromClause"], enclosing));
  // On the heap, since queries nest.
  return std::make_unique<SelectBinder>(context, select, std::move(from), enclosing)->bind_all();
}

SqlResult<Rows> sort_and_limit(Context& context, Rows rows, const Node& select, Enclosing enclosing) {
  if (!select["sortClause"] && !select["limitCount"] && !select["limitOffset"]) return rows;
  Source from = source_of(rows.at, "", rows.columns);
  const auto binder = std::make_unique<SelectBinder>(context, select, std::move(from), enclosing.uncorrelated());
  return binder->bind_only_order(std::move(rows.columns));
}

SqlResult<std::optional<uint64_t>> bind_count(Context& context, const Node& node, std::string_view construct) {
  if (!node) return std::nullopt;
  Block block{.context = context, .clause = {.name = construct, .allows_subqueries = false}};
  TRY(Expression count, bind_expression(block, node));
  TRY(count, located(node, argument_of(context, std::move(count), Type::int8, construct)));
  TRY(const Value value, constant_value(context, std::move(count), construct));
  if (is_null(value)) return std::nullopt;
  if (std::get<int64_t>(value) >= 0) return std::get<int64_t>(value);
  return sql_error(construct == "LIMIT" ? sqlstate::invalid_row_count_in_limit_clause
                                        : sqlstate::invalid_row_count_in_result_offset_clause,
                   "{} must not be negative", construct);
}

}  // namespace asterism::streams::sql
