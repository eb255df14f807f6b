#include "services/databases/shards/routing/table_uses.h"

#include <deque>

#include "engine/base/contains.h"

namespace asterism::databases::shards {

namespace {

constexpr size_t no_use = SIZE_MAX;
/// Finding a name costs time for each item. A longer FROM pins nothing.
constexpr size_t scope_items_max = 64;

/// An item of FROM.
struct FromItem {
  std::string_view name;  // empty: unknown
  size_t use = no_use;    // of a distributed table whose key has its own name here
};

struct Scope {
  std::vector<FromItem> items;
  const Scope* outer = nullptr;
  bool merges_columns = false;  // by USING or NATURAL
};

/// The items from `begin` to before `end`.
struct ItemRange {
  size_t begin = 0, end = 0;
};

/// Only rows of `to` matter whose key is that of a row of `from`.
struct KeyEquality {
  size_t from, to;
};

bool is_query(Node node) {
  constexpr std::string_view kinds[] = {"SelectStmt", "InsertStmt", "UpdateStmt", "DeleteStmt", "MergeStmt"};
  return contains(kinds, node.kind());
}

bool is_equals_sign(Node names) {
  const std::vector<Node> parts = names.items();
  return names.last_name() == "=" && (parts.size() == 1 || parts[0].text() == "pg_catalog");
}

/// A condition lets a table be replaced by its rows with one key. With that done, a condition that compares its key
/// with another table's lets that be replaced too.
class UseFinder {
 public:
  explicit UseFinder(const Layout& layout) : layout_(layout) {}

  Result<TableUses> find(Node query) && {
    visit_query(query, nullptr);
    TRY_STATUS(status_);
    std::multimap<size_t, size_t> followers;
    for (const KeyEquality& each : equalities_) followers.emplace(each.from, each.to);
    const bool changes_rows = query.kind() == "UpdateStmt" || query.kind() == "DeleteStmt";
    if (changes_rows) uses_.tables[last_target_].lies_with_target = true;
    std::deque<size_t> changed;
    for (size_t use = 0; use < uses_.tables.size(); ++use) changed.push_back(use);
    for (; !changed.empty(); changed.pop_front())
      for (auto [each, end] = followers.equal_range(changed.front()); each != end; ++each)
        if (pass_on(uses_.tables[each->first], uses_.tables[each->second])) changed.push_back(each->second);
    return std::move(uses_);
  }

 private:
  static bool pass_on(const TableUse& from, TableUse& to) {
    constexpr size_t passed_keys_max = 64;
    const bool gives_keys = to.keys.empty() && !from.keys.empty() && from.keys.size() <= passed_keys_max;
    const bool gives_target = !to.lies_with_target && from.lies_with_target;
    if (gives_keys) to.keys = from.keys;
    if (gives_target) to.lies_with_target = true;
    return gives_keys || gives_target;
  }

  /// Returns the query's own scope, whose `outer` is that given.
  Scope visit_query(Node query, const Scope* outer) {
    const size_t outer_common_tables = common_tables_.size();
    visit_common_tables(query["withClause"]);
    Scope scope{.items = {}, .outer = outer};
    const size_t target = query["relation"] ? add_table(query["relation"], scope, true) : no_use;
    for (const char* list : {"fromClause", "usingClause"})
      for (const Node& item : query[list].items()) add_item(item, scope);
    if (query["sourceRelation"]) add_item(query["sourceRelation"], scope);
    restrict_by(query["whereClause"], scope, {0, scope.items.size()});
    if (query["lockingClause"]) uses_.locks_rows = true;
    constexpr std::string_view done[] = {"withClause",     "relation",   "fromClause",   "usingClause",
                                         "sourceRelation", "intoClause", "lockingClause"};
    query.for_each_child([&](std::string_view field, Node child) {
      if (field == "larg" || field == "rarg")
        visit_query(child, nullptr);
      else if (field == "selectStmt")
        visit_inserted(query, target);
      else if (!contains(done, field))
        visit_expression(child, field == "whereClause" || field == "targetList" ? &scope : nullptr);
    });
    while (common_tables_.size() > outer_common_tables) {
      common_table_names_.erase(common_tables_.back());
      common_tables_.pop_back();
    }
    last_target_ = target;
    return scope;
  }

  void visit_common_tables(Node with) {
    const auto declare = [&](Node table) {
      common_tables_.push_back(common_table_names_.insert(table["ctename"].text()));
    };
    const std::vector<Node> tables = with["ctes"].items();
    if (with["recursive"]) std::ranges::for_each(tables, declare);
    for (const Node& table : tables) {
      visit_query(table["ctequery"], nullptr);
      if (!with["recursive"]) declare(table);
    }
  }

  void visit_inserted(Node insert, size_t target) {
    const Scope source = visit_query(insert["selectStmt"], nullptr);
    if (!uses_.tables[target].is(Table::Kind::distributed)) return;
    const Table& table = *uses_.tables[target].table;
    std::vector<KeyTerm> keys;
    for (const Node& key : inserted_keys(insert, table)) {
      // An outer join can make the key NULL, which the shard's check then refuses.
      if (const size_t from = source_named(key, source); from != no_use) add_equality(from, target);
      const std::optional<KeyTerm> term = KeyTerm::of(key, table.key_kind);
      if (!term) return;
      keys.push_back(*term);
    }
    uses_.tables[target].keys = std::move(keys);
  }

  void visit_expression(Node node, const Scope* scope) {
    if (node.kind() == "FuncCall") uses_.functions.insert(node["funcname"].last_name());
    if (is_query(node))
      visit_query(node, scope);
    else
      node.for_each_child([&](std::string_view, Node child) { visit_expression(child, scope); });
  }

  size_t add_table(Node name, Scope& scope, bool is_written) {
    const Node alias = name["alias"];
    scope.items.push_back({.name = (alias ? alias["aliasname"] : name["relname"]).text()});
    if (!is_written && !name["schemaname"] && common_table_names_.contains(name["relname"].text())) return no_use;
    const Result<const Table*> table = layout_.find(name["schemaname"].text(), name["relname"].text());
    if (!table) status_ = fail(table.error());
    uses_.tables.push_back({.table = table.value_or(nullptr), .name = name, .is_written = is_written});
    const size_t use = uses_.tables.size() - 1;
    if (uses_.tables[use].is(Table::Kind::distributed) && !alias["colnames"]) scope.items.back().use = use;
    return use;
  }

  void add_item(Node item, Scope& scope) {
    if (item.kind() == "RangeVar") {
      add_table(item, scope, false);
    } else if (item.kind() == "JoinExpr") {
      add_join(item, scope);
    } else if (item.kind() == "RangeTableSample") {
      add_item(item["relation"], scope);
      visit_expression(item["args"], nullptr);
      visit_expression(item["repeatable"], nullptr);
    } else {
      visit_expression(item, nullptr);
      scope.items.push_back({.name = item["alias"]["aliasname"].text()});
    }
  }

  void add_join(Node join, Scope& scope) {
    Scope joined{.items = {}};
    add_item(join["larg"], joined);
    const size_t middle = joined.items.size();
    add_item(join["rarg"], joined);
    // An outer join keeps the rows of a side that fail its condition.
    const std::string_view type = join["jointype"].text();
    const ItemRange restricted{.begin = type == "JOIN_INNER" || type == "JOIN_RIGHT" ? 0 : middle,
                               .end = type == "JOIN_INNER" || type == "JOIN_LEFT" ? joined.items.size() : middle};
    restrict_by(join["quals"], joined, restricted);
    visit_expression(join["quals"], nullptr);
    if (joined.items.size() == 2) restrict_by_using(join["usingClause"], joined, restricted);
    scope.merges_columns |= joined.merges_columns || join["usingClause"] || join["isNatural"];
    if (join["alias"])
      scope.items.push_back({.name = join["alias"]["aliasname"].text()});
    else
      scope.items.insert(scope.items.end(), joined.items.begin(), joined.items.end());
    if (join["join_using_alias"]) scope.items.push_back({.name = join["join_using_alias"]["aliasname"].text()});
  }

  void restrict_by_using(Node columns, const Scope& pair, ItemRange restricted) {
    for (const Node& column : columns.items()) {
      if (!has_key(pair.items[0], column.text()) || !has_key(pair.items[1], column.text())) continue;
      for (size_t side = restricted.begin; side < restricted.end; ++side)
        add_equality(pair.items[1 - side].use, pair.items[side].use);
    }
  }

  void restrict_by(Node condition, const Scope& scope, ItemRange restricted) {
    if (scope.items.size() > scope_items_max) return;
    if (condition.kind() == "BoolExpr" && condition["boolop"].text() == "AND_EXPR")
      for (const Node& part : condition["args"].items()) restrict_by(part, scope, restricted);
    if (condition.kind() != "A_Expr" || !is_equals_sign(condition["name"])) return;
    const Node left = condition["lexpr"], right = condition["rexpr"];
    if (condition["kind"].text() == "AEXPR_IN") restrict_column(left, right.items(), scope, restricted);
    if (condition["kind"].text() != "AEXPR_OP") return;
    restrict_column(left, {right}, scope, restricted);
    restrict_column(right, {left}, scope, restricted);
  }

  /// The column equals one of the values.
  void restrict_column(Node column, const std::vector<Node>& values, const Scope& scope, ItemRange restricted) {
    const std::vector<Node> names = column.kind() == "ColumnRef" ? column["fields"].items() : std::vector<Node>();
    if (names.empty() || names.size() > 2 || values.empty()) return;
    for (size_t place = restricted.begin; place < restricted.end; ++place) {
      const FromItem& item = scope.items[place];
      if (!has_key(item, names.back().text()) || (names.size() == 2 && item.name != names[0].text())) continue;
      const size_t from = values.size() == 1 ? source_named(values[0], scope) : no_use;
      if (from != no_use) add_equality(from, item.use);
      TableUse& use = uses_.tables[item.use];
      std::vector<KeyTerm> keys;
      for (const Node& value : values)
        if (const auto term = KeyTerm::of(value, use.table->key_kind)) keys.push_back(*term);
      if (keys.size() == values.size() && (use.keys.empty() || keys.size() < use.keys.size()))
        use.keys = std::move(keys);
    }
  }

  /// The use whose key the expression surely is.
  size_t source_named(Node column, const Scope& scope) const {
    const std::vector<Node> names = column.kind() == "ColumnRef" ? column["fields"].items() : std::vector<Node>();
    if (scope.items.size() > scope_items_max) return no_use;
    if (names.size() == 1 && !scope.merges_columns)
      for (const FromItem& item : scope.items)
        if (has_key(item, names[0].text())) return item.use;
    if (names.size() != 2) return no_use;
    const auto named = std::ranges::find(scope.items, names[0].text(), &FromItem::name);
    if (named != scope.items.end()) return has_key(*named, names[1].text()) ? named->use : no_use;
    if (scope.outer == nullptr || contains(scope.items, "", &FromItem::name)) return no_use;
    return source_named(column, *scope.outer);
  }

  bool has_key(const FromItem& item, std::string_view column) const {
    return item.use != no_use && uses_.tables[item.use].table->key == column;
  }

  void add_equality(size_t from, size_t to) {
    if (uses_.tables[from].table->key_kind == uses_.tables[to].table->key_kind) equalities_.push_back({from, to});
  }

  const Layout& layout_;
  TableUses uses_;
  Status status_;
  std::vector<KeyEquality> equalities_;
  std::multiset<std::string_view> common_table_names_;                    // that WITH has declared around here
  std::vector<std::multiset<std::string_view>::iterator> common_tables_;  // the innermost last
  size_t last_target_ = no_use;                                           // of the query that has ended last
};

}  // namespace

Result<TableUses> find_table_uses(Node query, const Layout& layout) { return UseFinder(layout).find(query); }

size_t inserted_key_place(Node insert, const Table& table) {
  if (!insert["cols"]) return std::ranges::find(table.columns, table.key) - table.columns.begin();
  const std::vector<Node> columns = insert["cols"].items();
  return std::ranges::find(columns, table.key, [](Node column) { return column["name"].text(); }) - columns.begin();
}

std::vector<Node> inserted_keys(Node insert, const Table& table) {
  const Node source = insert["selectStmt"];
  const size_t place = inserted_key_place(insert, table);
  // A star stands for any number of columns.
  bool has_star = false;
  const auto key_among = [&](const std::vector<Node>& values) {
    for (size_t i = 0; i < values.size() && i <= place; ++i) {
      const Node path = values[i].kind() == "ColumnRef" ? values[i]["fields"] : values[i]["indirection"];
      has_star |= path && path.items().back().kind() == "A_Star";
    }
    return place < values.size() && values[place].kind() != "SetToDefault" ? values[place] : Node();
  };
  std::vector<Node> keys;
  for (const Node& row : source["valuesLists"].items()) keys.push_back(key_among(row.items()));
  std::vector<Node> selected;
  for (const Node& target : source["targetList"].items()) selected.push_back(target["val"]);
  if (!selected.empty()) keys.push_back(key_among(selected));
  const bool ignores_values = insert["override"].text() == "OVERRIDING_USER_VALUE";
  return has_star || ignores_values ? std::vector<Node>() : keys;
}

}  // namespace asterism::databases::shards
