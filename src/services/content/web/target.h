// Which content a request names by its host and its path. Pure.
#pragma once

#include <set>

#include "front/http/http_message.h"

namespace asterism::content::web {

/// The names are in lower case, and have no port.
struct Hosts {
  std::set<std::string> domains{};  // each root has a subdomain of these
  std::set<std::string> dnslinks{};
  bool has_tls = false;
};

struct Target {
  /// Whether the root has the web origin to itself, and by which kind of host.
  enum class Origin : uint8_t { shared, subdomain, dnslink };

  Origin origin = Origin::shared;
  std::string host{};    // with its port: the domain above a subdomain, or the DNSLink name
  bool is_name = false;  // the root is under /ipns/
  std::string root{};
  std::vector<std::string> segments{};
  bool ends_with_slash = false;

  /// "/ipfs/CID" or "/ipns/NAME".
  std::string root_path() const;
  /// The path in a URL of the request's host: encoded, and without a slash at the end.
  std::string url_path() const;
};

/// Without a target, the response: a redirect to the canonical URL, or a refusal. The root of a target is a CID, a
/// peer id or a domain name. X-Forwarded-Host and X-Forwarded-Proto are obeyed, but only for the given hosts.
std::expected<Target, HttpResponse> find_target(const HttpRequest& request, const Hosts& hosts);

/// Without its port and a dot at its end, in lower case.
std::string host_name(std::string_view host);
/// A DNSLink name as one label, and back: "a-b.c" is "a--b-c".
std::string inline_dnslink(std::string_view name);
std::string expand_dnslink(std::string_view label);

}  // namespace asterism::content::web
