#include "services/keys/json/path.h"

#include <algorithm>
#include <charconv>

namespace asterism::keys::documents {

namespace {

class PathParser {
 public:
  PathParser(BytesView text, Budget& budget) : text_(text), rest_(text), budget_(budget) {}

  Result<std::vector<Step>> whole_path() {
    std::vector<Step> steps;
    if (text_ == ".") return steps;
    if (!is_legacy_path(text_)) {
      take("$");
    } else if (!rest_.starts_with('.') && !rest_.starts_with('[')) {
      TRY(steps.emplace_back(), dotted_step());
    }
    TRY_STATUS(add_steps(steps));
    if (!rest_.empty()) return unexpected();
    return steps;
  }

 private:
  std::unexpected<Error> unexpected() const {
    return fail(ErrorCode::invalid_argument, "ERR the JSON path '{}' has a syntax error at position {}",
                text_.substr(0, 128), text_.size() - rest_.size() + 1);
  }

  /// Skips the spaces before the token, also if that is another one.
  bool take(BytesView token) {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  /// A name or a literal without quotes. May be empty.
  BytesView word(bool with_dots) {
    const BytesView ends = ". []()*,'\"=!<>&|?";
    const BytesView taken = rest_.substr(0, rest_.find_first_of(ends.substr(with_dots ? 1 : 0)));
    rest_.remove_prefix(taken.size());
    return taken;
  }

  std::optional<int64_t> integer() {
    take("");
    int64_t number = 0;
    const std::from_chars_result read = std::from_chars(rest_.begin(), rest_.end(), number);
    if (read.ec != std::errc()) return std::nullopt;
    rest_ = {read.ptr, rest_.end()};
    return number;
  }

  /// The opening quote was taken. A backslash escapes a quote or a backslash.
  Result<Bytes> quoted(char quote) {
    Bytes name;
    while (!rest_.empty() && rest_[0] != quote) {
      if (rest_[0] == '\\') {
        rest_.remove_prefix(1);
        if (rest_.empty() || !BytesView("\\'\"").contains(rest_[0])) return unexpected();
      }
      name += rest_[0];
      rest_.remove_prefix(1);
    }
    if (rest_.empty()) return unexpected();
    rest_.remove_prefix(1);
    return name;
  }

  std::optional<char> opening_quote() {
    if (take("'")) return '\'';
    return take("\"") ? std::optional('"') : std::nullopt;
  }

  Status add_steps(std::vector<Step>& steps) {
    while (true) {
      const bool descends = take(".."), has_dot = descends || take(".");
      const bool has_bracket = take("[");
      if (!has_dot && !has_bracket) return {};
      TRY(steps.emplace_back(), has_bracket ? bracketed_step() : dotted_step());
      steps.back().descends = descends;
    }
  }

  Result<Step> dotted_step() {
    if (take("*")) return Step{.selectors = {Wildcard()}};
    const BytesView name = word(false);
    if (name.empty()) return unexpected();
    return Step{.selectors = {Bytes(name)}};
  }

  Result<Step> bracketed_step() {
    Step step;
    do {
      TRY(step.selectors.emplace_back(), selector());
    } while (take(","));
    if (!take("]")) return unexpected();
    return step;
  }

  Result<Selector> selector() {
    if (take("*")) return Wildcard();
    if (take("?")) return alternatives();
    if (const std::optional<char> quote = opening_quote()) return quoted(*quote);
    const std::optional<int64_t> first = integer();
    if (!take(":")) return first ? Result<Selector>(*first) : unexpected();
    Slice slice{.from = first.value_or(0), .to = integer().value_or(INT64_MAX)};
    if (take(":")) slice.stride = integer().value_or(1);
    if (slice.stride < 1) return unexpected();
    return slice;
  }

  /// a && b || c
  Result<Filter> alternatives() {
    Filter any{.kind = Filter::Kind::any};
    do {
      Filter all{.kind = Filter::Kind::all};
      do {
        TRY(all.parts.emplace_back(), nested_test());
      } while (take("&&"));
      any.parts.push_back(std::move(all));
    } while (take("||"));
    return any;
  }

  /// Every recursion of the parser passes here.
  Result<Filter> nested_test() {
    if (depth_ == path_depth_max)
      return fail(ErrorCode::invalid_argument, "ERR the filters of a JSON path have at most {} levels", path_depth_max);
    ++depth_;
    Result<Filter> filter = test();
    --depth_;
    return filter;
  }

  Result<Filter> test() {
    if (take("!")) {
      Filter negation{.kind = Filter::Kind::negation};
      TRY(negation.parts.emplace_back(), nested_test());
      return negation;
    }
    if (!take("(")) return comparison();
    TRY(Filter inner, alternatives());
    if (!take(")")) return unexpected();
    return inner;
  }

  Result<Filter> comparison() {
    using enum Filter::Kind;
    constexpr std::pair<BytesView, Filter::Kind> operators[] = {{"==", equal},    {"!=", unequal}, {"<=", at_most},
                                                                {">=", at_least}, {"<", less},     {">", greater}};
    Filter filter{.kind = exists};
    TRY(filter.operands.emplace_back(), operand());
    if (take("=~")) return fail(ErrorCode::invalid_argument, "ERR JSON paths have no regular expressions (=~) here");
    for (const auto& [token, kind] : operators) {
      if (!take(token)) continue;
      filter.kind = kind;
      TRY(filter.operands.emplace_back(), operand());
      break;
    }
    return filter;
  }

  Result<Operand> operand() {
    Operand operand;
    if (const bool is_current = take("@"); is_current || take("$")) {
      operand.kind = is_current ? Operand::Kind::from_current : Operand::Kind::from_root;
      TRY_STATUS(add_steps(operand.steps));
    } else if (const std::optional<char> quote = opening_quote()) {
      TRY(const Bytes text, quoted(*quote));
      operand.literal = boost::json::string_view(text);
    } else {
      Result<Value> literal = parse(word(true), budget_);
      if (!literal && literal.error().code == ErrorCode::invalid_argument) return unexpected();
      TRY(operand.literal, std::move(literal));
    }
    return operand;
  }

  const BytesView text_;
  BytesView rest_;
  Budget& budget_;
  size_t depth_ = 0;
};

}  // namespace

bool is_legacy_path(BytesView text) { return text != "$" && !text.starts_with("$.") && !text.starts_with("$["); }

Result<Path> Path::parse(BytesView text, Budget& budget) {
  if (text.size() > path_bytes_max)
    return fail(ErrorCode::invalid_argument, "ERR a JSON path has at most {} bytes", path_bytes_max);
  TRY_STATUS(budget.spend(text.size()));
  Path path{.text = text, .is_legacy = is_legacy_path(text)};
  TRY(path.steps, PathParser(text, budget).whole_path());
  return path;
}

bool Path::is_definite() const {
  return std::ranges::all_of(steps, [](const Step& step) {
    const Selector& first = step.selectors.front();
    const bool names_one = std::holds_alternative<Bytes>(first) || std::holds_alternative<int64_t>(first);
    return names_one && step.selectors.size() == 1 && !step.descends;
  });
}

}  // namespace asterism::keys::documents
