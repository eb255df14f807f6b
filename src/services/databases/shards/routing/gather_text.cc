#include "services/databases/shards/routing/gather_text.h"

#include <fmt/ranges.h>

#include "engine/base/contains.h"

namespace asterism::databases::shards {

namespace {

/// By where they begin: the end of a part of the text, and what takes its place.
using TextEdits = std::map<size_t, std::pair<size_t, std::string>>;

std::string edited_text(std::string_view text, const TextEdits& edits) {
  std::string result;
  size_t copied = 0;
  for (const auto& [begin, edit] : edits) {
    if (begin < copied) continue;
    result += fmt::format("{} {} ", text.substr(copied, begin - copied), edit.second);
    copied = edit.first;
  }
  return result.append(text.substr(copied));
}

size_t end_of_name(std::string_view text, size_t place) {
  Tokens tokens(text, place);
  for (tokens.next(); tokens.peek() == "."; tokens.next()) tokens.next();
  return tokens.end();
}

std::string mirror_of(const Table& table) {
  return fmt::format("{}.{}", table.mirror_schema, in_quotes(table.name, '"'));
}

/// A mirror has no rows of its own, and a distributed table has no heirs.
void drop_only(std::string_view text, TextEdits& edits) {
  Tokens tokens(text);
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next()) {
    if (!is_keyword(token, "only")) continue;
    Tokens ahead = tokens;
    const bool has_parentheses = ahead.next() == "(";
    if (has_parentheses) ahead.next();
    auto edit = edits.extract(ahead.begin());
    if (!edit) continue;
    Tokens behind(text, edit.mapped().first);
    if (has_parentheses) behind.next();
    edit.key() = tokens.begin();
    edit.mapped().first = behind.end();
    edits.insert(std::move(edit));
  }
}

void skip_parentheses(Tokens& tokens) {
  int depth = 0;
  do {
    const std::string_view token = tokens.next();
    depth += (token == "(") - (token == ")");
    if (token.empty()) return;
  } while (depth > 0);
}

size_t end_of_where(std::string_view text, size_t from) {
  constexpr std::string_view later_clauses[] = {"group", "having", "order", "limit", "offset", "fetch", "on", ")"};
  Tokens tokens(text, from);
  for (std::string_view last; !tokens.peek().empty(); last = tokens.next()) {
    while (tokens.peek() == "(") skip_parentheses(tokens);
    const auto is_next = [&](std::string_view word) { return is_keyword(tokens.peek(), word); };
    if (last != "." && std::ranges::any_of(later_clauses, is_next)) break;
  }
  return tokens.end();
}

/// Absent unless the query has only these clauses, and reads one table by its own columns.
Node only_source(Node query, std::initializer_list<std::string_view> clauses) {
  bool fits = true;
  query.for_each_child([&](std::string_view field, Node) { fits &= contains(clauses, field); });
  const std::vector<Node> sources = query["fromClause"].items();
  return fits && sources.size() == 1 && sources[0]["inh"] && !sources[0]["alias"]["colnames"] ? sources[0] : Node();
}

/// Puts a subquery for each shard in the place of the source and its WHERE. `ending` follows that WHERE.
void divide_source(const Statement& statement, const Table& table, Node source, const std::vector<std::string>& columns,
                   std::string_view ending, TextEdits& edits) {
  const size_t begin = statement.place_of(source);
  Tokens behind_name(statement.text, end_of_name(statement.text, begin));
  if (behind_name.peek() == "*") behind_name.next();
  const size_t end = end_of_where(statement.text, behind_name.end());
  const std::string alias = in_quotes(source["alias"] ? source["alias"]["aliasname"].text() : table.name, '"');
  std::vector<std::string> branches;
  for (const std::string& part : table.mirror_parts)
    branches.push_back(fmt::format("(SELECT {} FROM {}.{} {} {} {})", fmt::join(columns, ", "), table.mirror_schema,
                                   in_quotes(part, '"'), source["alias"] ? "" : alias,
                                   statement.text.substr(behind_name.end(), end - behind_name.end()), ending));
  edits[begin] = {end, fmt::format("({}) {}", fmt::join(branches, " UNION ALL "), alias)};
}

/// postgres_fdw sends an aggregate to a shard only if that has all rows of each group. So each shard's own mirror is
/// aggregated in a subquery, and the statement's aggregates combine those.
class PartialAggregates {
 public:
  PartialAggregates(const Statement& statement, const Table& table) : statement_(statement), table_(table) {}

  /// None if the query has another form.
  std::optional<TextEdits> edits_for(Node query) && {
    const Node source = only_source(query, {"targetList", "fromClause", "whereClause", "groupClause", "havingClause",
                                            "sortClause", "limitCount", "limitOffset"});
    if (!source) return std::nullopt;
    for (const Node& group : query["groupClause"].items()) add_group(group, query["targetList"].items());
    for (const char* clause : {"targetList", "havingClause", "sortClause"})
      visit(query[clause], clause == std::string_view("sortClause"));
    if (!fits_ || partials_.empty()) return std::nullopt;
    std::vector<std::string> columns(groups_.begin(), groups_.end());
    columns.insert(columns.end(), partials_.begin(), partials_.end());
    const std::string grouping = groups_.empty() ? "" : fmt::format("GROUP BY {}", fmt::join(groups_, ", "));
    divide_source(statement_, table_, source, columns, grouping, edits_);
    return std::move(edits_);
  }

 private:
  void add_group(Node group, const std::vector<Node>& targets) {
    const auto position = static_cast<size_t>(group["ival"]["ival"].integer());
    if (position > 0 && position <= targets.size()) group = targets[position - 1]["val"];
    const std::string_view column = group["fields"].last_name();
    fits_ &= group.kind() == "ColumnRef" && contains(table_.columns, column);
    groups_.insert(in_quotes(column, '"'));
  }

  /// Any other function may be an aggregate too.
  void visit(Node node, bool may_name_output) {
    if (node.kind() == "FuncCall") return add_aggregate(node);
    if (node.kind() == "ColumnRef") {
      const std::string_view column = node["fields"].last_name();
      const bool is_output = may_name_output && !contains(table_.columns, column);
      fits_ &= !column.empty() && (groups_.contains(in_quotes(column, '"')) || is_output);
    }
    fits_ &= node.kind() != "SubLink" && node.kind() != "GroupingFunc";
    node.for_each_child([&](std::string_view, Node child) { visit(child, may_name_output); });
  }

  void add_aggregate(Node call) {
    const std::string_view name = call["funcname"].last_name();
    const bool adds = name == "count" || name == "sum";
    const bool is_plain =
        call["funcname"].items().size() == 1 && !call["agg_distinct"] && !call["agg_order"] && !call["over"];
    fits_ &= is_plain && (adds || name == "min" || name == "max");
    if (!fits_) return;
    const size_t begin = statement_.place_of(call);
    Tokens tokens(statement_.text, begin);
    tokens.next();
    skip_parentheses(tokens);
    if (call["agg_filter"]) {
      tokens.next();
      skip_parentheses(tokens);
    }
    const std::string column = fmt::format("\"asterism {}\"", partials_.size() + 1);
    partials_.push_back(fmt::format("{} AS {}", statement_.text.substr(begin, tokens.end() - begin), column));
    // The name of the function is that of the column, and those of pg_shards keep the type.
    edits_[begin] = {tokens.end(), fmt::format("{}{}({})", adds ? "pg_shards." : "", name, column)};
  }

  const Statement& statement_;
  const Table& table_;
  bool fits_ = true;
  std::set<std::string> groups_;  // quoted
  std::vector<std::string> partials_;
  TextEdits edits_;
};

/// postgres_fdw sends a LIMIT only to the one shard of a query. So each shard's own mirror is sorted and limited in a
/// subquery, and the statement does both again.
class PartialLimits {
 public:
  PartialLimits(const Statement& statement, const Table& table) : statement_(statement), table_(table) {}

  /// None if the query has another form.
  std::optional<TextEdits> edits_for(Node query) && {
    const Node source =
        only_source(query, {"targetList", "fromClause", "whereClause", "sortClause", "limitCount", "limitOffset"});
    if (!source || !query["limitCount"] || query["limitOption"].text() != "LIMIT_OPTION_COUNT") return std::nullopt;
    const std::vector<Node> targets = query["targetList"].items();
    query["targetList"].for_each_node([this](Node node) { visit_target(node); });
    std::vector<std::string> order;
    for (const Node& sort : query["sortClause"].items()) order.push_back(sort_text(sort, targets));
    // LIMIT NULL has no limit, and the sum must not overflow.
    const std::string ending =
        fmt::format("{}{} LIMIT least({}::bigint, 1e18::bigint) + least(coalesce({}::bigint, 0), 1e18::bigint)",
                    order.empty() ? "" : "ORDER BY ", fmt::join(order, ", "), count_text(query["limitCount"]),
                    count_text(query["limitOffset"]));
    if (!fits_) return std::nullopt;
    std::vector<std::string> columns;
    for (const std::string& column : table_.columns)
      if (has_star_ || named_.contains(column)) columns.push_back(in_quotes(column, '"'));
    TextEdits edits;
    divide_source(statement_, table_, source, columns, ending, edits);
    return edits;
  }

 private:
  /// A function may be an aggregate, or yield no row. A whole row would have another type.
  void visit_target(Node node) {
    fits_ &= node.kind() != "FuncCall" && node.kind() != "SubLink" && node.kind() != "GroupingFunc";
    if (node.kind() != "ColumnRef") return;
    const std::vector<Node> fields = node["fields"].items();
    const bool is_star = fields.back().kind() == "A_Star";
    fits_ &= fields.size() <= 2 && (is_star || contains(table_.columns, fields.back().text()));
    has_star_ |= is_star;
    named_.emplace(fields.back().text());
  }

  /// Only columns, also by their position or by their name in the output.
  std::string sort_text(Node sort, const std::vector<Node>& targets) {
    Node key = sort["node"];
    const auto position = static_cast<size_t>(key["ival"]["ival"].integer());
    if (position > 0 && position <= targets.size() && !has_star_) {
      key = targets[position - 1]["val"];
    } else if (key["fields"].items().size() == 1) {
      const std::string_view name = key["fields"].last_name();
      for (const Node& target : targets) {
        // An expression without an alias may have the name of a column in it, or of a type.
        fits_ &= target["name"] || target["val"].kind() == "ColumnRef" || target["val"].kind() == "A_Const";
        if (target["name"].text() == name) key = target["val"];
      }
    }
    const std::string_view column = key["fields"].last_name();
    fits_ &= key.kind() == "ColumnRef" && key["fields"].items().size() <= 2 && contains(table_.columns, column);
    fits_ &= !sort["useOp"];
    named_.emplace(column);
    const std::string_view nulls = sort["sortby_nulls"].text();
    return fmt::format("{}{}{}", in_quotes(column, '"'), sort["sortby_dir"].text() == "SORTBY_DESC" ? " DESC" : "",
                       nulls.ends_with("FIRST")  ? " NULLS FIRST"
                       : nulls.ends_with("LAST") ? " NULLS LAST"
                                                 : "");
  }

  std::string count_text(Node count) {
    if (!count) return "0";
    if (count.kind() == "ParamRef") return fmt::format("${}", count["number"].integer());
    fits_ &= count["ival"]["ival"].integer() > 0;
    return std::to_string(count["ival"]["ival"].integer());
  }

  const Statement& statement_;
  const Table& table_;
  bool fits_ = true, has_star_ = false;
  std::set<std::string> named_;
};

/// postgres_fdw 15 sends such a constant without its type, so its blanks would count.
bool compares_varchar_with_char(Node node, const TableUses& uses) {
  const auto is_char = [](Node side) { return side["typeName"]["names"].last_name() == "bpchar"; };
  const auto is_varchar = [&](Node side) {
    return side.kind() == "ColumnRef" && std::ranges::any_of(uses.tables, [&](const TableUse& use) {
             if (!use.is(Table::Kind::distributed)) return false;
             const auto& columns = use.table->columns;
             const auto place =
                 static_cast<size_t>(std::ranges::find(columns, side["fields"].last_name()) - columns.begin());
             return place < use.table->column_types.size() && use.table->column_types[place] == "character varying";
           });
  };
  const Node left = node["lexpr"], right = node["rexpr"];
  return node.kind() == "A_Expr" && ((is_char(left) && is_varchar(right)) || (is_char(right) && is_varchar(left)));
}

/// The mirrors would ignore a sample, and have their own system columns.
Status check_mirrored(Node query, const TableUses& uses) {
  constexpr std::string_view system_columns[] = {"ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"};
  bool is_mirrored = true, pads = false;
  query.for_each_node([&](Node node) {
    pads |= compares_varchar_with_char(node, uses);
    is_mirrored &= node.kind() != "RangeTableSample";
    is_mirrored &= node.kind() != "ColumnRef" || !contains(system_columns, node["fields"].last_name());
  });
  if (pads) return refusal("comparing a varchar with a char(n) across shards", "Cast the value to text.");
  if (is_mirrored) return {};
  return refusal("TABLESAMPLE or a system column in a read across shards", "Compare the key with one value.");
}

}  // namespace

Result<std::string> gather_text(const Statement& statement, Node query, const TableUses& uses) {
  // The text is repeated for each shard.
  constexpr size_t divided_bytes_max = 64 << 10;
  TRY_STATUS(check_mirrored(query, uses));
  // With some keys, the planner leaves the other shards out.
  if (uses.tables.size() == 1 && uses.tables[0].keys.empty() && statement.text.size() <= divided_bytes_max) {
    std::optional<TextEdits> divided = PartialAggregates(statement, *uses.tables[0].table).edits_for(query);
    if (!divided) divided = PartialLimits(statement, *uses.tables[0].table).edits_for(query);
    if (divided) return edited_text(statement.text, *divided);
  }
  TextEdits edits;
  bool has_only = false;
  for (const TableUse& use : uses.tables) {
    if (!use.is(Table::Kind::distributed)) continue;
    const size_t begin = statement.place_of(use.name);
    edits[begin] = {end_of_name(statement.text, begin), mirror_of(*use.table)};
    has_only |= !use.name["inh"];
  }
  if (has_only) drop_only(statement.text, edits);
  return edited_text(statement.text, edits);
}

std::string gather_text_of_copy(const Statement& statement, const Table& table) {
  std::vector<std::string> columns;
  for (const Node& column : statement.root["attlist"].items()) columns.emplace_back(column.text());
  if (columns.empty()) columns = table.copied_columns;
  for (std::string& column : columns) column = in_quotes(column, '"');
  Tokens tokens(statement.text, end_of_name(statement.text, statement.place_of(statement.root["relation"])));
  while (!tokens.peek().empty() && !is_keyword(tokens.peek(), "to")) tokens.next();
  return fmt::format("COPY (SELECT {} FROM {}) {}", fmt::join(columns, ", "), mirror_of(table),
                     statement.text.substr(tokens.end()));
}

}  // namespace asterism::databases::shards
