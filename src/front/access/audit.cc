#include "front/access/audit.h"

#include "engine/base/utf8.h"

namespace asterism {
namespace {

constexpr size_t value_bytes_max = 1024;

/// In double quotes, these and backslashes escaped; the sink escapes control characters.
std::string in_quotes(std::string_view value) {
  std::string text = "\"";
  for (char c : cut_utf8(value, value_bytes_max)) {
    if (c == '"' || c == '\\') text += '\\';
    text += c;
  }
  return text + '"';
}

std::string outcome_of(const Status& outcome) {
  if (outcome) return "outcome=done";
  const char* word = outcome.error().code == ErrorCode::timeout ? "unknown" : "refused";
  return fmt::format("outcome={} reason={}", word, in_quotes(outcome.error().message));
}

/// Takes a quoted value, or one up to the next space.
std::string take_value(std::string_view& line) {
  const bool is_quoted = line.starts_with('"');
  std::string value;
  size_t at = is_quoted;
  for (; at < line.size() && line[at] != (is_quoted ? '"' : ' '); ++at) {
    const std::string_view rest = line.substr(at);
    at += rest.starts_with("\\\"") || rest.starts_with("\\\\");
    value += line[at];
  }
  line.remove_prefix(std::min(at + 1 + is_quoted, line.size()));
  return value;
}

}  // namespace

void Audit::login(std::string_view name, const Address& from, const Status& outcome) const {
  events_.info("event=login user={} address={} {}", in_quotes(name), from.to_string(), outcome_of(outcome));
}

void Audit::change(std::string_view name, const Address& from, std::string_view what, const Status& outcome) const {
  const std::string line =
      fmt::format("event=change user={} address={} what={} {}", in_quotes(name),
                  from.host.empty() ? "-" : from.to_string(), in_quotes(what), outcome_of(outcome));
  trail_.info("{}", line);
  events_.info("{}", line);
}

std::map<std::string, std::string> parse_audit_line(std::string_view line) {
  std::map<std::string, std::string> values;
  for (size_t equals = line.find('='); equals != std::string_view::npos; equals = line.find('=')) {
    std::string name(line.substr(0, equals));
    line.remove_prefix(equals + 1);
    values.emplace(std::move(name), take_value(line));
  }
  return values;
}

}  // namespace asterism
