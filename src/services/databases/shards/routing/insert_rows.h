// Divides the rows of an INSERT … VALUES among the shards. Pure.
#pragma once

#include "services/databases/shards/routing/table_uses.h"

namespace asterism::databases::shards {

/// A statement that the router has put together from parts of the client's.
struct Piece {
  size_t shard = 0;
  std::string text{};
  std::vector<size_t> parameters{};  // for each of the piece's parameters, its index among the client's
};

/// Returns a piece with its parameters renumbered, because the server could not infer the type of a parameter that the
/// piece lacks. `given`: the number of the client's parameters.
Piece with_own_parameters(size_t shard, std::string_view text, size_t given);

class InsertRows {
 public:
  /// Returns none if the INSERT has another form. The result refers to the statement's text and to the table.
  static std::optional<InsertRows> of(const Statement& statement, Node insert, const Table& table);

  /// Returns a query with a row for each key that is a default or an expression, so that the key is evaluated once.
  /// Returns none if there is no such key.
  std::optional<Piece> key_query(const Arguments& arguments) const;
  /// `keys`: the values from key_query(). With RETURNING, the pieces keep the order of the rows. Fails with SQL errors.
  Result<std::vector<Piece>> divide(const Arguments& arguments, std::span<const std::optional<std::string>> keys,
                                    const ShardMap& map) const;
  bool returns_rows() const { return returns_rows_; }

 private:
  struct Row {
    std::string_view before_key, key, behind_key;  // without the parentheses
    std::optional<KeyTerm> term{};
    bool has_default = false;
  };

  bool read_rows(std::string_view text, size_t key_place, size_t& end);
  void write_head(std::string_view text, size_t columns_end, size_t values_at, size_t width, Node insert);

  const Table* table_ = nullptr;
  std::string head_;  // the statement up to VALUES, with the key among its columns
  std::vector<Row> rows_;
  std::string_view tail_;
  bool adds_key_ = false;
  bool returns_rows_ = false;
};

}  // namespace asterism::databases::shards
