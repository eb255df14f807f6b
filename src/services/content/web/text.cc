#include "services/content/web/text.h"

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"

namespace asterism::content::web {

std::vector<std::string_view> header_items(const HttpRequest& request, std::string_view name) {
  std::vector<std::string_view> items;
  for (const auto& [key, value] : request.headers) {
    if (!std::ranges::equal(key, name, {}, to_lower)) continue;
    for (const std::string_view item : list_items(value, ",")) items.push_back(item);
  }
  return items;
}

std::string encode_segments(std::span<const std::string> segments) {
  std::string path;
  for (const std::string& segment : segments) path += '/' + percent_encode(segment, "$&+,:;=@");
  return path;
}

std::string encode_query(const HttpHeaders& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters)
    query += fmt::format("{}{}={}", query.empty() ? '?' : '&', percent_encode(name), percent_encode(value, "*,/:@"));
  return query;
}

std::string encode_url(std::string_view url) { return percent_encode(url, "!#$%&'()*+,/:;=?@[]"); }

HttpResponse plain_response(int status, std::string_view message) {
  HttpResponse response = HttpResponse::text(status, to_utf8(message) + '\n');
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return response;
}

HttpResponse redirect_to(int status, std::string location) {
  HttpResponse response = plain_response(status, fmt::format("{}: {}", http_reason(status), location));
  response.headers.emplace_back("Location", std::move(location));
  return response;
}

}  // namespace asterism::content::web
