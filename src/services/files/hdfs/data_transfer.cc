#include "services/files/hdfs/data_transfer.h"

#include <zlib.h>

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/digest.h"
#include "engine/base/hash.h"
#include "services/files/hdfs/delimited.h"

namespace asterism::hdfs {

namespace {

constexpr uint16_t transfer_version = 28;
constexpr uint8_t write_block = 0x50, read_block = 0x51, checksum_block = 0x55;
constexpr size_t operation_head_bytes = 3;  // version, operation
constexpr size_t operation_bytes_max = 64 << 10;
constexpr size_t checksum_bytes = 4;

// A packet: its length, which counts itself, the checksums and the data; the header's length; header, checksums, data.
constexpr size_t packet_length_bytes = 4, packet_head_bytes = 6;

size_t count_chunks(size_t bytes, size_t bytes_of_one) { return (bytes + bytes_of_one - 1) / bytes_of_one; }

uint32_t checksum_of(BytesView chunk, proto::ChecksumType type) {
  if (type == proto::CHECKSUM_CRC32C) return crc32c(chunk);
  return static_cast<uint32_t>(crc32_z(0, reinterpret_cast<const Bytef*>(chunk.data()), chunk.size()));
}

template <class Message>
Result<std::optional<Operation>> take_operation_of(BytesView& in) {
  BytesView left = in.substr(operation_head_bytes);
  Message message;
  TRY(const bool taken, take_message(left, message, operation_bytes_max));
  if (!taken) return std::nullopt;
  in = left;
  return Operation(std::move(message));
}

proto::OperationResponse accepted() {
  proto::OperationResponse response;
  response.set_status(proto::SUCCESS);
  // Said though it is empty: hdfs-cli reads five bytes before it looks at them.
  response.set_first_bad_datanode("");
  return response;
}

}  // namespace

Result<std::optional<Operation>> take_operation(BytesView& in) {
  if (in.size() < operation_head_bytes) return std::nullopt;
  const auto theirs = load_big_endian<uint16_t>(in.data());
  if (theirs != transfer_version)
    return fail(ErrorCode::unsupported, "data transfer version {} is served, not {}", transfer_version, theirs);
  switch (const auto operation = static_cast<uint8_t>(in[2])) {
    case write_block:
      return take_operation_of<proto::WriteBlock>(in);
    case read_block:
      return take_operation_of<proto::ReadBlock>(in);
    case checksum_block:
      return take_operation_of<proto::ChecksumBlock>(in);
    default:
      return fail(ErrorCode::unsupported, "data transfer operation {:#x} is not served", operation);
  }
}

void put_operation(Bytes& out, const Operation& operation) {
  constexpr uint8_t codes[] = {write_block, read_block, checksum_block};
  ByteWriter writer(out);
  writer.u16_be(transfer_version);
  writer.u8(codes[operation.index()]);
  std::visit([&](const auto& message) { put_message(out, message); }, operation);
}

Status check_served(const Operation& operation) {
  const auto* write = std::get_if<proto::WriteBlock>(&operation);
  if (write != nullptr && write->checksum().type() != proto::CHECKSUM_NONE && write->checksum().chunk_bytes() == 0)
    return fail(ErrorCode::unsupported, "a checksum has to cover at least one byte");
  return {};
}

namespace {

/// Of what follows a packet's head.
struct PacketSizes {
  size_t header = 0, content = 0;
};

Result<PacketSizes> read_packet_head(BytesView in) {
  const size_t length = load_big_endian<uint32_t>(in.data());
  if (length < packet_length_bytes) return fail(ErrorCode::corrupt, "a packet's length is malformed");
  if (length > packet_bytes_max)
    return fail(ErrorCode::too_large, "a packet of {} bytes; {} are allowed", length, packet_bytes_max);
  return PacketSizes{load_big_endian<uint16_t>(in.data() + packet_length_bytes), length - packet_length_bytes};
}

Result<Packet> read_packet_body(BytesView body, PacketSizes sizes) {
  proto::PacketHeader header;
  TRY_STATUS(parse_message(body.substr(0, sizes.header), header));
  if (header.data_bytes() < 0 || static_cast<size_t>(header.data_bytes()) > sizes.content || header.offset() < 0)
    return fail(ErrorCode::corrupt, "a packet's header is malformed");
  const BytesView content = body.substr(sizes.header, sizes.content);
  const size_t checksums = sizes.content - static_cast<size_t>(header.data_bytes());
  return Packet{.offset = static_cast<uint64_t>(header.offset()),
                .sequence = header.sequence(),
                .last = header.last(),
                .sync = header.sync(),
                .checksums = content.substr(0, checksums),
                .data = content.substr(checksums)};
}

}  // namespace

Result<std::optional<Packet>> take_packet(BytesView& in) {
  if (in.size() < packet_head_bytes) return std::nullopt;
  TRY(const PacketSizes sizes, read_packet_head(in));
  if (in.size() < packet_head_bytes + sizes.header + sizes.content) return std::nullopt;
  TRY(Packet packet, read_packet_body(in.substr(packet_head_bytes), sizes));
  in.remove_prefix(packet_head_bytes + sizes.header + sizes.content);
  return packet;
}

Result<std::optional<Packet>> receive_packet(ReceiveBuffer& in) {
  if (in.view().size() < packet_head_bytes) return std::nullopt;
  TRY(const PacketSizes sizes, read_packet_head(in.view()));
  auto body = in.take(packet_head_bytes, sizes.header + sizes.content);
  if (!body) return std::nullopt;
  Buffer block = std::move(*body);
  TRY(Packet packet, read_packet_body(block, sizes));
  packet.block = std::move(block);
  return packet;
}

bool is_whole(const Packet& packet, const proto::Checksum& checksum) {
  if (checksum.type() == proto::CHECKSUM_NONE) return packet.checksums.empty();
  const size_t bytes = checksum.chunk_bytes(), chunks = count_chunks(packet.data.size(), bytes);
  if (packet.checksums.size() != chunks * checksum_bytes) return false;
  for (size_t i = 0; i < chunks; ++i) {
    const auto expected = load_big_endian<uint32_t>(packet.checksums.data() + i * checksum_bytes);
    if (checksum_of(packet.data.substr(i * bytes, bytes), checksum.type()) != expected) return false;
  }
  return true;
}

Result<std::optional<proto::TransferStatus>> take_read_status(BytesView& in) {
  proto::ReadStatus message;
  TRY(const bool taken, take_message(in, message, operation_bytes_max));
  if (!taken) return std::nullopt;
  return message.status();
}

Bytes PacketWriter::next_header(BytesView data) {
  ASSERT(!data.empty() && data.size() <= packet_data_bytes);
  return write_header(data, false);
}

Bytes PacketWriter::sync() { return write_header({}, false, true); }

Bytes PacketWriter::end() { return write_header({}, true); }

Bytes PacketWriter::write_header(BytesView data, bool last, bool sync) {
  proto::PacketHeader header;
  header.set_offset(static_cast<int64_t>(offset_));
  header.set_sequence(sequence_++);
  header.set_last(last);
  if (sync) header.set_sync(true);
  header.set_data_bytes(static_cast<int32_t>(data.size()));
  offset_ += data.size();
  const size_t chunks = count_chunks(data.size(), chunk_bytes);
  Bytes bytes;
  ByteWriter out(bytes);
  out.u32_be(static_cast<uint32_t>(packet_length_bytes + chunks * checksum_bytes + data.size()));
  out.u16_be(static_cast<uint16_t>(header.ByteSizeLong()));
  header.AppendToString(&bytes);
  for (size_t i = 0; i < chunks; ++i) out.u32_be(crc32c(data.substr(i * chunk_bytes, chunk_bytes)));
  return bytes;
}

Result<ReadRange> find_range(const proto::ReadBlock& read, uint64_t block_bytes) {
  if (read.offset() > block_bytes || read.bytes() > block_bytes - read.offset())
    return fail(ErrorCode::invalid_argument, "{} bytes from {} on are not in the block, which has {}", read.bytes(),
                read.offset(), block_bytes);
  return ReadRange{read.offset() - read.offset() % chunk_bytes, read.offset() + read.bytes()};
}

void BlockChecksum::add(BytesView bytes) {
  if (type_ == proto::ChecksumBlock::Options::COMPOSITE_CRC) {
    last_checksum_ = crc32c(bytes, last_checksum_);
    last_bytes_ += bytes.size();
    return;
  }
  while (!bytes.empty()) {
    const BytesView part = bytes.substr(0, chunk_bytes - last_bytes_);
    last_checksum_ = crc32c(part, last_checksum_);
    last_bytes_ += part.size();
    bytes.remove_prefix(part.size());
    if (last_bytes_ < chunk_bytes) return;
    ByteWriter(checksums_).u32_be(last_checksum_);
    last_checksum_ = 0;
    last_bytes_ = 0;
  }
}

void BlockChecksum::write(proto::OperationResponse::BlockChecksum& to) const {
  Bytes all = checksums_;
  if (last_bytes_ > 0) ByteWriter(all).u32_be(last_checksum_);
  const bool composite = type_ == proto::ChecksumBlock::Options::COMPOSITE_CRC;
  to.set_chunk_bytes(chunk_bytes);
  to.set_chunks(composite ? count_chunks(last_bytes_, chunk_bytes) : all.size() / checksum_bytes);
  to.set_checksum(composite ? all : md5(all));
  to.set_type(proto::CHECKSUM_CRC32C);
  if (composite) to.mutable_options()->set_type(type_);
}

void put_write_accepted(Bytes& out) { put_message(out, accepted()); }

void put_read_accepted(Bytes& out, const ReadRange& range) {
  proto::OperationResponse response = accepted();
  proto::OperationResponse::ReadChecksum& checksum = *response.mutable_read_checksum();
  checksum.mutable_checksum()->set_type(proto::CHECKSUM_CRC32C);
  checksum.mutable_checksum()->set_chunk_bytes(chunk_bytes);
  checksum.set_offset(range.begin);
  put_message(out, response);
}

void put_block_checksum(Bytes& out, const BlockChecksum& checksum) {
  proto::OperationResponse response = accepted();
  checksum.write(*response.mutable_block_checksum());
  put_message(out, response);
}

void put_refusal(Bytes& out, proto::TransferStatus status, std::string_view message) {
  proto::OperationResponse response;
  response.set_status(status);
  response.set_first_bad_datanode("");
  response.set_message(std::string(message));
  put_message(out, response);
}

void put_acknowledgement(Bytes& out, int64_t sequence, proto::TransferStatus status) {
  proto::PacketAcknowledgement acknowledgement;
  acknowledgement.set_sequence(sequence);
  acknowledgement.add_statuses(status);
  put_message(out, acknowledgement);
}

}  // namespace asterism::hdfs
