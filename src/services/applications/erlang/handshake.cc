#include "services/applications/erlang/handshake.h"

#include <openssl/crypto.h>

#include <algorithm>

#include "engine/base/digest.h"

namespace asterism::applications {

namespace {

// The names are those of kernel/include/dist.hrl.
constexpr uint64_t extended_references = 0x4, dist_monitor = 0x8, fun_tags = 0x10, dist_monitor_name = 0x20,
                   new_fun_tags = 0x80, extended_pids_ports = 0x100, export_ptr_tag = 0x200, bit_binaries = 0x400,
                   new_floats = 0x800, small_atom_tags = 0x4000, utf8_atoms = 0x10000, map_tag = 0x20000,
                   big_creation = 0x40000, handshake_23 = 0x1000000, unlink_id = 0x2000000,
                   mandatory_25_digest = 0x4000000, spawn_flag = 1ULL << 32, v4_nc = 4ULL << 32,
                   alias_flag = 8ULL << 32;
constexpr uint64_t required_flags = handshake_23 | unlink_id | v4_nc;
constexpr uint64_t own_flags = required_flags | extended_references | dist_monitor | fun_tags | dist_monitor_name |
                               new_fun_tags | extended_pids_ports | export_ptr_tag | bit_binaries | new_floats |
                               small_atom_tags | utf8_atoms | map_tag | big_creation | mandatory_25_digest |
                               spawn_flag | alias_flag;
constexpr size_t digest_bytes = 16, node_name_bytes_max = 255;
constexpr uint8_t alive_response = 118, port_response = 119;

Bytes cookie_digest(const std::string& cookie, uint32_t challenge) { return md5(cookie + std::to_string(challenge)); }

bool is_printable_name(std::string_view name) {
  return !name.empty() && name.size() <= node_name_bytes_max &&
         std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
}

void write_port_entry(const PortEntry& entry, ByteWriter& out) {
  out.u16_be(entry.port);
  out.u8(entry.type);
  out.u8(0);  // TCP
  out.u16_be(entry.highest_version);
  out.u16_be(entry.lowest_version);
  out.u16_be(entry.name.size());
  out.raw(entry.name);
  out.u16_be(0);  // no extra bytes
}

}  // namespace

Bytes framed_packet(BytesView packet) {
  Bytes bytes;
  ByteWriter(bytes).u16_be(packet.size());
  return bytes.append(packet);
}

bool is_node_name(std::string_view name) {
  return is_printable_name(name) && std::ranges::count(name, '@') == 1 && name.front() != '@' && name.back() != '@';
}

Handshake::Handshake(Own own, std::string peer) : own_(std::move(own)), step_(Step::status), peer_(std::move(peer)) {
  introduce(false);
}

void Handshake::introduce(bool with_challenge) {
  Bytes packet = "N";
  ByteWriter out(packet);
  out.u64_be(own_flags);
  if (with_challenge) out.u32_be(own_.challenge);
  out.u32_be(own_.creation);
  out.u16_be(own_.name.size());
  out.raw(own_.name);
  output_ += framed_packet(packet);
}

void Handshake::prefer_own_connection() { output_ = framed_packet("snok"); }

Status Handshake::check_digest(BytesView digest) const {
  const Bytes expected = cookie_digest(own_.cookie, own_.challenge);
  if (digest.size() == digest_bytes && CRYPTO_memcmp(digest.data(), expected.data(), digest_bytes) == 0) return {};
  return fail(ErrorCode::unauthorized, "{} has another cookie", peer_);
}

Status Handshake::take_name(ByteReader& in) {
  const uint64_t flags = in.u64_be();
  in.u32_be();
  const BytesView name = in.raw(in.u16_be());
  if ((flags & required_flags) != required_flags || !is_node_name(name)) {
    output_ = framed_packet("snot_allowed");
    return fail(ErrorCode::unsupported, "the peer is older than OTP 25, or has no name of the form name@host");
  }
  peer_ = name;
  output_ = framed_packet("sok");
  introduce(true);
  return {};
}

Status Handshake::take_challenge(ByteReader& in) {
  const uint64_t flags = in.u64_be();
  const uint32_t challenge = in.u32_be();
  in.u32_be();
  if (in.raw(in.u16_be()) != peer_) return fail(ErrorCode::unavailable, "another node answered in place of {}", peer_);
  if ((flags & required_flags) != required_flags) return fail(ErrorCode::unsupported, "{} is older than OTP 25", peer_);
  Bytes packet = "r";
  ByteWriter(packet).u32_be(own_.challenge);
  output_ += framed_packet(packet + cookie_digest(own_.cookie, challenge));
  return {};
}

Status Handshake::take(BytesView packet) {
  ByteReader in(packet);
  const uint8_t tag = in.u8();
  if (step_ == Step::name && tag == 'N') {
    TRY_STATUS(take_name(in));
    step_ = Step::reply;
  } else if (step_ == Step::reply && tag == 'r') {
    const uint32_t challenge = in.u32_be();
    TRY_STATUS(check_digest(in.rest()));
    output_ += framed_packet("a" + cookie_digest(own_.cookie, challenge));
    step_ = Step::done;
  } else if (step_ == Step::status && tag == 's') {
    if (in.rest() == "nok") return fail(ErrorCode::already_exists, "{} is connecting to this node", peer_);
    if (in.rest() == "alive")
      output_ += framed_packet("strue");
    else if (in.rest() != "ok" && in.rest() != "ok_simultaneous")
      return fail(ErrorCode::unavailable, "{} refused the connection", peer_);
    step_ = Step::challenge;
  } else if (step_ == Step::challenge && tag == 'N') {
    TRY_STATUS(take_challenge(in));
    step_ = Step::acknowledgement;
  } else if (step_ == Step::acknowledgement && tag == 'a') {
    TRY_STATUS(check_digest(in.rest()));
    step_ = Step::done;
  } else {
    return fail(ErrorCode::corrupt, "the peer does not speak version 6 of Erlang's handshake");
  }
  return {};
}

Bytes encode_port_request(const PortRequest& request) {
  Bytes packet;
  ByteWriter out(packet);
  out.u8(static_cast<uint8_t>(request.kind));
  if (request.kind == PortRequest::Kind::alive) write_port_entry(request.entry, out);
  if (request.kind == PortRequest::Kind::port) out.raw(request.entry.name);
  return framed_packet(packet);
}

Result<PortRequest> decode_port_request(BytesView packet) {
  using enum PortRequest::Kind;
  ByteReader in(packet);
  PortRequest request{static_cast<PortRequest::Kind>(in.u8())};
  PortEntry& entry = request.entry;
  if (request.kind == names) return request;
  if (request.kind == port) {
    entry.name = in.rest();
  } else if (request.kind == alive) {
    entry.port = in.u16_be();
    entry.type = in.u8();
    in.u8();
    entry.highest_version = in.u16_be();
    entry.lowest_version = in.u16_be();
    entry.name = in.raw(in.u16_be());
  } else {
    return fail(ErrorCode::unsupported, "an unknown request to epmd");
  }
  if (!is_printable_name(entry.name)) return fail(ErrorCode::corrupt, "a malformed name in a request to epmd");
  return request;
}

Bytes encode_alive_response(std::optional<uint32_t> creation) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(alive_response);
  out.u8(creation ? 0 : 1);
  out.u32_be(creation.value_or(0));
  return bytes;
}

Bytes encode_port_response(const PortEntry* entry) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(port_response);
  out.u8(entry != nullptr ? 0 : 1);
  if (entry != nullptr) write_port_entry(*entry, out);
  return bytes;
}

Result<uint16_t> decode_port_response(BytesView response) {
  ByteReader in(response);
  const bool found = in.u8() == port_response && in.u8() == 0;
  const uint16_t port = in.u16_be();
  if (!found || port == 0) return fail(ErrorCode::not_found, "epmd does not know the node");
  return port;
}

}  // namespace asterism::applications
