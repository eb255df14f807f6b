// Addresses of servers on the web, as people write them (RFC 3986).
#pragma once

#include <optional>
#include <string>

#include "engine/ports/network.h"

namespace asterism {

struct Url {
  bool tls = false;          // https
  Address address{};         // the host may be a name
  std::string host{};        // as the request names it: without the port where that is the usual one
  std::string target = "/";  // path and query, encoded

  bool operator==(const Url&) const = default;
};

/// For Boost.URL 1.81, which ends a host such as 10.0.0.1.example.org behind its IPv4 address: escapes its first digit.
std::string escape_numeric_host(std::string text);
/// Of http and https. Errors: invalid_argument, in words that do not repeat the text, which may hold a key.
Result<Url> parse_url(std::string_view text);

struct UrlLogin {
  std::string user{};
  std::optional<std::string> password{};  // absent if the login has no colon
};

/// Removes "USER[:PASSWORD]@" from what follows a URL's "//". The login ends at the last @, so a password may have @
/// and / without escapes. A user or password with a malformed escape stands for itself.
UrlLogin take_url_login(std::string_view& text);

/// 4 or 16 of a literal IP address; none if the text is no such address.
std::string ip_address_bytes(std::string_view text);

/// Whether two literal IP addresses are the same, however each is written: ::ffff:127.0.0.1 is 127.0.0.1.
bool is_same_ip_address(std::string_view one, std::string_view other);

}  // namespace asterism
