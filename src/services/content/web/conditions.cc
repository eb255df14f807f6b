#include "services/content/web/conditions.h"

#include "engine/base/ascii.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

bool is_weak(std::string_view etag) { return etag.starts_with("W/"); }
std::string_view opaque_tag(std::string_view etag) { return etag.substr(is_weak(etag) ? 2 : 0); }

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
    const std::optional<HttpRange> range = HttpRange::parse_item(item);
    if (!range) return whole;
    const auto [offset, bytes] = range->within(size);
    if (selection.status != 206)
      selection = {.status = bytes > 0 ? 206 : 416, .range = {.offset = offset, .size = bytes}};
  }
  return selection;
}

}  // namespace asterism::content::web
