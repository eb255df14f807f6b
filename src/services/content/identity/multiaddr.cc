#include "services/content/identity/multiaddr.h"

#include <arpa/inet.h>

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "engine/ports/loopback.h"

namespace asterism::content {

namespace {

using HostKind = Multiaddr::Kind;

struct HostProtocol {
  HostKind kind;
  std::string_view name;
};
constexpr HostProtocol host_protocols[] = {{HostKind::ip4, "ip4"},
                                           {HostKind::ip6, "ip6"},
                                           {HostKind::dns, "dns"},
                                           {HostKind::dns4, "dns4"},
                                           {HostKind::dns6, "dns6"}};
constexpr uint64_t tcp_protocol = 6, p2p_protocol = 421;
constexpr size_t ip4_bytes = 4, ip6_bytes = 16, host_name_bytes_max = 253, multiaddr_characters_max = 512;
constexpr BytesView ip4_in_ip6("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);

int family_of(HostKind kind) { return kind == HostKind::ip4 ? AF_INET : AF_INET6; }
size_t packed_size_of(HostKind kind) { return kind == HostKind::ip4 ? ip4_bytes : ip6_bytes; }

std::optional<Bytes> pack_ip(HostKind kind, const std::string& host) {
  Bytes packed(packed_size_of(kind), '\0');
  if (host.contains('\0') || inet_pton(family_of(kind), host.c_str(), packed.data()) != 1) return std::nullopt;
  return packed;
}

std::string unpack_ip(HostKind kind, BytesView packed) {
  ASSERT(packed.size() == packed_size_of(kind));
  char text[INET6_ADDRSTRLEN];
  return inet_ntop(family_of(kind), packed.data(), text, sizeof text);
}

bool is_host_name(std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
  return !name.empty() && name.size() <= host_name_bytes_max && name.find_first_not_of(allowed) == name.npos;
}

/// Takes "/part" from the front. Empty at the end.
std::string_view take_address_part(std::string_view& text) {
  if (text.empty()) return {};
  const std::string_view part = text.substr(1, text.find('/', 1) - 1);
  text.remove_prefix(1 + part.size());
  return part;
}

}  // namespace

Multiaddr Multiaddr::of(const Address& address, std::optional<PeerId> peer) {
  Multiaddr made{.kind = Kind::dns, .host = address.host, .port = address.port, .peer = std::move(peer)};
  if (pack_ip(Kind::ip4, address.host)) {
    made.kind = Kind::ip4;
  } else if (const std::optional<Bytes> packed = pack_ip(Kind::ip6, address.host)) {
    made.kind = packed->starts_with(ip4_in_ip6) ? Kind::ip4 : Kind::ip6;
    made.host = unpack_ip(made.kind, BytesView(*packed).substr(ip6_bytes - packed_size_of(made.kind)));
  }
  return made;
}

Result<Multiaddr> Multiaddr::parse(std::string_view text) {
  const auto refuse = [whole = text](ErrorCode code, std::string_view why) {
    return fail(code, "invalid address \"{}\": {}, as in /ip4/10.0.0.7/tcp/4001/p2p/12D3Koo...",
                to_utf8(whole.substr(0, multiaddr_characters_max)), why);
  };
  if (!text.starts_with('/') || text.size() > multiaddr_characters_max)
    return refuse(ErrorCode::invalid_argument, "it must be a multiaddr");
  const auto* protocol = std::ranges::find(host_protocols, take_address_part(text), &HostProtocol::name);
  if (protocol == std::end(host_protocols))
    return refuse(ErrorCode::unsupported, "it must begin with ip4, ip6, dns, dns4 or dns6");
  Multiaddr made{.kind = protocol->kind, .host = std::string(take_address_part(text))};
  if (made.is_name()) {
    if (!is_host_name(made.host)) return refuse(ErrorCode::invalid_argument, "it must have a host name");
  } else {
    const std::optional<Bytes> packed = pack_ip(made.kind, made.host);
    if (!packed) return refuse(ErrorCode::invalid_argument, "it must have an IP address");
    made.host = unpack_ip(made.kind, *packed);
  }
  if (take_address_part(text) != "tcp") return refuse(ErrorCode::unsupported, "its transport must be TCP");
  const auto port = parse_as<uint16_t>(take_address_part(text));
  if (!port) return refuse(ErrorCode::invalid_argument, "it must have a port");
  made.port = *port;
  if (text.starts_with("/p2p/") || text.starts_with("/ipfs/")) {
    take_address_part(text);
    TRY(made.peer, PeerId::parse(take_address_part(text)));
  }
  if (!text.empty() && text != "/") return refuse(ErrorCode::unsupported, "only a peer id may follow the port");
  return made;
}

Result<Multiaddr> Multiaddr::decode(BytesView bytes) {
  const auto malformed = [] { return fail(ErrorCode::invalid_argument, "the multiaddr is malformed"); };
  const auto other_transport = [] { return fail(ErrorCode::unsupported, "the multiaddr's transport is not TCP"); };
  ByteReader in(bytes);
  const auto code_of = [](const HostProtocol& each) { return static_cast<uint64_t>(each.kind); };
  const auto* protocol = std::ranges::find(host_protocols, in.varint(), code_of);
  if (in.failed()) return malformed();
  if (protocol == std::end(host_protocols)) return other_transport();
  Multiaddr made{.kind = protocol->kind};
  const BytesView host = made.is_name() ? in.sized() : in.raw(packed_size_of(made.kind));
  if (in.failed() || (made.is_name() && !is_host_name(host))) return malformed();
  made.host = made.is_name() ? std::string(host) : unpack_ip(made.kind, host);
  if (in.varint() != tcp_protocol) return other_transport();
  made.port = in.u16_be();
  if (in.failed()) return malformed();
  if (in.at_end()) return made;
  if (in.varint() != p2p_protocol) return other_transport();
  TRY(made.peer, PeerId::decode(in.sized()));
  if (!in.at_end()) return other_transport();
  return made;
}

std::string Multiaddr::text() const {
  const std::string_view protocol = std::ranges::find(host_protocols, kind, &HostProtocol::kind)->name;
  return fmt::format("/{}/{}/tcp/{}{}", protocol, host, port, peer ? "/p2p/" + peer->text() : "");
}

Bytes Multiaddr::bytes() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(static_cast<uint64_t>(kind));
  if (is_name()) {
    out.sized(host);
  } else {
    const std::optional<Bytes> packed = pack_ip(kind, host);
    ASSERT(packed.has_value());
    out.raw(*packed);
  }
  out.varint(tcp_protocol);
  out.u16_be(port);
  if (peer) {
    out.varint(p2p_protocol);
    out.sized(peer->bytes());
  }
  return bytes;
}

bool Multiaddr::is_loopback() const { return !is_name() && asterism::is_loopback(host); }

bool Multiaddr::is_private() const {
  const std::optional<Bytes> packed = is_name() ? std::nullopt : pack_ip(kind, host);
  if (!packed) return false;
  const auto prefix = load_big_endian<uint16_t>(packed->data());
  if (kind == Kind::ip6) return (prefix & 0xfe00) == 0xfc00;
  return (prefix & 0xff00) == 0x0a00 || (prefix & 0xfff0) == 0xac10 || prefix == 0xc0a8;
}

}  // namespace asterism::content
