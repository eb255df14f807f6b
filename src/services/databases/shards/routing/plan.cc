#include "services/databases/shards/routing/plan.h"

#include "engine/base/ascii.h"
#include "engine/base/contains.h"
#include "services/databases/shards/routing/gather_text.h"

namespace asterism::databases::shards {

namespace {

using enum Table::Kind;

constexpr std::string_view pin_hint = "Compare the key of each distributed table with the same value.";

Plan refused_plan(std::unexpected<Error> error) {
  return {.otherwise = Way::refused, .refusal = std::move(error.error())};
}
Plan refused_plan(std::string_view what, std::string_view hint) { return refused_plan(refusal(what, hint)); }

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) { return contains(words, word); }

Node option_named(Node options, std::string_view name) {
  for (const Node& option : options.items())
    if (option["defname"].text() == name) return option;
  return {};
}

bool is_temporary(Node name) { return name["relpersistence"].text() == "t" || name["schemaname"].text() == "pg_temp"; }

/// The RangeVar of the table, view or sequence that the statement creates.
Node created_relation(Node root) {
  if (root.kind() == "CreateStmt") return root["relation"];
  if (root.kind() == "ViewStmt") return root["view"];
  if (root.kind() == "CreateSeqStmt") return root["sequence"];
  return (root.kind() == "SelectStmt" ? root["intoClause"] : root["into"])["rel"];
}

class Planner {
 public:
  Planner(const Statement& statement, const Layout& layout, const TemporaryNames& temporary)
      : statement_(statement), layout_(layout), temporary_(temporary) {}

  Plan plan(Node root) const {
    const std::string_view kind = root.kind();
    if (created_relation(root)) return plan_creation(root);
    if (is_one_of(kind, {"SelectStmt", "InsertStmt", "UpdateStmt", "DeleteStmt", "MergeStmt"})) return plan_query(root);
    if (kind == "ExplainStmt") return plan_explain(root);
    if (kind == "CopyStmt") return plan_copy(root);
    if (kind == "DeclareCursorStmt") return plan_cursor(root);
    if (kind == "PrepareStmt") return plan_prepare(root);
    if (kind == "DoStmt" || kind == "CallStmt") return plan_program(root);
    if (kind == "ExecuteStmt") return {.writes = true};
    if (is_one_of(kind,
                  {"VariableShowStmt", "ListenStmt", "UnlistenStmt", "NotifyStmt", "DeallocateStmt", "DiscardStmt"}))
      return {.reads_data = false};
    if (is_one_of(kind,
                  {"CreatedbStmt", "DropdbStmt", "AlterSystemStmt", "CreateTableSpaceStmt", "DropTableSpaceStmt"}) ||
        root["renameType"].text() == "OBJECT_DATABASE")
      return refused_plan("a statement about another database or the server",
                          "Connect to the database postgres, or use asterism db.");
    if (kind.contains("Subscription") || kind == "LoadStmt")
      return refused_plan("a subscription or LOAD", "Use a database without shards.");
    return plan_utility(root);
  }

 private:
  Plan plan_query(Node query) const {
    const Result<TableUses> uses = find_table_uses(query, layout_);
    if (!uses) return refused_plan(fail(uses.error()));
    const auto names = [&](Table::Kind kind) {
      return std::ranges::any_of(uses->tables, [&](const TableUse& use) { return use.is(kind); });
    };
    const auto writes = [&](Table::Kind kind) {
      return std::ranges::any_of(uses->tables, [&](const TableUse& use) { return use.is_written && use.is(kind); });
    };
    const auto calls = [&](std::string_view function) { return uses->functions.contains(function); };
    if (names(spanning))
      return refused_plan("a view over a distributed table", "Put the view's query into the statement.");
    if (calls("create_distributed_table") || calls("create_reference_table") || calls("undistribute_table")) {
      if (names(distributed) || query.kind() != "SelectStmt")
        return refused_plan("distributing a table within another statement",
                            "Call the function in a SELECT of its own.");
      return {.otherwise = Way::definition, .writes = true, .distributes = true};
    }
    if (calls("set_config"))
      return refused_plan("set_config() within another statement",
                          "Use SET, or a SELECT of only set_config() with constants or parameters.");
    Plan plan = names(distributed) ? plan_distributed(query, *uses) : Plan();
    if (writes(reference) && names(distributed))
      return refused_plan("a write to a reference table that names a distributed table", "Read the values first.");
    if (writes(reference)) plan.otherwise = Way::reference_write;
    if (names(reference) && !writes(reference) && !names(distributed) && !names(local) && !uses->locks_rows &&
        uses->functions.empty())
      plan.otherwise = Way::any_shard;
    plan.writes = writes(local) || writes(reference) || writes(distributed);
    plan.reads_data = !uses->tables.empty() || !uses->functions.empty();
    plan.reads_undistributed = names(local) || names(reference);
    plan.reads_last_value = calls("currval") || calls("lastval");
    if (plan.reads_last_value && names(distributed))
      return refused_plan("currval() or lastval() beside a distributed table", "Use INSERT … RETURNING.");
    const bool sees_own_rows = plan.otherwise == Way::each_shard || plan.otherwise == Way::insert_rows;
    for (const std::string_view function : uses->functions)
      if (!sees_own_rows && layout_.spanning_functions.contains(function))
        refuse_otherwise(plan, function_refusal(function));
    return plan;
  }

  static std::unexpected<Error> function_refusal(std::string_view function) {
    return refusal(fmt::format("calling {}(), which names a distributed table, without a key", function),
                   "A function sees one shard. Choose it as in SELECT f(…) FROM a_table WHERE its_key = 1.");
  }

  static void refuse_otherwise(Plan& plan, std::unexpected<Error> error) {
    plan.otherwise = Way::refused;
    plan.refusal = std::move(error.error());
  }

  Plan plan_distributed(Node query, const TableUses& uses) const {
    Plan plan;
    bool is_pinned = true, lies_together = true;
    size_t written = 0, unreferenced = 0;
    for (const TableUse& use : uses.tables) {
      written += use.is_written;
      if (use.is(reference)) continue;
      ++unreferenced;
      is_pinned &= !use.keys.empty();
      lies_together &= use.is(distributed) && use.lies_with_target;
      plan.keys.insert(plan.keys.end(), use.keys.begin(), use.keys.end());
    }
    if (!is_pinned) plan.keys.clear();
    if (query.kind() == "InsertStmt" && unreferenced == 1 && uses.tables[0].is(distributed))
      plan.rows = InsertRows::of(statement_, query, *uses.tables[0].table);
    if (query.kind() == "InsertStmt" && written == 1 && uses.tables[0].is(distributed) && !plan.rows)
      plan.selection = select_for_insert(query, uses);
    if (written == 0 && !uses.locks_rows) {
      Result<std::string> text = text_for_gatherer(query, uses);
      plan.otherwise = Way::gather;
      if (text) plan.gather_text = std::move(*text);
      if (!text) refuse_otherwise(plan, fail(text.error()));
    } else if (written == 0) {
      refuse_otherwise(plan, refusal("FOR UPDATE or FOR SHARE across shards", pin_hint));
    } else if (written == 1 && lies_together) {
      plan.otherwise = Way::each_shard;
    } else if (plan.rows) {
      plan.otherwise = Way::insert_rows;
    } else if (plan.selection) {
      plan.otherwise = Way::insert_selection;
    } else {
      refuse_otherwise(plan, refusal("this write, which may need the rows of several shards or of a local table,",
                                     std::string(pin_hint) + " Or read first, and write with VALUES or COPY."));
    }
    return plan;
  }

  Result<std::string> text_for_gatherer(Node query, const TableUses& uses) const {
    for (const TableUse& use : uses.tables)
      if (use.is(local) && (is_temporary(use.name) || temporary_.contains(use.name["relname"].text())))
        return refusal("a temporary table in a read across shards", "Use an ordinary table.");
    return gather_text(statement_, query, uses);
  }

  std::optional<InsertSelection> select_for_insert(Node insert, const TableUses& all) const {
    const Node query = insert["selectStmt"];
    const TableUses uses = find_table_uses(query, layout_).value_or(TableUses());
    // ON CONFLICT runs on each shard, so it must name no table.
    if (!query || uses.tables.size() + 1 != all.tables.size() || uses.locks_rows) return std::nullopt;
    const bool gathers = std::ranges::any_of(uses.tables, [](const TableUse& use) { return use.is(distributed); });
    const Result<std::string> text = gathers ? text_for_gatherer(query, uses) : std::string(statement_.text);
    if (!text) return std::nullopt;
    return InsertSelection::of(statement_, *text, *all.tables[0].table, gathers);
  }

  Plan plan_explain(Node root) const {
    Plan plan = this->plan(root["query"]);
    const Node format = option_named(root["options"], "format");
    plan.is_explained = !format || format["arg"].text() == "text";
    plan.is_only_explained = !option_named(root["options"], "analyze");
    if (plan.otherwise == Way::definition) return refused_plan("EXPLAIN of a definition", "Explain its query.");
    const bool is_divided = plan.otherwise == Way::each_shard || plan.otherwise == Way::insert_rows;
    if (is_divided && !plan.is_only_explained)
      refuse_otherwise(plan, refusal("EXPLAIN ANALYZE of a write to several shards", "Leave ANALYZE out."));
    return plan;
  }

  Plan plan_copy(Node root) const {
    if (root["filename"]) return refused_plan("COPY with a file or a program", "Use \\copy of psql.");
    if (root["query"]) {
      Plan plan = plan_query(root["query"]);
      if (plan.otherwise == Way::each_shard || plan.otherwise == Way::insert_rows)
        refuse_otherwise(plan, refusal("COPY of a write to several shards", pin_hint));
      return plan;
    }
    const Node name = root["relation"];
    const Result<const Table*> table = layout_.find(name["schemaname"].text(), name["relname"].text());
    if (!table) return refused_plan(fail(table.error()));
    const bool writes = static_cast<bool>(root["is_from"]);
    if (*table == nullptr) return {.writes = writes};
    if ((*table)->kind == spanning) return refused_plan("a view over a distributed table", "Copy the table.");
    if ((*table)->kind == reference)
      return {.otherwise = writes ? Way::reference_write : Way::any_shard, .writes = writes};
    if (!writes) return {.otherwise = Way::gather, .gather_text = gather_text_of_copy(statement_, **table)};
    Result<CopyFormat> format = CopyFormat::of(statement_, **table);
    if (!format) return refused_plan(fail(format.error()));
    return {.otherwise = Way::copy_rows, .copy = std::move(*format), .writes = true};
  }

  Plan plan_cursor(Node root) const {
    constexpr int64_t scroll = 0x02, with_hold = 0x20;
    Plan plan = plan_query(root["query"]);
    plan.is_held = (root["options"].integer() & with_hold) != 0;
    if (plan.otherwise == Way::gather && (root["options"].integer() & scroll) != 0 && !plan.is_held)
      refuse_otherwise(plan, refusal("a cursor across shards with SCROLL and without WITH HOLD", pin_hint));
    return plan;
  }

  Plan plan_prepare(Node root) const {
    const Way way = plan_query(root["query"]).otherwise;
    if (way == Way::first_shard || way == Way::any_shard) return {.reads_data = false};
    return refused_plan("PREPARE of a statement that needs other shards than the first",
                        "Use the prepared statements of your driver.");
  }

  Plan plan_program(Node root) const {
    const std::string_view procedure = root["funccall"]["funcname"].last_name();
    if (layout_.spanning_functions.contains(procedure)) return refused_plan(function_refusal(procedure));
    Tokens tokens(option_named(root["args"], "as")["arg"].text());
    for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next()) {
      const std::string word = token.starts_with('"') ? std::string(token.substr(1, token.size() - 2)) : folded(token);
      const Result<const Table*> table = layout_.find("", word);
      if (!table || (*table != nullptr && (*table)->kind != reference) || layout_.spanning_functions.contains(word))
        return refused_plan("a DO block that names a distributed table",
                            "It would see only the first shard. Send its statements one by one.");
    }
    return {.writes = true};
  }

  Plan plan_creation(Node root) const {
    const Node name = created_relation(root);
    if (const Node query = root.kind() == "SelectStmt" ? root : root["query"]; query && root.kind() != "ViewStmt") {
      const Way way = query.kind() == "SelectStmt" ? plan_query(query).otherwise : Way::refused;
      if (way != Way::first_shard && way != Way::any_shard)
        return refused_plan("creating a table or a materialized view from a distributed table",
                            "Create an empty table, and fill it by COPY.");
    }
    if (!is_temporary(name)) return {.otherwise = Way::definition, .writes = true};
    if (layout_.tables.contains(name["relname"].text()))
      return refused_plan("a temporary table with the name of a distributed or reference table",
                          "Choose another name.");
    if (root.kind() == "ViewStmt" && plan_query(root["query"]).otherwise > Way::any_shard)
      return refused_plan("a view over a distributed table", "Put the view's query into the statement.");
    return {.writes = true};
  }

  Plan plan_utility(Node root) const {
    std::vector<const Table*> tables;
    bool names_temporary = false;
    Status found;
    for_each_named_relation(root, [&](std::string_view schema, std::string_view name) {
      names_temporary |= schema == "pg_temp" || (schema.empty() && temporary_.contains(name));
      const Result<const Table*> table = layout_.find(schema, name);
      if (!table) found = fail(table.error());
      if (table.value_or(nullptr) != nullptr) tables.push_back(*table);
    });
    const std::string_view kind = root.kind();
    if (names_temporary && !tables.empty())
      return refused_plan("a statement about a temporary table and a table on all shards", "Use two statements.");
    if (names_temporary) return {.reads_data = false, .writes = true};
    if (kind == "LockStmt" || kind == "TruncateStmt") {
      const bool stays = kind == "LockStmt" && tables.empty() && found;
      return {
          .otherwise = stays ? Way::first_shard : Way::each_shard, .reads_data = false, .writes = kind != "LockStmt"};
    }
    if (!found && (kind == "IndexStmt" || kind == "RefreshMatViewStmt")) return refused_plan(fail(found.error()));
    if (kind == "RefreshMatViewStmt" && !tables.empty())
      return refused_plan("a materialized view over a distributed table", "Use a table, and fill it by COPY.");
    if (kind == "IndexStmt" && root["unique"] && !tables.empty() && !has_key_column(root, *tables[0]))
      return refused_plan("a unique index without the distribution key", "Add the column " + tables[0]->key + ".");
    const bool is_concurrent = root["concurrent"] && (kind == "IndexStmt" || kind == "DropStmt");
    if (is_concurrent || is_one_of(kind, {"VacuumStmt", "ClusterStmt", "ReindexStmt", "CheckPointStmt"}))
      return {.otherwise = Way::maintenance, .reads_data = false};
    const bool alters_reference = kind == "AlterTableStmt" && (!found || contains(tables, reference, &Table::kind));
    return {.otherwise = Way::definition, .writes = true, .alters_reference = alters_reference};
  }

  static bool has_key_column(Node index, const Table& table) {
    const auto column_of = [](Node element) { return element["name"].text(); };
    return table.kind != distributed || contains(index["indexParams"].items(), table.key, column_of);
  }

  static void for_each_named_relation(Node root, const std::function<void(std::string_view, std::string_view)>& visit) {
    root.for_each_node([&](Node node) {
      if (node["relname"]) visit(node["schemaname"].text(), node["relname"].text());
    });
    if (!is_one_of(root["removeType"].text(), {"OBJECT_TABLE", "OBJECT_VIEW", "OBJECT_SEQUENCE", "OBJECT_INDEX"}))
      return;
    for (const Node& object : root["objects"].items()) {
      const std::vector<Node> names = object.items();
      visit(names.size() > 1 ? names[names.size() - 2].text() : "", object.last_name());
    }
  }

  const Statement& statement_;
  const Layout& layout_;
  const TemporaryNames& temporary_;
};

}  // namespace

Plan plan_statement(const Statement& statement, const Layout& layout, const TemporaryNames& temporary) {
  return Planner(statement, layout, temporary).plan(statement.root);
}

void note_temporary_names(const Statement& statement, TemporaryNames& temporary) {
  const Node root = statement.root;
  if (const Node name = created_relation(root)) {
    if (is_temporary(name))
      temporary.emplace(name["relname"].text());
    else
      temporary.erase(std::string(name["relname"].text()));
  }
  if (root["idxname"] && temporary.contains(root["relation"]["relname"].text()))
    temporary.emplace(root["idxname"].text());
  if (root.kind() != "DropStmt") return;
  for (const Node& object : root["objects"].items()) temporary.erase(std::string(object.last_name()));
}

Route route_of(const Plan& plan, const Arguments& arguments, const ShardMap& map) {
  std::optional<size_t> shard;
  for (const KeyTerm& key : plan.keys) {
    const std::optional<KeyHash> hash = key.hash_with(arguments);
    if (!hash || (shard && *shard != map.shard_of(hash))) return {.way = plan.otherwise};
    shard = map.shard_of(hash);
  }
  return {.way = shard ? Way::one_shard : plan.otherwise, .shard = shard.value_or(0)};
}

}  // namespace asterism::databases::shards
