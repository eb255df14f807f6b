// The decoders of AMQP 1.0 take any bytes, and a message that is accepted is one again when it is delivered.
#include "engine/base/assert.h"
#include "services/queues/amqp1/sections.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::queues;
  const BytesView in(reinterpret_cast<const char*>(data), size);
  if (const auto frame = amqp1::Frame::decode(in); frame && *frame)
    for (const amqp1::Value& field : (*frame)->performative.items()) (void)field.has_symbol("topic");
  auto arrived = amqp1::Arrived::decode(in, {1'000'000});
  if (!arrived || arrived->message.group.size() > UINT8_MAX) return 0;
  if (size % 2 == 0) note_death(arrived->message, {.queue = "q", .reason = "expired"}, arrived->properties);
  const Bytes properties = arrived->properties.encode();
  arrived->message.properties = properties;
  if (size % 3 != 0) arrived->message.envelope = arrived->envelope;
  const Bytes delivered = amqp1::sections_of(arrived->message.encode(), 1, true).value();
  ASSERT(amqp1::Arrived::decode(delivered, {}).value().message.body == arrived->message.body);
  return 0;
}
