// The data transfer protocol, version 28, which carries the bytes of blocks. A client opens a connection, names an
// operation and gets an OperationResponse; then
//
//   write     it sends packets, the last one empty, and gets an acknowledgement for each
//   read      it gets packets, the last one empty, and ends with a ReadStatus
//   checksum  nothing follows
//
// and may name the next operation. Decoders take from the front of what was received: nothing means that more bytes are
// needed, an error that the connection is over.
#pragma once

#include <optional>
#include <variant>

#include "engine/base/receive_buffer.h"
#include "engine/base/result.h"
#include "services/files/hdfs/data_transfer.pb.h"

namespace asterism::hdfs {

/// What we send has a CRC-32C for each chunk of so many bytes; only the last chunk of a packet may be shorter. A client
/// that writes chooses chunks of its own, and CRC-32 if it likes: hdfs-cli before 2.4 does.
inline constexpr uint32_t chunk_bytes = 512;
/// That we put into a packet, and that a packet of a client may have, as in Hadoop.
inline constexpr size_t packet_data_bytes = 64 << 10, packet_bytes_max = 16 << 20;

using Operation = std::variant<proto::WriteBlock, proto::ReadBlock, proto::ChecksumBlock>;

/// Errors: unsupported for other operations and versions; corrupt, too_large.
Result<std::optional<Operation>> take_operation(BytesView& in);
/// What a client sends. Every required field must be set.
void put_operation(Bytes& out, const Operation& operation);
/// Errors: unsupported where a write has checksums of empty chunks.
Status check_served(const Operation& operation);

struct Packet {
  uint64_t offset = 0;   // in the block
  int64_t sequence = 0;  // -1: only keeps the connection alive, and is acknowledged like others
  bool last = false;     // ends the block
  bool sync = false;     // is to be on disk before it is acknowledged
  BytesView checksums;   // views of what was received
  BytesView data;
  Buffer block{};  // that holds them, from receive_packet()
};

/// Errors: corrupt, too_large. Whether its data is whole is asked with is_whole.
Result<std::optional<Packet>> take_packet(BytesView& in);
/// The same without a copy of a large packet.
Result<std::optional<Packet>> receive_packet(ReceiveBuffer& in);
/// Each chunk has its checksum, as the operation announced them.
bool is_whole(const Packet& packet, const proto::Checksum& checksum);

/// How a client ends a read.
Result<std::optional<proto::TransferStatus>> take_read_status(BytesView& in);

/// The packets of one block, or of a part of it, in their order.
class PacketWriter {
 public:
  explicit PacketWriter(uint64_t offset) : offset_(offset) {}
  /// What goes in front of `data`, at most packet_data_bytes; the sender appends the data itself.
  Bytes next_header(BytesView data);
  /// The empty packet that asks for a sync.
  Bytes sync();
  /// The empty packet that ends the block.
  Bytes end();

 private:
  Bytes write_header(BytesView data, bool last, bool sync = false);

  uint64_t offset_;
  int64_t sequence_ = 0;
};

/// The bytes of a block that answer a read. Their first is a chunk's, so that it can be checked: the client skips what
/// it did not ask for.
struct ReadRange {
  uint64_t begin = 0, end = 0;
};
/// Errors: invalid_argument where the block, which has `block_bytes`, lacks some of them.
Result<ReadRange> find_range(const proto::ReadBlock& read, uint64_t block_bytes);

/// The checksum of a block as clients compare it: the MD5 of the CRCs of its chunks, or the CRC of all of it.
class BlockChecksum {
 public:
  using Type = proto::ChecksumBlock::Options::Type;
  explicit BlockChecksum(Type type = proto::ChecksumBlock::Options::MD5_OF_CRCS) : type_(type) {}

  /// The next bytes, of any number.
  void add(BytesView bytes);
  void write(proto::OperationResponse::BlockChecksum& to) const;

 private:
  Type type_;
  Bytes checksums_;  // of whole chunks
  uint32_t last_checksum_ = 0;
  size_t last_bytes_ = 0;  // of a chunk that is not whole; of the block, for a composite CRC
};

void put_write_accepted(Bytes& out);
void put_read_accepted(Bytes& out, const ReadRange& range);
void put_block_checksum(Bytes& out, const BlockChecksum& checksum);
/// Answers an operation; the connection is to be closed behind it.
void put_refusal(Bytes& out, proto::TransferStatus status, std::string_view message);
void put_acknowledgement(Bytes& out, int64_t sequence, proto::TransferStatus status);

}  // namespace asterism::hdfs
