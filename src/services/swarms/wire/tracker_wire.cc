#include "services/swarms/wire/tracker_wire.h"

#include <algorithm>

#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "services/swarms/wire/bencode.h"
#include "services/swarms/wire/digest.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

constexpr std::string_view event_names[] = {"", "completed", "started", "stopped"};
constexpr uint8_t url_data_option = 2;

Result<Announce> parse_announce(const HttpRequest& request) {
  const auto text = [&](std::string_view name) {
    const std::string* value = request.parameter(name);
    return value != nullptr ? *value : std::string();
  };
  const auto number = [&](std::string_view name, uint64_t absent) {
    return parse_as<uint64_t>(text(name)).value_or(absent);
  };
  const auto malformed = [](const char* name) {
    return fail(ErrorCode::invalid_argument, "the parameter {} is missing or malformed", name);
  };
  const uint64_t port = number("port", UINT64_MAX);
  const uint64_t wanted = std::min<uint64_t>(number("numwant", Announce::wanted_usually), Announce::wanted_max);
  Announce announce{.swarm = text("info_hash"),
                    .peer_id = text("peer_id"),
                    .port = static_cast<uint16_t>(port),
                    .uploaded = number("uploaded", 0),
                    .downloaded = number("downloaded", 0),
                    .left = number("left", 1),
                    .wanted = static_cast<uint32_t>(wanted),
                    .compact = number("compact", 1) != 0,
                    .ip = text("ip")};
  if (announce.swarm.size() != sha1_bytes) return malformed("info_hash");
  if (announce.peer_id.size() != sha1_bytes) return malformed("peer_id");
  if (port > UINT16_MAX) return malformed("port");
  if (const auto* known = std::ranges::find(event_names, text("event")); known != std::end(event_names))
    announce.event = static_cast<Announce::Event>(known - event_names);
  return announce;
}

std::string announce_query(const Announce& announce) {
  std::string query =
      fmt::format("info_hash={}&peer_id={}&port={}&uploaded={}&downloaded={}&left={}&numwant={}&compact=1",
                  percent_encode(announce.swarm), percent_encode(announce.peer_id), announce.port, announce.uploaded,
                  announce.downloaded, announce.left, announce.wanted);
  if (announce.event != Announce::Event::none)
    query += fmt::format("&event={}", event_names[static_cast<size_t>(announce.event)]);
  return announce.ip.empty() ? query : query + "&ip=" + percent_encode(announce.ip);
}

Bytes encode_announced(const Announced& answer, bool compact) {
  Bencoder out;
  out.dictionary().number("complete", answer.counts.seeds).number("downloaded", answer.counts.completed);
  out.number("incomplete", answer.counts.leechers).number("interval", answer.interval_s);
  out.number("min interval", std::max(1U, answer.interval_s / 4));
  if (compact) {
    out.text("peers", answer.peers);
    if (!answer.peers6.empty()) out.text("peers6", answer.peers6);
    return out.end().take();
  }
  std::vector<Address> peers;
  expand_all(answer.peers, endpoint_v4_bytes, peers);
  expand_all(answer.peers6, endpoint_v6_bytes, peers);
  out.text("peers").list();
  for (const Address& peer : peers) out.dictionary().text("ip", peer.host).number("port", peer.port).end();
  return out.end().end().take();
}

Bytes encode_tracker_failure(std::string_view reason) {
  return Bencoder().dictionary().text("failure reason", reason).end().take();
}

Result<Announced> parse_announced(BytesView body) {
  TRY(const Bencoded answer, bdecode(body));
  if (const Bencoded& reason = answer["failure reason"])
    return fail(ErrorCode::unauthorized, "{}", to_utf8(reason.text.substr(0, 200)));
  const auto count = [&](BytesView name) { return static_cast<uint32_t>(answer[name].up_to(UINT32_MAX).value_or(0)); };
  Announced announced{count("interval"),
                      {count("complete"), count("incomplete"), count("downloaded")},
                      Bytes(answer["peers"].text),
                      Bytes(answer["peers6"].text),
                      count("min interval")};
  for (const Bencoded& peer : answer["peers"].items) {
    const auto port = static_cast<uint16_t>(peer["port"].up_to(UINT16_MAX).value_or(0));
    const Bytes endpoint = compact({std::string(peer["ip"].text), port});
    (endpoint.size() == endpoint_v4_bytes ? announced.peers : announced.peers6) += endpoint;
  }
  return announced;
}

Bytes UdpRequest::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u64_be(connection);
  out.raw(udp_response(action, transaction));
  if (action != UdpAction::announce) return bytes;
  out.raw(announce.swarm + announce.peer_id);
  for (const uint64_t amount : {announce.downloaded, announce.left, announce.uploaded}) out.u64_be(amount);
  out.u32_be(static_cast<uint32_t>(announce.event));
  out.u64_be(0);  // address and key
  out.u32_be(announce.wanted);
  out.u16_be(announce.port);
  for (size_t at = 0; at < path.size(); at += 255) {
    const BytesView part = BytesView(path).substr(at, 255);
    out.u8(url_data_option);
    out.u8(static_cast<uint8_t>(part.size()));
    out.raw(part);
  }
  return bytes;
}

static void read_udp_announce(ByteReader& in, UdpRequest& request) {
  Announce& announce = request.announce;
  announce.swarm = in.raw(sha1_bytes);
  announce.peer_id = in.raw(sha1_bytes);
  announce.downloaded = in.u64_be();
  announce.left = in.u64_be();
  announce.uploaded = in.u64_be();
  if (const uint32_t event = in.u32_be(); event < std::size(event_names))
    announce.event = static_cast<Announce::Event>(event);
  in.raw(8);  // address and key
  if (const uint32_t wanted = in.u32_be(); wanted <= INT32_MAX)
    announce.wanted = std::min(wanted, Announce::wanted_max);
  announce.port = in.u16_be();
  // Clients pad the datagram, so options that are cut off are no error.
  for (ByteReader options(in.rest()); !options.at_end();) {
    const uint8_t option = options.u8();
    if (option == 0) break;
    const BytesView data = option >= url_data_option ? options.raw(options.u8()) : BytesView();
    if (option == url_data_option) request.path += data;
  }
}

Result<UdpRequest> UdpRequest::decode(BytesView datagram) {
  ByteReader in(datagram);
  UdpRequest request;
  request.connection = in.u64_be();
  const uint32_t action = in.u32_be();
  request.action = static_cast<UdpAction>(std::min<uint32_t>(action, 3));
  request.transaction = in.u32_be();
  if (request.action == UdpAction::announce) read_udp_announce(in, request);
  while (request.action == UdpAction::scrape && in.remaining() >= sha1_bytes && request.scraped.size() < scraped_max)
    request.scraped.emplace_back(in.raw(sha1_bytes));
  if (in.failed() || request.action == UdpAction::error) return fail(ErrorCode::corrupt, "the request is malformed");
  return request;
}

Bytes udp_response(UdpAction action, uint32_t transaction) {
  Bytes bytes;
  ByteWriter(bytes).u32_be(static_cast<uint32_t>(action));
  ByteWriter(bytes).u32_be(transaction);
  return bytes;
}

Bytes encode_udp_announced(uint32_t transaction, const Announced& answer, bool v6) {
  Bytes bytes = udp_response(UdpAction::announce, transaction);
  ByteWriter out(bytes);
  for (const uint32_t number : {answer.interval_s, answer.counts.leechers, answer.counts.seeds}) out.u32_be(number);
  out.raw(v6 ? answer.peers6 : answer.peers);
  return bytes;
}

Result<Announced> parse_udp_announced(BytesView body, bool v6) {
  ByteReader in(body);
  Announced answer;
  answer.interval_s = in.u32_be();
  answer.counts.leechers = in.u32_be();
  answer.counts.seeds = in.u32_be();
  if (in.failed()) return fail(ErrorCode::corrupt, "the tracker's answer is cut off");
  (v6 ? answer.peers6 : answer.peers) = in.rest();
  return answer;
}

}  // namespace asterism::swarms
