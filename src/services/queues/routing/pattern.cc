#include "services/queues/routing/pattern.h"

#include <re2/re2.h>

namespace asterism::queues {

namespace {

constexpr BytesView negative_lookahead = "(?!";
constexpr int64_t expression_memory_max = 32 << 10;

/// The first `wanted` that is not escaped, and outside all groups and classes.
size_t find_outside_groups(BytesView text, char wanted) {
  int depth = 0;
  bool is_in_class = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') {
      ++i;
    } else if (is_in_class || c == '[') {
      is_in_class = c != ']';
    } else if (c == wanted && depth == 0) {
      return i;
    } else if (c == '(' || c == ')') {
      depth += c == '(' ? 1 : -1;
    }
  }
  return BytesView::npos;
}

Result<std::shared_ptr<const RE2>> compile_expression(const std::string& expression) {
  RE2::Options options;
  options.set_encoding(RE2::Options::EncodingLatin1);  // RabbitMQ matches bytes too
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(expression_memory_max);
  auto compiled = std::make_shared<const RE2>(expression, options);
  if (!compiled->ok()) return fail(ErrorCode::invalid_argument, "the pattern is refused: {}", compiled->error());
  if (compiled->ProgramSize() > Pattern::instructions_max)
    return fail(ErrorCode::invalid_argument, "the pattern has more than {} instructions", Pattern::instructions_max);
  return compiled;
}

}  // namespace

Result<Pattern> Pattern::compile(BytesView text) {
  if (text.size() > bytes_max) return fail(ErrorCode::invalid_argument, "a pattern has at most {} bytes", bytes_max);
  std::string excluded;
  BytesView rest = text.starts_with('^') && find_outside_groups(text, '|') == BytesView::npos ? text.substr(1) : "";
  while (rest.starts_with(negative_lookahead)) {
    rest.remove_prefix(negative_lookahead.size());
    const size_t end = find_outside_groups(rest, ')');
    if (end == BytesView::npos) return fail(ErrorCode::invalid_argument, "the pattern is refused: missing )");
    excluded += fmt::format("{}^(?:{})", excluded.empty() ? "" : "|", rest.substr(0, end));
    rest.remove_prefix(end + 1);
  }
  Pattern pattern;
  TRY(pattern.wanted_, compile_expression(excluded.empty() ? Bytes(text) : fmt::format("^(?:{})", rest)));
  if (excluded.empty()) return pattern;
  TRY(pattern.excluded_, compile_expression(excluded));
  return pattern;
}

bool Pattern::matches(BytesView name) const {
  const re2::StringPiece text(name.data(), name.size());
  if (excluded_ != nullptr && RE2::PartialMatch(text, *excluded_)) return false;
  return wanted_ != nullptr && RE2::PartialMatch(text, *wanted_);
}

}  // namespace asterism::queues
