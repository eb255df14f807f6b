#include "services/content/unixfs/unixfs_node.h"

#include "engine/base/proto_fields.h"
#include "services/content/unixfs/hamt.h"

namespace asterism::content {

namespace {

namespace data_field {
constexpr uint64_t type = 1, data = 2, file_size = 3, block_sizes = 4, hash_type = 5, fanout = 6, mode = 7, mtime = 8;
constexpr uint64_t seconds = 1, nanoseconds = 2;  // of the mtime
constexpr uint64_t in_pb_node = 1;                // where dag-pb has the whole message
}  // namespace data_field

constexpr uint32_t permission_bits = 07777, nanoseconds_per_second = 1'000'000'000;

std::unexpected<Error> malformed_unixfs(std::string_view why) {
  return fail(ErrorCode::corrupt, "invalid UnixFS: {}", why);
}

void write_attributes(ByteWriter& out, const FileAttributes& attributes) {
  if (const uint32_t mode = attributes.mode & permission_bits) write_number_field(out, data_field::mode, mode);
  if (!attributes.mtime) return;
  Bytes time;
  ByteWriter time_out(time);
  write_number_field(time_out, data_field::seconds, static_cast<uint64_t>(attributes.mtime->seconds));
  if (attributes.mtime->nanoseconds > 0) {
    write_tag(time_out, data_field::nanoseconds, WireType::fixed32);
    time_out.u32_le(attributes.mtime->nanoseconds);
  }
  write_bytes_field(out, data_field::mtime, time);
}

/// A malformed time counts as none, as in Kubo, so that the file stays readable.
std::optional<Mtime> decode_mtime(BytesView bytes) {
  ProtoReader field(bytes);
  std::optional<int64_t> seconds;
  uint64_t nanoseconds = 0;
  while (field.next()) {
    if (field.is_varint(data_field::seconds)) seconds = static_cast<int64_t>(field.value());
    if (field.number() == data_field::nanoseconds) nanoseconds = field.value();
  }
  if (field.failed() || !seconds || nanoseconds >= nanoseconds_per_second) return std::nullopt;
  return Mtime{.seconds = *seconds, .nanoseconds = static_cast<uint32_t>(nanoseconds)};
}

Result<uint64_t> declared_size(const UnixfsData& message, size_t links) {
  if (message.block_sizes.size() != links) return malformed_unixfs("a file lacks one block size for each link");
  uint64_t size = message.data.size();
  for (const uint64_t block_size : message.block_sizes) {
    if (block_size > INT64_MAX - size) return malformed_unixfs("a file's size has more than 63 bits");
    size += block_size;
  }
  if (message.file_size.value_or(size) != size) return malformed_unixfs("a file's size is not the sum of its parts");
  return size;
}

}  // namespace

Bytes encode_unixfs_data(const UnixfsData& message) {
  Bytes bytes;
  ByteWriter out(bytes);
  write_number_field(out, data_field::type, static_cast<uint64_t>(message.type));
  if (!message.data.empty()) write_bytes_field(out, data_field::data, message.data);
  if (message.file_size) write_number_field(out, data_field::file_size, *message.file_size);
  for (const uint64_t size : message.block_sizes) write_number_field(out, data_field::block_sizes, size);
  if (message.type == UnixfsData::Type::shard) {
    write_number_field(out, data_field::hash_type, message.hash_type);
    write_number_field(out, data_field::fanout, message.fanout);
  }
  write_attributes(out, message.attributes);
  return bytes;
}

Result<UnixfsData> decode_unixfs_data(BytesView bytes) {
  ProtoReader field(bytes);
  UnixfsData message;
  uint64_t type = UINT64_MAX;
  while (field.next()) {
    if (field.is_varint(data_field::type)) type = field.value();
    if (field.is_bytes(data_field::data)) message.data = field.bytes();
    if (field.is_varint(data_field::file_size)) message.file_size = field.value();
    if (field.is_varint(data_field::block_sizes)) message.block_sizes.push_back(field.value());
    if (field.is_varint(data_field::hash_type)) message.hash_type = field.value();
    if (field.is_varint(data_field::fanout)) message.fanout = field.value();
    if (field.is_varint(data_field::mode)) message.attributes.mode = field.value() & permission_bits;
    if (field.is_bytes(data_field::mtime)) message.attributes.mtime = decode_mtime(field.bytes());
    if (!field.is_bytes(data_field::block_sizes)) continue;
    ByteReader packed(field.bytes());
    while (!packed.at_end()) message.block_sizes.push_back(packed.varint());
    if (packed.failed()) return malformed_unixfs("a field is cut off");
  }
  if (field.failed()) return malformed_unixfs("a field is cut off");
  if (type > static_cast<uint64_t>(UnixfsData::Type::shard)) return malformed_unixfs("the type is missing or unknown");
  message.type = static_cast<UnixfsData::Type>(type);
  return message;
}

LeafFrame leaf_frame(uint64_t size, const FileAttributes& attributes) {
  LeafFrame frame;
  Bytes head;
  ByteWriter head_out(head), prefix_out(frame.prefix), suffix_out(frame.suffix);
  write_number_field(head_out, data_field::type, static_cast<uint64_t>(UnixfsData::Type::file));
  if (size > 0) {
    write_tag(head_out, data_field::data, WireType::sized);
    head_out.varint(size);
  }
  write_number_field(suffix_out, data_field::file_size, size);
  write_attributes(suffix_out, attributes);
  write_tag(prefix_out, data_field::in_pb_node, WireType::sized);
  prefix_out.varint(head.size() + size + frame.suffix.size());
  prefix_out.raw(head);
  return frame;
}

uint64_t UnixfsNode::cumulative_size() const {
  uint64_t sum = block_bytes;
  for (const PbLink& link : links) sum += std::min(link.tsize.value_or(0), UINT64_MAX - sum);
  return sum;
}

Result<UnixfsNode> decode_unixfs(Cid cid, Bytes block) {
  UnixfsNode node{.cid = std::move(cid), .block_bytes = block.size()};
  if (node.cid.codec == codec::raw) {
    node.size = block.size();
    node.data = std::move(block);
    return node;
  }
  if (node.cid.codec != codec::dag_pb)
    return fail(ErrorCode::unsupported, "{} is no file or directory but {}", node.cid.text(),
                multicodec_name(node.cid.codec));
  TRY(PbNode outer, decode_dag_pb(block));
  Result<UnixfsData> message = decode_unixfs_data(outer.data.value_or(BytesView()));
  if (!message || message->type == UnixfsData::Type::metadata)
    return fail(ErrorCode::unsupported, "{} is no file or directory but dag-pb without UnixFS", node.cid.text());
  node.links = std::move(outer.links);
  node.attributes = message->attributes;

  if (message->type == UnixfsData::Type::shard) {
    if (message->hash_type != hamt_hash_type) return malformed_unixfs("only murmur3 is supported as a HAMT's hash");
    if (!is_hamt_fanout(message->fanout)) return malformed_unixfs("a HAMT's fanout is no power of 2 from 8 to 1024");
    node.fanout = message->fanout;
  }
  if (node.fanout || message->type == UnixfsData::Type::directory) {
    node.kind = UnixfsNode::Kind::directory;
    return node;
  }
  if (message->type == UnixfsData::Type::symlink) {
    node.kind = UnixfsNode::Kind::symlink;
    node.size = message->data.size();
  } else {
    TRY(node.size, declared_size(*message, node.links.size()));
    node.block_sizes = std::move(message->block_sizes);
  }
  if (message->data.empty()) return node;
  // The block's memory is kept for the data, which is nearly all of a leaf.
  const auto begin = static_cast<size_t>(message->data.data() - block.data());
  block.resize(begin + message->data.size());
  block.erase(0, begin);
  node.data = std::move(block);
  return node;
}

}  // namespace asterism::content
