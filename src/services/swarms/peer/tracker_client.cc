#include "services/swarms/peer/tracker_client.h"

#include "engine/base/utf8.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/datagrams.h"
#include "engine/runtime/timeout.h"
#include "services/swarms/peer/web_client.h"
#include "services/swarms/wire/endpoint.h"
#include "services/swarms/wire/magnet.h"

namespace asterism::swarms {

constexpr Duration udp_announce_limit = 5s;
constexpr size_t announced_bytes_max = 64 << 10;
constexpr std::string_view udp_scheme = "udp://";

static Result<Url> parse_source_url(std::string_view url) {
  const bool is_udp = url.starts_with(udp_scheme);
  TRY(WebUrl parsed, parse_web_url(is_udp ? "http://" + std::string(url.substr(udp_scheme.size())) : std::string(url)));
  return std::move(parsed.url);
}

std::string problem_words(const Error& error) {
  return error.code == ErrorCode::timeout ? "it does not answer" : error.message;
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
    if (!parse_web_url(url) || url.size() > Magnet::url_bytes_max)
      return fail(ErrorCode::invalid_argument, "a web seed must be a URL of http or https with up to 400 bytes");
  return {};
}

/// Returns the response without its head. A host name in `to` becomes the address that has answered.
static Task<Result<Bytes>> exchange_datagrams(DatagramSocket& socket, Address& to, UdpRequest request) {
  CO_TRY_STATUS(socket.send(to, request.encode()));
  while (true) {
    CO_TRY(const Datagram got, co_await receive(socket));
    if (!compact(to).empty() && compact(got.from) != compact(to)) continue;
    if (got.bytes.starts_with(udp_response(request.action, request.transaction))) {
      to = got.from;
      co_return got.bytes.substr(8);
    }
    if (got.bytes.starts_with(udp_response(UdpAction::error, request.transaction)))
      co_return fail(ErrorCode::unauthorized, "{}", to_utf8(got.bytes.substr(8, 200)));
  }
}

static Task<Result<Announced>> announce_by_udp(const PeerContext& context, Url url, Announce announce) {
  const bool v6 = url.address.host.contains(':');
  const std::string& own = context.listens_at.host;
  const bool reaches = own.contains(':') == v6 && is_loopback(own) == is_this_machine(url.address.host);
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
  if (!context.ports.knows_names && compact(parsed.address).empty())
    co_return fail(ErrorCode::unsupported, "a host name needs a cluster with --torrent-hosts names");
  announce.port = std::max(context.port_for(parsed.address.host), Announce::no_port);
  if (url.starts_with(udp_scheme))
    co_return co_await with_timeout(udp_announce_limit, announce_by_udp(context, parsed, std::move(announce)));
  // All connections on loopback come from 127.0.0.1.
  if (is_loopback(parsed.address.host) && is_loopback(context.listens_at.host)) announce.ip = context.listens_at.host;
  WebClient web(context.ports);
  WebRequest request{.url = url, .query = announce_query(announce), .bytes_max = announced_bytes_max};
  request.headers.emplace_back("Accept-Encoding", "gzip");
  CO_TRY(const HttpResponse response, co_await web.get(std::move(request)));
  auto answer = parse_announced(response.body);
  // Some trackers give their reason with the status of an error.
  const bool has_reason = !answer && answer.error().code == ErrorCode::unauthorized;
  if (response.status == 200 || has_reason) co_return answer;
  co_return fail(ErrorCode::unavailable, "it answered with status {}", response.status);
}

}  // namespace asterism::swarms
