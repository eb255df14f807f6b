#include "front/http/url.h"

#include <boost/url/ipv6_address.hpp>
#include <boost/url/parse.hpp>

#include "engine/base/parse_as.h"
#include "front/http/http_message.h"

namespace asterism {

std::string escape_numeric_host(std::string text) {
  const auto url = boost::urls::parse_uri_reference(text);
  if (url && url->host_type() == boost::urls::host_type::ipv4 && !url->path().empty() && !url->is_path_absolute())
    text.insert(static_cast<size_t>(url->encoded_host().data() - text.data()), "%3");
  return text;
}

Result<Url> parse_url(std::string_view text) {
  const auto invalid = [](const char* why) { return fail(ErrorCode::invalid_argument, "the URL {}", why); };
  const std::string escaped = escape_numeric_host(std::string(text));
  const auto parsed = boost::urls::parse_uri(escaped);
  if (!parsed) return invalid("is malformed: write it like https://example.org/path");
  Url url{.tls = parsed->scheme_id() == boost::urls::scheme::https};
  if (!url.tls && parsed->scheme_id() != boost::urls::scheme::http)
    return invalid("must begin with http:// or https://");
  if (parsed->has_userinfo()) return invalid("must have no user and password");
  url.address.host = parsed->host_address();
  if (url.address.host.empty() || percent_encode(url.address.host, ":") != url.address.host)
    return invalid("names no host");
  const uint16_t usual = url.tls ? 443 : 80;
  const std::string_view port = parsed->port();
  url.address.port = port.empty() ? usual : parse_as<uint16_t>(port).value_or(0);
  if (url.address.port == 0) return invalid("has no port from 1 to 65535");
  url.host = url.address.port == usual ? parsed->host() : url.address.to_string();
  url.target = std::string_view(parsed->encoded_target());
  if (!url.target.starts_with('/')) url.target.insert(0, "/");
  return url;
}

UrlLogin take_url_login(std::string_view& text) {
  const size_t at = text.rfind('@');
  if (at == text.npos) return {};
  const std::string_view login = text.substr(0, at);
  text.remove_prefix(at + 1);
  const auto unescaped = [](std::string_view part) { return percent_decode(part, false).value_or(std::string(part)); };
  const size_t colon = login.find(':');
  if (colon == login.npos) return {.user = unescaped(login)};
  return {.user = unescaped(login.substr(0, colon)), .password = unescaped(login.substr(colon + 1))};
}

static std::optional<boost::urls::ipv6_address> as_ipv6(std::string_view text) {
  if (const auto v4 = boost::urls::parse_ipv4_address(text)) return boost::urls::ipv6_address(*v4);
  if (const auto v6 = boost::urls::parse_ipv6_address(text)) return *v6;
  return std::nullopt;
}

std::string ip_address_bytes(std::string_view text) {
  const std::optional<boost::urls::ipv6_address> address = as_ipv6(text);
  if (!address) return "";
  const auto bytes = address->to_bytes();
  return {text.contains(':') ? bytes.begin() : bytes.end() - 4, bytes.end()};
}

bool is_same_ip_address(std::string_view one, std::string_view other) {
  const auto parsed = as_ipv6(one);
  return parsed ? parsed == as_ipv6(other) : one == other;
}

}  // namespace asterism
