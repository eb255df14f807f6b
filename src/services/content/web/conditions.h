// Conditional requests and ranges (RFC 9110, sections 13 and 14). Pure.
#pragma once

#include "front/http/http_message.h"

namespace asterism::content::web {

/// 412 if If-Match fails, 304 if If-None-Match has the Etag, and otherwise 200.
int check_conditions(const HttpRequest& request, std::string_view etag);

struct ByteRange {
  uint64_t offset = 0, size = UINT64_MAX;
};

struct Selection {
  int status = 200;   // 206 for a range, or 416 if no range overlaps the content
  ByteRange range{};  // within the content
};
/// Of several ranges, the first that overlaps the content. It is all of the content for HEAD, for a malformed Range,
/// and if If-Range is not the Etag.
Selection select_range(const HttpRequest& request, std::string_view etag, uint64_t size);

}  // namespace asterism::content::web
