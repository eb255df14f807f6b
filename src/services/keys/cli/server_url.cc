#include "services/keys/cli/server_url.h"

#include "engine/runtime/real/process.h"
#include "services/keys/resp/number.h"

namespace asterism {

namespace {

struct UrlKind {
  std::string_view scheme;
  int64_t standard_port = 0;
  const char* password_variable = nullptr;
  std::string_view without_path;  // the error for a URL that has one
};

/// A percent sign that begins no escape stands for itself.
std::string without_percent_escapes(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    Bytes byte;
    const bool is_escape = text.size() >= 3 && text[0] == '%' && from_hex(text.substr(1, 2), byte);
    plain += is_escape ? byte[0] : text[0];
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return plain;
}

/// The text begins with the scheme.
Result<ServerUrl> parse_url(std::string_view text, const UrlKind& kind) {
  text.remove_prefix(kind.scheme.size());
  ServerUrl url;
  if (const size_t at = text.rfind('@'); at != text.npos) {
    const std::string_view login = text.substr(0, at);
    const size_t colon = login.find(':');
    // As for redis-cli, a login without a colon is a password.
    url.password = without_percent_escapes(colon == login.npos ? login : login.substr(colon + 1));
    if (colon != login.npos) url.user = without_percent_escapes(login.substr(0, colon));
    text.remove_prefix(at + 1);
  }
  if (text.ends_with('/')) text.remove_suffix(1);
  if (text.contains('/')) return fail(ErrorCode::invalid_argument, "{}", kind.without_path);
  int64_t port = kind.standard_port;
  if (const size_t colon = text.rfind(':'); colon != text.npos && !text.ends_with(']')) {
    port = keys::resp::parse_integer(text.substr(colon + 1)).value_or(0);
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text.empty() || text.contains(',') || port < 1 || port > UINT16_MAX)
    return fail(ErrorCode::invalid_argument, "a URL looks like {0}host:{1} or {0}user:password@host:{1}", kind.scheme,
                kind.standard_port);
  url.address = {.host = std::string(text), .port = static_cast<uint16_t>(port)};
  if (url.password.empty()) url.password = environment(kind.password_variable).value_or("");
  return url;
}

}  // namespace

Result<ServerUrl> ServerUrl::of_redis(std::string_view text) {
  constexpr UrlKind redis{.scheme = "redis://",
                          .standard_port = 6379,
                          .password_variable = "REDISCLI_AUTH",
                          .without_path = "leave the database out of the URL, and choose it with --db"};
  if (text.starts_with(redis.scheme)) return parse_url(text, redis);
  return fail(ErrorCode::invalid_argument,
              "only redis:// is known; with TLS, use a file: redis-cli --tls -h HOST --rdb dump.rdb");
}

Result<ServerUrl> ServerUrl::of_zookeeper(std::string_view text) {
  return parse_url(text, {.scheme = "zookeeper://",
                          .standard_port = 2181,
                          .password_variable = "ZOOKEEPER_PASSWORD",
                          .without_path = "leave the path out of the URL: the whole tree is imported"});
}

}  // namespace asterism
