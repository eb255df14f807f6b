#include "services/files/hdfs/data_transfer.h"

#include <gtest/gtest.h>

#include "services/files/hdfs/delimited.h"

namespace asterism::hdfs {
namespace data_transfer_test {

Bytes numbered(size_t size) {
  Bytes bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i % 251);
  return bytes;
}

void set_block(proto::Block& block) {
  block.set_pool("pool");
  block.set_id(1);
  block.set_generation(1);
}

proto::ReadBlock some_read(uint64_t offset, uint64_t bytes) {
  proto::ReadBlock read;
  set_block(*read.mutable_header()->mutable_base()->mutable_block());
  read.mutable_header()->set_client("test");
  read.set_offset(offset);
  read.set_bytes(bytes);
  return read;
}

proto::Checksum some_checksum(proto::ChecksumType type, uint32_t size = chunk_bytes) {
  proto::Checksum checksum;
  checksum.set_type(type);
  checksum.set_chunk_bytes(size);
  return checksum;
}

const proto::Checksum ours = some_checksum(proto::CHECKSUM_CRC32C);

Bytes operation(std::string_view head, const google::protobuf::MessageLite& message) {
  Bytes bytes(head);
  put_message(bytes, message);
  return bytes;
}

/// Takes from ever longer beginnings of `bytes`, as a connection brings them, and expects success with the last byte.
template <class Take>
auto take_when_whole(BytesView bytes, Take take) {
  for (size_t size = 0; size < bytes.size(); ++size) {
    BytesView in = bytes.substr(0, size);
    const auto taken = take(in);
    EXPECT_TRUE(taken && !*taken) << size;
    EXPECT_EQ(in.size(), size);
  }
  BytesView in = bytes;
  auto taken = take(in);
  EXPECT_TRUE(taken && *taken);
  EXPECT_TRUE(in.empty());
  return std::move(**taken);
}

TEST(DataTransfer, AnOperationIsTakenWhenItIsWhole) {
  const auto taken = take_when_whole(operation({"\0\x1c\x51", 3}, some_read(700, 5)), take_operation);
  EXPECT_EQ(std::get<proto::ReadBlock>(taken).offset(), 700u);
}

TEST(DataTransfer, OtherOperationsAndVersionsAreUnsupported) {
  for (const Bytes& head : {Bytes("\0\x1c\x57", 3), Bytes("\0\x1b\x51", 3)}) {
    BytesView in = head;
    const auto taken = take_operation(in);
    ASSERT_FALSE(taken);
    EXPECT_EQ(taken.error().code, ErrorCode::unsupported);
  }
}

TEST(DataTransfer, BlocksAreWrittenWithOrWithoutChecksums) {
  proto::WriteBlock write;
  for (const auto& [checksum, served] : {std::pair{ours, true},
                                         {some_checksum(proto::CHECKSUM_CRC32, 4096), true},
                                         {some_checksum(proto::CHECKSUM_NONE), true},
                                         {some_checksum(proto::CHECKSUM_CRC32C, 0), false}}) {
    *write.mutable_checksum() = checksum;
    EXPECT_EQ(check_served(write).has_value(), served);
  }
}

TEST(DataTransfer, APacketWithoutChecksumsIsWholeOnlyIfNoneWereAnnounced) {
  const Packet packet{.checksums = {}, .data = "text"};
  EXPECT_TRUE(is_whole(packet, some_checksum(proto::CHECKSUM_NONE, 0)));
  EXPECT_FALSE(is_whole(packet, ours));
}

TEST(DataTransfer, ACompositeCrcIsThatOfTheWholeBlock) {
  BlockChecksum checksum(proto::ChecksumBlock::Options::COMPOSITE_CRC);
  for (const char* part : {"1234", "56789"}) checksum.add(part);
  proto::OperationResponse::BlockChecksum written;
  checksum.write(written);
  EXPECT_EQ(to_hex(written.checksum()), "e3069283");  // the check value of CRC-32C
  EXPECT_EQ(written.options().type(), proto::ChecksumBlock::Options::COMPOSITE_CRC);
}

TEST(DataTransfer, PacketsComeBack) {
  const Bytes data = numbered(1300);
  PacketWriter writer(1024);
  const Bytes first = writer.next_header(data) + data;
  Packet packet = take_when_whole(first, take_packet);
  EXPECT_EQ(packet.offset, 1024u);
  EXPECT_EQ(packet.sequence, 0);
  EXPECT_FALSE(packet.last);
  EXPECT_EQ(packet.checksums.size(), 12u);
  EXPECT_EQ(packet.data, data);
  EXPECT_TRUE(is_whole(packet, ours));
  const Bytes last = writer.end();
  packet = take_when_whole(last, take_packet);
  EXPECT_EQ(packet.offset, 2324u);
  EXPECT_EQ(packet.sequence, 1);
  EXPECT_TRUE(packet.last && packet.data.empty() && is_whole(packet, ours));
}

TEST(DataTransfer, DamageIsFound) {
  const Bytes data = numbered(1300);
  const Bytes bytes = PacketWriter(0).next_header(data) + data;
  for (const size_t from_end : {1u, 700u, 1301u}) {  // in the last chunk, in another one, in a checksum
    Bytes damaged = bytes;
    damaged[damaged.size() - from_end] ^= 1;
    BytesView in = damaged;
    const auto packet = take_packet(in);
    ASSERT_TRUE(packet && *packet);
    EXPECT_FALSE(is_whole(**packet, ours)) << from_end;
  }
}

TEST(DataTransfer, AClientMayCheckByCrc32) {
  // The check value of CRC-32, for a chunk of nine bytes and one of four.
  const Packet packet{.checksums = {"\xcb\xf4\x39\x26\x9b\xe3\xe0\xa3", 8}, .data = "1234567891234"};
  EXPECT_TRUE(is_whole(packet, some_checksum(proto::CHECKSUM_CRC32, 9)));
  EXPECT_FALSE(is_whole(packet, some_checksum(proto::CHECKSUM_CRC32C, 9)));
  EXPECT_FALSE(is_whole(packet, some_checksum(proto::CHECKSUM_CRC32, 8)));
}

TEST(DataTransfer, AHugePacketIsRefusedAtItsLength) {
  BytesView in("\x7f\xff\xff\xff\x00\x19", 6);
  const auto packet = take_packet(in);
  ASSERT_FALSE(packet);
  EXPECT_EQ(packet.error().code, ErrorCode::too_large);
}

TEST(DataTransfer, AReadBeginsWithAChunk) {
  const auto range = find_range(some_read(700, 500), 1300);
  ASSERT_TRUE(range);
  EXPECT_EQ(range->begin, 512u);
  EXPECT_EQ(range->end, 1200u);
  EXPECT_TRUE(find_range(some_read(1300, 0), 1300));
  EXPECT_FALSE(find_range(some_read(1300, 1), 1300));
  EXPECT_FALSE(find_range(some_read(1, UINT64_MAX), 1300));
}

TEST(DataTransfer, ABlocksChecksumIsTheMd5OfItsCrcs) {
  const Bytes data = numbered(1300);
  for (const size_t step : {size_t{1}, size_t{500}, size_t{512}, data.size()}) {
    BlockChecksum checksum;
    for (size_t at = 0; at < data.size(); at += step) checksum.add(BytesView(data).substr(at, step));
    proto::OperationResponse::BlockChecksum written;
    checksum.write(written);
    EXPECT_EQ(written.chunks(), 3u);
    // Of an implementation in Python, whose CRC-32C gives the check value of RFC 3720.
    EXPECT_EQ(to_hex(written.checksum()), "09e5d56eaf4ce9f49b8f74d6b4a21ee0") << step;
  }
}

TEST(DataTransfer, AnswersHaveTheFiveBytesThatHdfsCliReads) {
  Bytes accepted, acknowledged;
  put_write_accepted(accepted);
  put_acknowledgement(acknowledged, 0, proto::SUCCESS);
  EXPECT_EQ(accepted.size(), 5u);
  EXPECT_EQ(acknowledged.size(), 5u);
}

}  // namespace data_transfer_test
}  // namespace asterism::hdfs
