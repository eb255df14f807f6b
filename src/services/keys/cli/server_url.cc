#include "services/keys/cli/server_url.h"

#include "engine/runtime/real/process.h"
#include "front/http/url.h"

namespace asterism {

namespace {

struct UrlKind {
  std::string_view scheme;
  uint16_t standard_port = 0;
  const char* password_variable = nullptr;
  std::string_view without_path;  // the error for a URL that has one
};

/// The text begins with the scheme.
Result<ServerUrl> parse_server_url(std::string_view text, const UrlKind& kind) {
  text.remove_prefix(kind.scheme.size());
  const UrlLogin login = take_url_login(text);
  // As for redis-cli, a login without a colon is a password.
  ServerUrl url{.user = login.password ? login.user : "", .password = login.password.value_or(login.user)};
  if (text.ends_with('/')) text.remove_suffix(1);
  if (text.contains('/')) return fail(ErrorCode::invalid_argument, "{}", kind.without_path);
  const std::optional<Address> address = Address::parse(text, kind.standard_port);
  if (!address || text.contains(','))
    return fail(ErrorCode::invalid_argument, "a URL looks like {0}host:{1} or {0}user:password@host:{1}", kind.scheme,
                kind.standard_port);
  url.address = *address;
  if (url.password.empty()) url.password = environment(kind.password_variable).value_or("");
  return url;
}

}  // namespace

Result<ServerUrl> ServerUrl::of_redis(std::string_view text) {
  constexpr UrlKind redis{.scheme = "redis://",
                          .standard_port = 6379,
                          .password_variable = "REDISCLI_AUTH",
                          .without_path = "leave the database out of the URL, and choose it with --db"};
  if (text.starts_with(redis.scheme)) return parse_server_url(text, redis);
  return fail(ErrorCode::invalid_argument,
              "only redis:// is known; with TLS, use a file: redis-cli --tls -h HOST --rdb dump.rdb");
}

Result<ServerUrl> ServerUrl::of_zookeeper(std::string_view text) {
  return parse_server_url(text, {.scheme = "zookeeper://",
                                 .standard_port = 2181,
                                 .password_variable = "ZOOKEEPER_PASSWORD",
                                 .without_path = "leave the path out of the URL: the whole tree is imported"});
}

}  // namespace asterism
