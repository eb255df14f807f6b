// Reads the lists of headers, and writes the parts of URLs. Pure.
#pragma once

#include <span>

#include "front/http/http_message.h"

namespace asterism::content::web {

/// The items of all headers of that name, which is in lower case. They are views of the request.
std::vector<std::string_view> header_items(const HttpRequest& request, std::string_view name);

/// "/a/b%20c"; "" without segments.
std::string encode_segments(std::span<const std::string> segments);
/// "?a=1&b=2"; "" without parameters.
std::string encode_query(const HttpHeaders& parameters);
/// Encodes only what no URL may contain, such as spaces and backslashes.
std::string encode_url(std::string_view url);

/// Plain text with a line end, which no browser takes for a page.
HttpResponse plain_response(int status, std::string_view message);
HttpResponse redirect_to(int status, std::string location);

}  // namespace asterism::content::web
