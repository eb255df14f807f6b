#include <algorithm>
#include <cstdint>

#include "engine/base/ascii.h"
#include "engine/base/assert.h"
#include "services/content/web/conditions.h"
#include "services/content/web/media_types.h"
#include "services/content/web/negotiation.h"
#include "services/content/web/redirects_file.h"
#include "services/content/web/text.h"

/// The input is the parts of a request and a file _redirects, between bars. A range lies within the content, and no
/// redirect leaves the gateway's hosts or has a byte that a URL may not have.
using namespace asterism;
using namespace asterism::content::web;

static void check_routing(const HttpRequest& request, std::string_view file) {
  const auto target = find_target(request, {.domains = {"g"}, .dnslinks = {"s.t"}});
  if (!target) {
    const std::string* location = target.error().header("Location");
    ASSERT((location != nullptr) == (target.error().status < 400));
    if (location == nullptr) return;
    ASSERT(encode_url(*location) == *location);
    const std::string host = location->starts_with('/') ? "" : host_name(list_items(*location, "/").at(1));
    ASSERT(location->starts_with("/ip") || host.ends_with(".ipfs.g") || host.ends_with(".ipns.g"));
    return;
  }
  ASSERT(!target->url_path().starts_with("//"));
  const auto rules = parse_redirects(file);
  if (!rules) return;
  const auto rule = match_redirects(*rules, *target);
  if (!rule || !*rule) return;
  const std::string location = merge_query((*rule)->to, request.query);
  ASSERT(encode_url(location) == location);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::vector<std::string_view> parts = list_items(text, "|");
  const auto part = [&](size_t number) { return parts.empty() ? "" : std::string(parts[number % parts.size()]); };
  const char* const hosts[] = {"", "g:", "s.t:", "bafkqaaa.ipfs.g:"};
  const char* const roots[] = {"/", "/ipfs/", "/ipns/", "/ipfs/bafkqaaa/"};
  const char* const parameters[] = {"uri", "format", "entity-bytes", "filename"};

  HttpRequest request;
  request.path = roots[data[0] & 3] + part(0);
  request.query = {{parameters[data[0] >> 2 & 3], part(1)}};
  request.headers = {{"Host", hosts[data[0] >> 4 & 3] + (data[0] & 64 ? part(2) : "1")},
                     {"Accept", (data[0] & 128 ? "application/vnd.ipld.car;" : "") + part(3)},
                     {"Range", "bytes=" + part(4)},
                     {"If-None-Match", part(5)}};
  check_routing(request, part(6));
  check_routing(request, "/* /" + part(6));
  (void)read_wishes(request);
  (void)check_conditions(request, "\"a\"");
  const Selection selection = select_range(request, "\"a\"", size);
  ASSERT(selection.range.offset <= size && selection.range.size <= size - selection.range.offset);
  ASSERT((selection.status == 416) == (selection.range.size == 0));
  ASSERT(!sniff_media_type(text).empty());
  ASSERT(std::ranges::count(content_disposition(true, text), '"') == (text.empty() ? 0 : 2));
  return 0;
}
