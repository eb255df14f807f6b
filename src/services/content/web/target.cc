#include "services/content/web/target.h"

#include "engine/base/ascii.h"
#include "services/content/identity/peer_id.h"
#include "services/content/unixfs/content_path.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

using Routed = std::expected<Target, HttpResponse>;

constexpr size_t label_bytes_max = 63, host_bytes_max = 255;

std::unexpected<HttpResponse> refuse_target(int status, std::string_view message) {
  return std::unexpected(plain_response(status, message));
}

/// ":8180", or "" if the host has no port.
std::string_view port_suffix(std::string_view host) {
  const size_t colon = host.rfind(':');
  if (colon == host.npos || !std::ranges::all_of(host.substr(colon + 1), is_digit)) return {};
  return host.substr(colon);
}

bool is_domain_name(std::string_view name) {
  return name.size() <= host_bytes_max && name.contains('.') &&
         folded(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") == name.npos;
}

/// Old clients write the key of a name as a CID of dag-pb.
Result<PeerId> parse_key(std::string_view text) {
  const Result<Cid> cid = Cid::parse(text);
  return cid ? PeerId::decode(cid->hash.bytes()) : PeerId::parse(text);
}

/// The spelling that survives the case folding of host names. Errors: invalid_argument.
Result<std::string> canonical_root(const Target& target) {
  if (target.is_name && is_domain_name(target.root)) return host_name(target.root);
  if (target.is_name) {
    TRY(const PeerId key, parse_key(target.root));
    return key.cid().text(Multibase::base36);
  }
  TRY(const Cid cid, Cid::parse(target.root));
  const std::string usual = cid.v1().text();
  return usual.size() <= label_bytes_max ? usual : cid.v1().text(Multibase::base36);
}

std::unexpected<HttpResponse> refuse_root(const Target& target, const Error& error) {
  return refuse_target(400, fmt::format("invalid path {:?}: {}", target.root_path(), error.message));
}

std::unexpected<HttpResponse> move_to_subdomain(const HttpRequest& request, const Hosts& hosts, const Target& target,
                                                std::string_view root) {
  const std::string label = inline_dnslink(root);
  if (label.size() > label_bytes_max)
    return refuse_target(400, fmt::format("{} incompatible with DNS label length limit of {}: {}",
                                          target.is_name ? "name" : "CID", label_bytes_max, label));
  const std::vector<std::string_view> forwarded = header_items(request, "x-forwarded-proto");
  const bool is_secure = forwarded.empty() ? hosts.has_tls : forwarded.front() == "https";
  const bool has_slash = target.ends_with_slash || target.segments.empty();
  return std::unexpected(redirect_to(
      301,
      fmt::format("{}://{}.{}.{}{}{}{}", is_secure ? "https" : "http", label, target.is_name ? "ipns" : "ipfs",
                  target.host, encode_segments(target.segments), has_slash ? "/" : "", encode_query(request.query))));
}

/// For browsers that have registered the gateway as the handler of ipfs:// and ipns://.
std::unexpected<HttpResponse> follow_uri(std::string_view uri) {
  if (!uri.starts_with("ipfs://") && !uri.starts_with("ipns://"))
    return refuse_target(400, "the parameter uri must begin with ipfs:// or ipns://");
  const size_t colon = uri.find(':');
  return std::unexpected(
      redirect_to(301, fmt::format("/{}{}", uri.substr(0, colon), encode_url(uri.substr(colon + 2)))));
}

/// Takes the root from the first segments. The target has a host if that is one of the domains.
Routed route_by_path(const HttpRequest& request, const Hosts& hosts, Target target) {
  if (const std::string* uri = request.parameter("uri"); uri != nullptr && target.segments.size() == 1)
    return follow_uri(*uri);
  if (target.segments.size() == 1) return refuse_target(400, "the path needs a root: /ipfs/CID or /ipns/NAME");
  target.is_name = target.segments[0] == "ipns";
  target.root = target.segments[1];
  target.segments.erase(target.segments.begin(), target.segments.begin() + 2);
  const Result<std::string> root = canonical_root(target);
  if (!root) return refuse_root(target, root.error());
  if (!target.host.empty()) return move_to_subdomain(request, hosts, target, *root);
  // The scope of such a script would be all of /ipfs/.
  if (request.header("Service-Worker") != nullptr && target.segments.empty() && !target.ends_with_slash)
    return refuse_target(400, "a service worker may be registered only below /ipfs/CID/ or /ipns/NAME/");
  if (!target.is_name || is_domain_name(target.root) || target.root == *root) return target;
  target.root = *root;
  return std::unexpected(
      redirect_to(302, target.url_path() + (target.ends_with_slash ? "/" : "") + encode_query(request.query)));
}

/// The target's root is the label as the host has it.
Routed route_by_subdomain(const HttpRequest& request, const Hosts& hosts, Target target) {
  if (target.is_name && !target.root.contains('.')) target.root = expand_dnslink(target.root);
  const Result<std::string> root = canonical_root(target);
  if (!root) return refuse_root(target, root.error());
  const bool fits = root->size() <= label_bytes_max || root->contains('.');
  if (target.root == *root && fits) return target;
  return move_to_subdomain(request, hosts, target, *root);
}

}  // namespace

std::string Target::root_path() const { return (is_name ? "/ipns/" : "/ipfs/") + root; }

std::string Target::url_path() const {
  return (origin == Origin::shared ? encode_url(root_path()) : "") + encode_segments(segments);
}

std::string host_name(std::string_view host) {
  host.remove_suffix(port_suffix(host).size());
  if (host.ends_with('.')) host.remove_suffix(1);
  return folded(host);
}

std::string inline_dnslink(std::string_view name) {
  std::string label;
  for (const char c : name) {
    if (c == '-') label += '-';
    label += c == '.' ? '-' : c;
  }
  return label;
}

std::string expand_dnslink(std::string_view label) {
  std::string name;
  for (size_t at = 0; at < label.size(); ++at) {
    const bool is_doubled = label.substr(at).starts_with("--");
    name += label[at] == '-' && !is_doubled ? '.' : label[at];
    if (is_doubled) ++at;
  }
  return name;
}

std::expected<Target, HttpResponse> find_target(const HttpRequest& request, const Hosts& hosts) {
  Result<std::vector<std::string>> segments = split_path(request.path);
  if (!segments) return refuse_target(400, segments.error().message);
  Target target{.segments = std::move(*segments), .ends_with_slash = request.path.ends_with('/')};

  std::vector<std::string_view> named = header_items(request, "x-forwarded-host");
  if (named.empty()) named = header_items(request, "host");
  const std::string_view host = named.empty() ? "" : named.front();
  const std::string name = host_name(host);
  const std::string port(port_suffix(host));
  for (const std::string& domain : hosts.domains) {
    target.is_name = name.ends_with(".ipns." + domain);
    if (!target.is_name && !name.ends_with(".ipfs." + domain)) continue;
    target.origin = Target::Origin::subdomain;
    target.host = domain + port;
    target.root = name.substr(0, name.size() - domain.size() - std::string_view(".ipfs.").size());
    return route_by_subdomain(request, hosts, std::move(target));
  }

  const bool has_namespace = !target.segments.empty() && (target.segments[0] == "ipfs" || target.segments[0] == "ipns");
  const bool is_domain = hosts.domains.contains(name);
  const bool is_dnslink = hosts.dnslinks.contains(name);
  if (is_domain || is_dnslink) target.host = name + port;
  // Other roots never share the origin of a DNSLink name: a domain redirects them.
  if (has_namespace && (is_domain || !is_dnslink)) return route_by_path(request, hosts, std::move(target));
  if (!is_dnslink) return refuse_target(404, "this is an IPFS gateway: ask for /ipfs/CID or /ipns/NAME");
  target.origin = Target::Origin::dnslink;
  target.is_name = true;
  target.root = name;
  return target;
}

}  // namespace asterism::content::web
