// Every decoder of swarms takes any bytes; a torrent that is accepted can be used and written again.
#include <ranges>

#include "engine/base/assert.h"
#include "services/swarms/wire/file_names.h"
#include "services/swarms/wire/krpc.h"
#include "services/swarms/wire/metainfo.h"
#include "services/swarms/wire/peer_wire.h"
#include "services/swarms/wire/tracker_wire.h"
#include "services/swarms/wire/utp.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::swarms;
  const BytesView in(reinterpret_cast<const char*>(data), size);
  if (const auto torrent = parse_metainfo(in)) {
    for (uint32_t piece = 0; piece < std::min(torrent->pieces(), 64U); ++piece) (void)torrent->matches(piece, in);
    for (const TorrentFile& file : torrent->files)
      for (const auto name : std::views::split(file.path, '/')) ASSERT(is_safe_name({name.begin(), name.end()}));
    const auto again = parse_metainfo(torrent->encode());
    ASSERT(again && again->link.id() == torrent->link.id());
  }
  if (const auto link = parse_magnet(in)) (void)link->to_string();
  if (const auto message = Krpc::decode(in, size % 2 == 0)) (void)message->encode(false);
  if (const auto request = UdpRequest::decode(in)) (void)request->encode();
  (void)parse_announced(in);
  (void)parse_udp_announced(in, false);
  (void)Handshake::decode(in);
  static const auto layers = merkle_layers(Bytes(5 * sha256_bytes, 'x'), block_bytes);
  (void)answer_hash_request(in, layers, block_bytes);
  for (BytesView rest = in; take_message(rest).value_or(std::nullopt);) {
  }
  UtpConnection connection(UtpPacket{.type = UtpPacket::Type::syn}, 0, {});
  Instant now;
  for (ByteReader packets(in); !packets.at_end(); now = now + 100ms) {
    if (const auto packet = UtpPacket::decode(packets.sized())) connection.take(*packet, now);
    connection.write(connection.read(1000, now) + "more", now);
    connection.tick(now);
    (void)connection.output();
  }
  return 0;
}
