#include "services/keys/zookeeper/wire.h"

namespace asterism::keys::zookeeper {

namespace {

constexpr int32_t protocol_version = 0;

/// The fields of any operation but a multi.
void describe_operation(auto& io, auto& it) {
  switch (it.op) {
    case Op::create:
    case Op::create2:
    case Op::create_container:
      return io.fields(it.path, it.data, it.acl, it.create_mode);
    case Op::create_ttl:
      return io.fields(it.path, it.data, it.acl, it.create_mode, it.ttl_ms);
    case Op::remove:
    case Op::check:
      return io.fields(it.path, it.version);
    case Op::exists:
    case Op::get_data:
    case Op::get_children:
    case Op::get_children2:
      return io.fields(it.path, it.watch);
    case Op::set_data:
      return io.fields(it.path, it.data, it.version);
    case Op::set_acl:
      return io.fields(it.path, it.acl, it.version);
    case Op::get_acl:
    case Op::sync:
    case Op::get_ephemerals:
    case Op::get_all_children_number:
      return io.fields(it.path);
    case Op::check_watches:
    case Op::remove_watches:
      return io.fields(it.path, it.watcher_type);
    case Op::add_watch:
      return io.fields(it.path, it.watch_mode);
    case Op::auth: {
      int32_t unused_type = 0;
      return io.fields(unused_type, it.scheme, it.data);
    }
    case Op::set_watches:
      return io.fields(it.kept.seen_zxid, it.kept.data, it.kept.exist, it.kept.children);
    case Op::set_watches2:
      return io.fields(it.kept.seen_zxid, it.kept.data, it.kept.exist, it.kept.children, it.kept.persistent,
                       it.kept.recursive);
    default:
      return;
  }
}

bool has_parts(Op op) { return op == Op::multi || op == Op::multi_read; }

bool may_be_part(Op whole, Op part) {
  using enum Op;
  if (whole == multi_read) return part == get_data || part == get_children;
  return part == create || part == create2 || part == create_container || part == create_ttl || part == remove ||
         part == set_data || part == check;
}

Status decode_parts(JuteReader& in, Request& multi) {
  while (true) {
    const auto header = in.take<MultiHeader>();
    if (header.done || in.failed()) return {};
    if (!may_be_part(multi.op, header.op))
      return fail(ErrorCode::corrupt, "a multi cannot have the operation {}", std::to_underlying(header.op));
    multi.parts.push_back({.op = header.op});
    describe_operation(in, multi.parts.back());
  }
}

Result<Handshake> decode_handshake(BytesView frame, bool has_seen_zxid) {
  JuteReader in(frame);
  Handshake handshake;
  in.take<int32_t>();  // the protocol's version, which ZooKeeper ignores too
  if (has_seen_zxid) in.field(handshake.seen_zxid);
  in.fields(handshake.timeout_ms, handshake.session, handshake.password);
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed handshake");
  handshake.has_read_only_flag = !in.rest().empty();
  return handshake;
}

}  // namespace

OpClass class_of(Op op) {
  switch (op) {
    case Op::close_session:
    case Op::create:
    case Op::create2:
    case Op::create_container:
    case Op::create_ttl:
    case Op::remove:
    case Op::set_data:
    case Op::set_acl:
    case Op::multi:
      return OpClass::write;
    case Op::exists:
    case Op::get_data:
    case Op::get_acl:
    case Op::get_children:
    case Op::get_children2:
    case Op::get_ephemerals:
    case Op::get_all_children_number:
    case Op::multi_read:
    case Op::sync:
    case Op::ping:
    case Op::set_watches:
    case Op::set_watches2:
    case Op::add_watch:
      return OpClass::read;
    case Op::auth:
    case Op::who_am_i:
    case Op::check_watches:
    case Op::remove_watches:
      return OpClass::local;
    default:
      return OpClass::unknown;
  }
}

Result<Handshake> Handshake::decode_request(BytesView frame) { return decode_handshake(frame, true); }

Result<Handshake> Handshake::decode_answer(BytesView frame) { return decode_handshake(frame, false); }

Bytes Handshake::encode_request() const {
  Bytes bytes = to_jute(protocol_version, seen_zxid, timeout_ms, session, password);
  if (has_read_only_flag) JuteWriter(bytes).field(false);
  return bytes;
}

Bytes Handshake::encode_answer() const {
  Bytes bytes = to_jute(protocol_version, timeout_ms, session, password);
  if (has_read_only_flag) JuteWriter(bytes).field(false);
  return bytes;
}

Result<Request> Request::decode(BytesView frame) {
  JuteReader in(frame);
  Request request;
  in.fields(request.xid, request.op);
  if (has_parts(request.op))
    TRY_STATUS(decode_parts(in, request));
  else
    describe_operation(in, request);
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed request");
  return request;
}

Bytes Request::encode() const {
  Bytes bytes;
  JuteWriter out(bytes);
  out.fields(xid, op);
  describe_operation(out, *this);
  for (const Request& part : parts) {
    out.field(MultiHeader{.op = part.op, .done = false});
    describe_operation(out, part);
  }
  if (has_parts(op)) out.field(MultiHeader());
  return bytes;
}

Result<std::optional<BytesView>> first_frame(BytesView bytes, size_t bytes_max) {
  if (bytes.size() < frame_length_bytes) return std::nullopt;
  const size_t size = load_big_endian<uint32_t>(bytes.data());
  if (size > bytes_max) return fail(ErrorCode::too_large, "a frame has {} bytes; the limit is {}", size, bytes_max);
  if (bytes.size() - frame_length_bytes < size) return std::nullopt;
  return bytes.substr(frame_length_bytes, size);
}

void append_reply(Bytes& out, const ReplyHeader& header, BytesView body) {
  constexpr size_t header_bytes = 16;
  if (header.code != Code::ok) body = {};
  JuteWriter(out).fields(static_cast<int32_t>(header_bytes + body.size()), header);
  out += body;
}

void append_failed_part(Bytes& out, Code code) {
  JuteWriter(out).fields(MultiHeader{.op = Op::error, .done = false, .code = code}, code);
}

}  // namespace asterism::keys::zookeeper
