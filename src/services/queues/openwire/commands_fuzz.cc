// The decoder of OpenWire takes any bytes, and a message that it accepts can be stored, delivered and sent again.
#include "engine/base/assert.h"
#include "services/queues/openwire/test_commands.h"
#include "services/queues/openwire/translation.h"

namespace asterism::queues::openwire {

static void pass_on(const JmsMessage& sent) {
  const Result<Arrived> arrived = Arrived::from(sent, {});
  if (!arrived) return;
  const Bytes properties = arrived->properties.encode();
  Message stored = arrived->message();
  stored.properties = properties;
  Leaving leaving;
  ASSERT(leaving.read(stored));
  leaving.message.id.key = test_key(1);
  const Bytes frame = frame_of(leaving.message);
  const JmsMessage again = std::get<JmsMessage>(Command::decode({.bytes = frame}).value().body);
  ASSERT(again.type == sent.type && again.content == leaving.message.content);
  if (!again.properties) return;
  // A name grows when its malformed bytes are replaced.
  const Result<FieldTable> read = decode_map(*again.properties);
  ASSERT(read || read.error().code == ErrorCode::too_large);
}

}  // namespace asterism::queues::openwire

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::queues::openwire;
  const BytesView in(reinterpret_cast<const char*>(data), size);
  const auto command = Command::decode({.bytes = in});
  if (command && command->support)
    if (const auto* sent = std::get_if<JmsMessage>(&command->body)) pass_on(*sent);
  // Few inputs are whole messages.
  pass_on({.properties = in});
  for (const Type type : {Type::text_message, Type::bytes_message})
    pass_on({.type = type, .is_compressed = size % 2 == 0, .content = in});
  return 0;
}
