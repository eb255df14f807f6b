// The tables that a query names, and which of their rows can matter to it. Pure.
#pragma once

#include "services/databases/shards/routing/key_terms.h"
#include "services/databases/shards/routing/layout.h"

namespace asterism::databases::shards {

struct TableUse {
  const Table* table = nullptr;  // null: a local table
  Node name;                     // the RangeVar
  bool is_written = false;
  // For a distributed table, both fields say which rows can be left out without changing the statement's effect.
  std::vector<KeyTerm> keys{};    // only rows with one of these keys matter; empty: unknown
  bool lies_with_target = false;  // only rows with the key of the updated or deleted row matter

  bool is(Table::Kind kind) const { return (table != nullptr ? table->kind : Table::Kind::local) == kind; }
};

struct TableUses {
  std::vector<TableUse> tables;
  std::set<std::string_view> functions;  // the called functions, without their schemas
  bool locks_rows = false;
};

/// `query`: a SELECT, INSERT, UPDATE, DELETE or MERGE. Errors: those of Layout::find().
Result<TableUses> find_table_uses(Node query, const Layout& layout);

/// Returns the key's expression for each row of an INSERT's VALUES, or for the list of its SELECT. An absent node
/// stands for the default. Returns no rows if the statement has another form.
std::vector<Node> inserted_keys(Node insert, const Table& table);
/// Returns the key's index among the INSERT's columns, or the number of columns if the key is left out.
size_t inserted_key_place(Node insert, const Table& table);

}  // namespace asterism::databases::shards
