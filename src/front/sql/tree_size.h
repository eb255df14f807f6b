// Bounds the syntax tree of a text before it is parsed: libpg_query prints its tree by unchecked recursion. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace asterism::postgres_sql {

struct SyntaxError {
  std::string_view state;  // the SQLSTATE
  std::string message;
  int character = 0;  // the position in the text, counted from 1; 0 if there is none
};

/// Bounds the memory of a syntax tree, which takes some 200 bytes a token.
inline constexpr size_t tokens_max = 3'000'000;
/// Of tokens that may lie on one path of the tree: those of one item of a list, and of the items that it is part of.
/// The operands of AND and OR, and the branches of CASE, are lists too.
inline constexpr size_t chained_tokens_max = 10'000;

/// The tree repeats the right side of `SET (a, b) = …` for each column. This bounds the tokens of those repetitions.
inline constexpr size_t repeated_tokens_max = 100'000;

/// Errors: 54000 for too many tokens, 54001 for too long a chain.
std::expected<void, SyntaxError> check_tree_size(std::string_view text);

}  // namespace asterism::postgres_sql
