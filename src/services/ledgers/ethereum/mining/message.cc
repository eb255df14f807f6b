#include "services/ledgers/ethereum/mining/message.h"

namespace asterism::ledgers::mining {
namespace {

struct Envelope {
  Message message{};
  void fields(auto& io) { io(message); }
};

}  // namespace

Bytes encode_message(Message message) {
  const Bytes record = encode_record(Envelope{std::move(message)});
  Bytes bytes;
  ByteWriter(bytes).u32_be(static_cast<uint32_t>(record.size()));
  return bytes += record;
}

Result<std::optional<ReceivedMessage>> parse_message(BytesView received) {
  ByteReader in(received);
  const uint32_t size = in.u32_be();
  if (in.failed()) return std::nullopt;
  if (size == 0 || size > message_bytes_max) return fail(ErrorCode::corrupt, "a message of {} bytes", size);
  const BytesView record = in.raw(size);
  if (in.failed()) return std::nullopt;
  TRY(Envelope envelope, decode_record<Envelope>(record));
  return ReceivedMessage{std::move(envelope.message), received.size() - in.remaining()};
}

}  // namespace asterism::ledgers::mining
