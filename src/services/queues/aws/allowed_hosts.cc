#include "services/queues/aws/allowed_hosts.h"

#include <algorithm>
#include <ranges>
#include <vector>

#include "engine/base/ascii.h"

namespace asterism::queues::aws {

namespace {

struct AllowedHost {
  Address address;
  bool is_domain = false;  // it allows the names below the host
};

/// A URL may have any byte in its host as an escape, and a resolver stops reading at a NUL.
bool is_plain_host(std::string_view host) {
  return folded(host).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.:") == std::string::npos;
}

Result<std::vector<AllowedHost>> allowed_hosts_in(std::string_view list, bool tls) {
  std::vector<AllowedHost> hosts;
  for (const auto part : std::views::split(list, ',')) {
    std::string entry(part.begin(), part.end());
    entry.erase(0, entry.find_first_not_of(' '));
    const bool is_domain = entry.starts_with("*.");
    const Result<Url> url = parse_url((tls ? "https://" : "http://") + entry.substr(is_domain ? 2 : 0));
    if (!url || entry.find_first_of("/?#") != std::string::npos || !is_plain_host(url->address.host))
      return fail(ErrorCode::invalid_argument, "takes HOST, HOST:PORT or *.DOMAIN, with commas, not '{}'", entry);
    hosts.push_back({.address = url->address, .is_domain = is_domain});
  }
  return hosts;
}

}  // namespace

Status check_allowed_hosts(std::string_view list) {
  TRY_STATUS(allowed_hosts_in(list, false));
  return {};
}

bool is_allowed_host(std::string_view list, const Url& url) {
  const auto allowed = allowed_hosts_in(list, url.tls);
  const std::string host = folded(url.address.host);
  if (!allowed || !is_plain_host(host)) return false;
  return std::ranges::any_of(*allowed, [&](const AllowedHost& each) {
    if (each.address.port != url.address.port) return false;
    const std::string name = folded(each.address.host);
    return each.is_domain ? host.ends_with("." + name) : is_same_ip_address(host, name);
  });
}

}  // namespace asterism::queues::aws
