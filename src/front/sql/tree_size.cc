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
      if (token == ",") ++items_;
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

  size_t items() const { return items_; }
  bool is_in_assignments() const { return is_in_assignments_; }

  bool is_case = false, starts_assignment = false;
  size_t copies = 1;       // of the whole nesting in the tree
  size_t item_copies = 1;  // of the current item, which has more if it is assigned to a list of columns

 private:
  size_t links_ = 0;  // set operations and joins, whose chains continue across separators
  size_t deepest_item_ = 0, item_tokens_ = 0, deepest_inner_ = 0;
  size_t items_ = 1;
  bool awaits_and_ = false, has_update_ = false, is_in_assignments_ = false;
};

/// The nestings that are open at a token, from the statement inwards.
class Nestings {
 public:
  size_t depth() const { return open_.size() + open_.back().depth(); }
  /// How often the tree has the last token.
  size_t copies() const { return open_.back().item_copies; }

  void add(std::string_view token) {
    // Behind a dot, keywords are names.
    if (previous_ == "." && token.size() > 1) token = "name";
    count_copies(token);
    const bool is_closing = token == ")" || token == "]";
    while (open_.back().is_case && (is_closing || token == ";")) close();

    open_.back().add(token);
    if (token == "(" || token == "[") {
      const bool starts_assignment =
          open_.back().is_in_assignments() && (previous_ == "," || is_keyword(previous_, "set"));
      open().starts_assignment = starts_assignment;
    } else if (is_keyword(token, "case")) {
      open().is_case = true;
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
  void count_copies(std::string_view token) {
    Nesting& innermost = open_.back();
    const size_t columns = std::exchange(listed_columns_, 1);
    if (token == "=") innermost.item_copies *= columns;
    if (innermost.item_copies == innermost.copies) return;
    const bool is_from_clause = is_keyword(token, "from") && !is_keyword(previous_, "distinct");
    if (is_from_clause || is_any_keyword(token, {",", ";", "where", "returning"}))
      innermost.item_copies = innermost.copies;
  }

  Nesting& open() {
    const size_t inherited = copies();
    Nesting& inner = open_.emplace_back();
    inner.copies = inner.item_copies = inherited;
    return inner;
  }

  void close() {
    const Nesting inner = open_.back();
    open_.pop_back();
    open_.back().add_inner(inner);
    listed_columns_ = inner.starts_assignment ? inner.items() : 1;
  }

  std::vector<Nesting> open_{1};
  std::string_view previous_;
  size_t listed_columns_ = 1;  // if the last token has closed the left side of an assignment
};

}  // namespace

std::expected<void, SyntaxError> check_tree_size(std::string_view text) {
  constexpr size_t tree_bytes_of_token = 200;
  size_t repeated = 0;
  Nestings nestings;
  Tokens tokens(text);
  for (size_t count = 1; nestings.depth() <= chained_tokens_max; ++count) {
    const std::string_view token = tokens.next();
    if (token.empty()) break;
    if (count > tokens_max)
      return std::unexpected(SyntaxError{"54000", fmt::format("query has more than {} tokens", tokens_max)});
    nestings.add(token);
    repeated += (nestings.copies() - 1) * (1 + token.size() / tree_bytes_of_token);
    if (repeated > repeated_tokens_max)
      return std::unexpected(SyntaxError{
          "54000", fmt::format("SET with lists of columns repeats more than {} tokens", repeated_tokens_max)});
  }
  if (nestings.depth() <= chained_tokens_max) nestings.close_all();
  if (nestings.depth() <= chained_tokens_max) return {};
  return std::unexpected(SyntaxError{
      "54001", fmt::format("statement is too complex: more than {} tokens are chained", chained_tokens_max)});
}

}  // namespace asterism::postgres_sql
