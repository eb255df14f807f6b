#include "front/sql/tree_size.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "front/sql/tokens.h"

namespace asterism::postgres_sql {

namespace {

/// The text between a pair of brackets, or between CASE and END, as far as it has been read.
class Nesting {
 public:
  /// An upper bound of the depth of its tree.
  size_t depth() const { return links_ + std::max(deepest_item_, item_tokens_ + deepest_inner_); }

  void add(std::string_view token) {
    const bool is_and = is_keyword(token, "and");
    const bool is_of_between = is_and && std::exchange(awaits_and_, false);
    const bool is_separator = token == "," || token == ";" || is_keyword(token, "or") || is_keyword(token, "when");
    if (is_separator || (is_and && !is_of_between)) {
      deepest_item_ = std::max(deepest_item_, item_tokens_ + deepest_inner_);
      item_tokens_ = 0;
      deepest_inner_ = 0;
      has_comma_ = has_comma_ || token == ",";
      return;
    }
    ++item_tokens_;
    if (token.size() < 3) return;  // shorter than each keyword below
    if (is_any_keyword(token, {"union", "intersect", "except", "join"})) ++links_;
    awaits_and_ = awaits_and_ || is_keyword(token, "between");
    has_update_ = has_update_ || is_keyword(token, "update");
    is_in_assignments_ = is_in_assignments_ || (has_update_ && is_keyword(token, "set"));
  }

  void add_inner(const Nesting& inner) {
    deepest_inner_ = std::max(deepest_inner_, inner.depth());
    // CASE and END may be labels of columns, and then the chain of set operations around them continues within.
    if (inner.is_case) links_ += inner.links_;
  }

  bool has_comma() const { return has_comma_; }
  bool is_in_assignments() const { return is_in_assignments_; }

  bool is_case = false, starts_assignment = false;

 private:
  size_t links_ = 0;  // set operations and joins, whose chains continue across separators
  size_t deepest_item_ = 0, item_tokens_ = 0, deepest_inner_ = 0;
  bool has_comma_ = false, awaits_and_ = false, has_update_ = false, is_in_assignments_ = false;
};

/// The nestings that are open at a token, from the statement inwards.
class Nestings {
 public:
  size_t depth() const { return open_.size() + open_.back().depth(); }
  bool follows_column_list() const { return follows_column_list_; }

  void add(std::string_view token) {
    // Behind a dot, keywords are names.
    if (previous_ == "." && token.size() > 1) token = "name";
    follows_column_list_ = false;
    const bool is_closing = token == ")" || token == "]";
    while (open_.back().is_case && (is_closing || token == ";")) close();

    open_.back().add(token);
    if (token == "(" || token == "[") {
      const bool starts_assignment =
          open_.back().is_in_assignments() && (previous_ == "," || is_keyword(previous_, "set"));
      open_.emplace_back().starts_assignment = starts_assignment;
    } else if (is_keyword(token, "case")) {
      open_.emplace_back().is_case = true;
    } else if (open_.back().is_case ? is_keyword(token, "end") : is_closing && open_.size() > 1) {
      close();
    } else if (token == ";" && open_.size() == 1 && depth() <= chained_tokens_max) {
      open_.back() = {};
    }
    previous_ = token;
  }

  /// Closes what the text has left open, such as a label CASE.
  void close_all() {
    while (open_.size() > 1) close();
  }

 private:
  void close() {
    const Nesting inner = open_.back();
    open_.pop_back();
    open_.back().add_inner(inner);
    follows_column_list_ = inner.starts_assignment && inner.has_comma();
  }

  std::vector<Nesting> open_{1};
  std::string_view previous_;
  bool follows_column_list_ = false;
};

}  // namespace

std::expected<void, SyntaxError> check_tree_size(std::string_view text, ColumnLists column_lists) {
  const bool rejects_lists = column_lists == ColumnLists::rejected;
  if (text.size() < chained_tokens_max / 2 && !rejects_lists) return {};
  Nestings nestings;
  Tokens tokens(text);
  for (size_t count = 1; nestings.depth() <= chained_tokens_max; ++count) {
    const std::string_view token = tokens.next();
    if (token.empty()) break;
    if (count > tokens_max)
      return std::unexpected(SyntaxError{"54000", fmt::format("query has more than {} tokens", tokens_max)});
    if (rejects_lists && nestings.follows_column_list() && token == "=")
      return std::unexpected(SyntaxError{"0A000", "SET with a list of columns is not supported"});
    nestings.add(token);
  }
  if (nestings.depth() <= chained_tokens_max) nestings.close_all();
  if (nestings.depth() <= chained_tokens_max) return {};
  return std::unexpected(SyntaxError{
      "54001", fmt::format("statement is too complex: more than {} tokens are chained", chained_tokens_max)});
}

}  // namespace asterism::postgres_sql
