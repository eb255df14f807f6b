// Every decoder of AMQP takes any bytes, and what it accepts can be used and written again.
#include "engine/base/assert.h"
#include "services/queues/amqp/wire.h"
#include "services/queues/message/message.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::queues;
  const BytesView in(reinterpret_cast<const char*>(data), size);
  if (const auto frame = amqp::Frame::decode(in, amqp::frame_bytes_max); frame && *frame) {
    Bytes again;
    (*frame)->append_to(again);
    ASSERT(in.starts_with(again));
  }
  if (const auto method = amqp::Method::decode(in)) {
    Bytes again;
    method->append_to(again, 1);
    ASSERT(amqp::Method::decode((*amqp::Frame::decode(again, SIZE_MAX))->payload)->id == method->id);
  }
  (void)amqp::ContentHeader::decode(in);
  if (const auto table = FieldTable::decode(in)) ASSERT(table->encode() == in);
  if (auto properties = Properties::decode(in)) {
    ASSERT(properties->encode() == in);
    (void)properties->ttl_ms();
    note_death({}, {.queue = "q", .reason = "expired"}, *properties);
    ASSERT(would_circle(*properties, "q") && Properties::decode(properties->encode()));
  }
  if (const auto message = Message::decode(in)) ASSERT(Message::decode(message->encode())->body == message->body);
  return 0;
}
