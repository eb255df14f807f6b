// Both sides of the tracker protocols: HTTP (BEP 3, 7, 23, 48) and UDP (BEP 15, 41). Pure.
#pragma once

#include <span>

#include "front/http/http_message.h"

namespace asterism::swarms {

struct Announce {
  /// The numbers are those of UDP.
  enum class Event : uint8_t { none = 0, completed = 1, started = 2, stopped = 3 };
  static constexpr uint32_t wanted_usually = 50, wanted_max = 200;
  /// The port of a peer that takes no connections, as libtorrent sends it: some trackers refuse 0.
  static constexpr uint16_t no_port = 1;

  Bytes swarm{}, peer_id{};
  uint16_t port = 0;
  uint64_t uploaded = 0, downloaded = 0, left = 0;
  Event event = Event::none;
  uint32_t wanted = wanted_usually;
  bool compact = true;
  std::string ip{};  // as the peer claims
};

struct SwarmCounts {
  uint32_t seeds = 0, leechers = 0, completed = 0;
};

struct Announced {
  uint32_t interval_s = 0;
  SwarmCounts counts{};
  Bytes peers{}, peers6{};      // compact
  uint32_t min_interval_s = 0;  // read from answers over HTTP
};

inline constexpr size_t scraped_max = 74;

/// Only the hash, the peer id and the port must be valid; other parameters may be anything. Errors: invalid_argument.
Result<Announce> parse_announce(const HttpRequest& request);
std::string announce_query(const Announce& announce);
Bytes encode_announced(const Announced& answer, bool compact);
Bytes encode_tracker_failure(std::string_view reason);
/// Errors: corrupt; unauthorized with the tracker's reason.
Result<Announced> parse_announced(BytesView body);

enum class UdpAction : uint8_t { connect = 0, announce = 1, scrape = 2, error = 3 };

struct UdpRequest {
  static constexpr uint64_t protocol_id = 0x417'2710'1980;

  uint64_t connection = protocol_id;
  UdpAction action = UdpAction::connect;
  uint32_t transaction = 0;
  Announce announce{};
  std::string path{};  // of an announce
  std::vector<Bytes> scraped{};

  /// Of a connect or an announce.
  Bytes encode() const;
  /// Errors: corrupt.
  static Result<UdpRequest> decode(BytesView datagram);
};

/// The head of every response.
Bytes udp_response(UdpAction action, uint32_t transaction);
Bytes encode_udp_announced(uint32_t transaction, const Announced& answer, bool v6);
/// `body` follows the head. Errors: corrupt.
Result<Announced> parse_udp_announced(BytesView body, bool v6);

}  // namespace asterism::swarms
