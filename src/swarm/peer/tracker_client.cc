#include "swarm/peer/tracker_client.h"

#include "base/utf8.h"
#include "gateway/http_client.h"
#include "gateway/url.h"
#include "ports/loopback.h"
#include "runtime/datagrams.h"
#include "runtime/timeout.h"
#include "swarm/wire/endpoint.h"
#include "swarm/wire/magnet.h"

namespace asterism::swarm {

constexpr Duration udp_announce_limit = 5s, web_request_limit = 15s;
constexpr size_t announced_bytes_max = 64 << 10, web_bytes_per_second_min = 64 << 10;
constexpr std::string_view udp_scheme = "udp://";

static Result<Url> parse_source_url(std::string_view url) {
  return parse_url(url.starts_with(udp_scheme) ? "http://" + std::string(url.substr(udp_scheme.size()))
                                               : std::string(url));
}

Result<Address> address_of_url(std::string_view url) {
  TRY(const Url parsed, parse_source_url(url));
  return parsed.address;
}

Status check_sources(const std::vector<std::string>& trackers, const std::vector<std::string>& web_seeds) {
  if (std::max(trackers.size(), web_seeds.size()) > Magnet::sources_max)
    return fail(ErrorCode::invalid_argument, "a torrent has at most 32 trackers and 32 web seeds");
  for (const std::string& url : trackers)
    if (!parse_source_url(url) || url.size() > Magnet::url_bytes_max)
      return fail(ErrorCode::invalid_argument, "a tracker must be a URL of http, https or udp with up to 400 bytes");
  for (const std::string& url : web_seeds)
    if (!parse_url(url) || url.size() > Magnet::url_bytes_max)
      return fail(ErrorCode::invalid_argument, "a web seed must be a URL of http or https with up to 400 bytes");
  return {};
}

Task<Result<HttpResponse>> fetch_url(const PeerPorts& ports, std::string url, std::string query, HttpHeaders headers,
                                     size_t bytes_max) {
  CO_TRY(Url parsed, parse_url(url));
  Network* network = parsed.tls ? ports.tls : &ports.network;
  if (network == nullptr) co_return fail(ErrorCode::unsupported, "https needs a cluster with --torrent-hosts names");
  if (!query.empty()) parsed.target += (parsed.target.contains('?') ? "&" : "?") + query;
  headers.emplace_back("User-Agent", "Asterism");
  co_return co_await http_call(*network,
                               {.to = parsed.address,
                                .host = parsed.host,
                                .target = parsed.target,
                                .headers = std::move(headers),
                                .limit = web_request_limit + std::chrono::seconds(bytes_max / web_bytes_per_second_min),
                                .response_bytes_max = bytes_max});
}

/// Returns the response without its head.
static Task<Result<Bytes>> exchange_datagrams(DatagramSocket& socket, Address to, UdpRequest request) {
  CO_TRY_STATUS(socket.send(to, request.encode()));
  while (true) {
    CO_TRY(const Datagram got, co_await receive(socket));
    if (compact(got.from) != compact(to)) continue;
    if (got.bytes.starts_with(udp_response(request.action, request.transaction))) co_return got.bytes.substr(8);
    if (got.bytes.starts_with(udp_response(UdpAction::error, request.transaction)))
      co_return fail(ErrorCode::unauthorized, "{}", to_utf8(got.bytes.substr(8, 200)));
  }
}

static Task<Result<Announced>> announce_by_udp(const PeerContext& context, Url url, Announce announce) {
  if (compact(url.address).empty())
    co_return fail(ErrorCode::unsupported, "a UDP tracker must be named by its IP address");
  const bool v6 = url.address.host.contains(':');
  const std::string& own = context.listens_at.host;
  const bool reaches = own.contains(':') == v6 && is_loopback(own) == is_loopback(url.address.host);
  CO_TRY(const auto socket, context.ports.datagrams.bind({reaches ? own : v6 ? "::" : "0.0.0.0", 0}));
  UdpRequest request{.transaction = static_cast<uint32_t>(context.ports.random.next())};
  CO_TRY(const Bytes connected, co_await exchange_datagrams(*socket, url.address, request));
  request = {ByteReader(connected).u64_be(), UdpAction::announce, request.transaction + 1, std::move(announce),
             url.target};
  CO_TRY(const Bytes answer, co_await exchange_datagrams(*socket, url.address, request));
  co_return parse_udp_announced(answer, v6);
}

Task<Result<Announced>> announce_to(const PeerContext& context, std::string url, Announce announce) {
  CO_TRY(const Url parsed, parse_source_url(url));
  if (url.starts_with(udp_scheme))
    co_return co_await with_timeout(udp_announce_limit, announce_by_udp(context, parsed, std::move(announce)));
  // All connections on loopback come from 127.0.0.1.
  if (is_loopback(parsed.address.host) && is_loopback(context.listens_at.host)) announce.ip = context.listens_at.host;
  CO_TRY(const HttpResponse response,
         co_await fetch_url(context.ports, url, announce_query(announce), {}, announced_bytes_max));
  if (response.status != 200) co_return fail(ErrorCode::unavailable, "it answered with status {}", response.status);
  co_return parse_announced(response.body);
}

}  // namespace asterism::swarm
