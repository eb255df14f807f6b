#include "services/content/web/conditions.h"

#include <charconv>

#include "engine/base/ascii.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

bool is_weak(std::string_view etag) { return etag.starts_with("W/"); }
std::string_view opaque_tag(std::string_view etag) { return etag.substr(is_weak(etag) ? 2 : 0); }

/// A number beyond 64 bits counts as the largest one.
std::optional<uint64_t> parse_position(std::string_view text) {
  if (text.empty() || !std::ranges::all_of(text, is_digit)) return std::nullopt;
  uint64_t position = UINT64_MAX;
  std::from_chars(text.data(), text.data() + text.size(), position);
  return position;
}

/// "first-last", "first-" or "-count", cut to the content, so that it may be empty. None if it is malformed.
std::optional<ByteRange> parse_byte_range(std::string_view text, uint64_t size) {
  const size_t dash = text.find('-');
  if (dash == text.npos) return std::nullopt;
  const std::optional<uint64_t> first = parse_position(text.substr(0, dash));
  const std::optional<uint64_t> last = parse_position(text.substr(dash + 1));
  if (dash == 0 && last) return ByteRange{.offset = size - std::min(*last, size), .size = std::min(*last, size)};
  const bool is_open = dash + 1 == text.size();
  if (!first || (!is_open && (!last || *last < *first))) return std::nullopt;
  if (*first >= size) return ByteRange{.offset = size, .size = 0};
  return ByteRange{.offset = *first, .size = std::min(last.value_or(size), size - 1) - *first + 1};
}

}  // namespace

int check_conditions(const HttpRequest& request, std::string_view etag) {
  const std::vector<std::string_view> required = header_items(request, "if-match");
  const auto is_same = [etag](std::string_view tag) { return tag == "*" || (tag == etag && !is_weak(etag)); };
  if (!required.empty() && std::ranges::none_of(required, is_same)) return 412;
  for (const std::string_view tag : header_items(request, "if-none-match"))
    if (tag == "*" || opaque_tag(tag) == opaque_tag(etag)) return 304;
  return 200;
}

Selection select_range(const HttpRequest& request, std::string_view etag, uint64_t size) {
  constexpr std::string_view unit = "bytes=";
  const Selection whole{.range = {.offset = 0, .size = size}};
  const std::string* header = request.header("Range");
  if (header == nullptr || request.method != HttpMethod::get || !folded(*header).starts_with(unit)) return whole;
  // Some clients send a range with every request, and would take 416 for an error.
  if (size == 0) return whole;
  const std::string* version = request.header("If-Range");
  if (version != nullptr && (*version != etag || is_weak(etag))) return whole;
  Selection selection = whole;
  for (const std::string_view item : list_items(std::string_view(*header).substr(unit.size()), ",")) {
    const std::optional<ByteRange> range = parse_byte_range(item, size);
    if (!range) return whole;
    if (selection.status != 206) selection = {.status = range->size > 0 ? 206 : 416, .range = *range};
  }
  return selection;
}

}  // namespace asterism::content::web
