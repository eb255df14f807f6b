#include "engine/base/assert.h"
#include "services/files/hdfs/data_transfer.h"

using namespace asterism;
using namespace asterism::hdfs;

namespace {

/// Whatever is taken is a part of the input, and less of it would not have been enough.
template <class Take>
bool take_one(BytesView& in, Take take) {
  const BytesView before = in;
  const auto taken = take(in);
  if (!taken || !*taken) {
    ASSERT(in.data() == before.data() && in.size() == before.size());
    return false;
  }
  ASSERT(in.size() < before.size() && in.data() + in.size() == before.data() + before.size());
  BytesView shorter = before.substr(0, before.size() - in.size() - 1);
  const auto early = take(shorter);
  ASSERT(early.has_value() && !early->has_value());
  return true;
}

/// Delivers some bytes as a stream does, at most `step` at a time. False at the end of the input.
bool deliver(BytesView& in, size_t step, ReceiveBuffer& to) {
  auto body = to.begin_body();
  const size_t size = body ? body->bytes.size() - body->filled : std::min(in.size(), to.read_bytes(step));
  if (size == 0 || size > in.size()) return false;
  if (body) {
    in.copy(body->bytes.data() + body->filled, size);
    to.feed_body(std::move(body->bytes));
  } else {
    to.feed(Bytes(in.substr(0, size)));
  }
  in.remove_prefix(size);
  return true;
}

/// However the bytes arrive, the same packets are received as are taken from all of them.
void receive_in_steps(BytesView all, size_t step) {
  ReceiveBuffer buffer;
  for (BytesView unsent = all;;) {
    auto received = receive_packet(buffer);
    while (received && !*received && deliver(unsent, step, buffer)) received = receive_packet(buffer);
    const auto taken = take_packet(all);
    ASSERT(received.has_value() == taken.has_value() && (!taken || received->has_value() == taken->has_value()));
    if (!taken || !*taken) return;
    ASSERT((*received)->data == (*taken)->data && (*received)->checksums == (*taken)->checksums);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView all(reinterpret_cast<const char*>(data), size);
  for (BytesView in = all; take_one(in, take_operation);) {
  }
  for (BytesView in = all; take_one(in, take_read_status);) {
  }
  for (BytesView in = all; take_one(in, take_packet);) {
  }
  for (const size_t step : {7, 5000, 1 << 20}) receive_in_steps(all, step);
  proto::Checksum checksum;
  checksum.set_type(proto::CHECKSUM_CRC32C);
  checksum.set_chunk_bytes(chunk_bytes);
  for (BytesView in = all; auto packet = take_packet(in).value_or(std::nullopt);) {
    if (!packet->last && !packet->data.empty() && packet->data.size() <= packet_data_bytes) {
      const Bytes again = PacketWriter(packet->offset).next_header(packet->data) + Bytes(packet->data);
      BytesView left = again;
      const auto written = take_packet(left);
      ASSERT(written && *written && is_whole(**written, checksum) && (*written)->data == packet->data);
    }
    (void)is_whole(*packet, checksum);
  }
  return 0;
}
