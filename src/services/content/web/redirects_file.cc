#include "services/content/web/redirects_file.h"

#include <map>

#include "engine/base/ascii.h"
#include "services/content/unixfs/content_path.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

/// By their names without the colon. The values are encoded.
using Placeholders = std::map<std::string_view, std::string>;

Result<int> parse_rule_status(std::string_view text) {
  for (const int status : {200, 301, 302, 303, 307, 308, 404, 410, 451})
    if (text == std::to_string(status)) return status;
  if (text.ends_with('!')) return fail(ErrorCode::corrupt, "forced redirects are not supported");
  return fail(ErrorCode::corrupt, "status code {:?} is not supported", text);
}

Result<std::vector<std::string>> parse_rule_from(std::string_view text) {
  if (!text.starts_with('/')) return fail(ErrorCode::corrupt, "the first path must begin with /");
  if (text.substr(0, text.size() - 1).contains('*'))
    return fail(ErrorCode::corrupt, "an asterisk may only end the first path");
  std::vector<std::string> segments;
  std::set<std::string_view> placeholders;
  for (const std::string_view segment : list_items(text, "/")) {
    if (segment.starts_with(':') && !placeholders.insert(segment).second)
      return fail(ErrorCode::corrupt, "the first path has the placeholder {:?} twice", segment);
    segments.push_back(percent_decode(segment, false).value_or(std::string(segment)));
  }
  return segments;
}

Result<RedirectRule> parse_rule(const std::vector<std::string_view>& fields) {
  if (fields.size() < 2 || fields.size() > 3) return fail(ErrorCode::corrupt, "a rule has the form: from to [status]");
  RedirectRule rule{.to = encode_url(fields[1])};
  TRY(rule.from, parse_rule_from(fields[0]));
  if (fields.size() == 3) {
    TRY(rule.status, parse_rule_status(fields[2]));
  }
  for (const std::string_view start : {"/", "http://", "https://", "ipfs://", "ipns://"})
    if (rule.to.starts_with(start)) return rule;
  return fail(ErrorCode::corrupt, "a rule must lead to a path, or to a URL of http, https, ipfs or ipns");
}

std::optional<Placeholders> match_rule(const RedirectRule& rule, const Target& target) {
  const bool has_splat = !rule.from.empty() && rule.from.back() == "*";
  const size_t fixed = rule.from.size() - (has_splat ? 1 : 0);
  if (target.segments.size() < fixed || (!has_splat && target.segments.size() > fixed)) return std::nullopt;
  for (size_t at = 0; at < fixed; ++at)
    if (!rule.from[at].starts_with(':') && rule.from[at] != target.segments[at]) return std::nullopt;
  Placeholders values;
  for (size_t at = 0; at < fixed; ++at)
    if (rule.from[at].starts_with(':'))
      values[std::string_view(rule.from[at]).substr(1)] = percent_encode(target.segments[at]);
  if (!has_splat) return values;
  std::string splat;
  for (size_t at = fixed; at < target.segments.size(); ++at) splat += percent_encode(target.segments[at]) + '/';
  if (!splat.empty() && !target.ends_with_slash) splat.pop_back();
  values["splat"] = std::move(splat);
  return values;
}

/// The placeholder whose name begins the text. A hyphen may belong to the name, or follow it.
Placeholders::const_iterator find_placeholder(const Placeholders& values, std::string_view text) {
  constexpr std::string_view name_characters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
  const std::string_view name = text.substr(0, text.find_first_not_of(name_characters));
  return values.find(values.contains(name) ? name : name.substr(0, name.find('-')));
}

Result<std::string> fill_placeholders(std::string_view to, const Placeholders& values) {
  std::string filled;
  for (size_t at = 0; at < to.size(); ++at) {
    const auto found = to[at] == ':' ? find_placeholder(values, to.substr(at + 1)) : values.end();
    if (found == values.end()) {
      filled += to[at];
    } else {
      filled += found->second;
      at += found->first.size();
    }
    if (filled.size() > path_bytes_max)
      return fail(ErrorCode::corrupt, "a rule of _redirects leads to more than {} bytes of URL", path_bytes_max);
  }
  return filled;
}

}  // namespace

Result<std::vector<RedirectRule>> parse_redirects(std::string_view text) {
  constexpr std::string_view failure = "could not parse _redirects", byte_order_mark = "\xef\xbb\xbf";
  if (text.size() > redirects_bytes_max)
    return fail(ErrorCode::corrupt, "{}: redirects file size cannot exceed {} bytes", failure, redirects_bytes_max);
  if (text.starts_with(byte_order_mark)) text.remove_prefix(byte_order_mark.size());
  std::vector<RedirectRule> rules;
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = take_until(text, '\n');
    const std::vector<std::string_view> fields = list_items(line, " \t");
    if (fields.empty() || fields.front().starts_with('#')) continue;
    Result<RedirectRule> rule = parse_rule(fields);
    if (!rule) return fail(ErrorCode::corrupt, "{}: line {}: {}", failure, number, rule.error().message);
    rules.push_back(std::move(*rule));
  }
  return rules;
}

Result<std::optional<RedirectRule>> match_redirects(const std::vector<RedirectRule>& rules, const Target& target) {
  for (const RedirectRule& rule : rules) {
    const std::optional<Placeholders> values = match_rule(rule, target);
    if (!values) continue;
    RedirectRule matched = rule;
    TRY(matched.to, fill_placeholders(rule.to, *values));
    return matched;
  }
  return std::nullopt;
}

std::string merge_query(std::string_view url, const HttpHeaders& parameters) {
  const size_t fragment = std::min(url.find('#'), url.size());
  const size_t mark = std::min(url.find('?'), fragment);
  std::set<std::string_view> replaced;
  for (const auto& [name, value] : parameters) replaced.insert(name);
  std::string query = encode_query(parameters);
  for (const std::string_view pair : list_items(url.substr(mark, fragment - mark).substr(mark < fragment), "&")) {
    if (replaced.contains(percent_decode(pair.substr(0, pair.find('=')), true).value_or(""))) continue;
    query += query.empty() ? '?' : '&';
    query += pair;
  }
  return fmt::format("{}{}{}", url.substr(0, mark), query, url.substr(fragment));
}

}  // namespace asterism::content::web
