// The decoder of STOMP takes any bytes, and no header of a message begins another frame when it is delivered.
#include "engine/base/assert.h"
#include "services/queues/stomp/headers.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::queues;
  BytesView in(reinterpret_cast<const char*>(data), size);
  const auto frame = stomp::FrameDecoder().take(in, stomp::Version::v1_2);
  if (!frame || !*frame) return 0;
  (void)stomp::queue_arguments(**frame);
  auto sent = stomp::Sent::from(**frame, {});
  if (!sent) return 0;
  const Bytes properties = sent->properties.encode();
  sent->message.properties = properties;
  stomp::Frame message{.command = "MESSAGE"};
  ASSERT(stomp::add_message(sent->message, message));
  const auto version = static_cast<stomp::Version>(size % 3);
  Bytes out;
  message.append_to(out, version);
  BytesView rest = out;
  const stomp::Frame again = *stomp::FrameDecoder().take(rest, version).value();
  ASSERT(rest.empty() && again.body == (*frame)->body && again.headers.size() == message.headers.size());
  return 0;
}
