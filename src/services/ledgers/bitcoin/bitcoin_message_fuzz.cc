// Any message that decodes must encode to one that decodes to the same.
#include "engine/base/ascii.h"
#include "engine/base/assert.h"
#include "services/ledgers/bitcoin/message.h"

using namespace asterism;
using namespace asterism::bitcoin;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  BytesView input{reinterpret_cast<const char*>(data), size};
  (void)parse_frame(input);
  const std::string_view command = take_until(input, ' ');
  const auto message = decode_message(command, input);
  if (!message || !*message) return 0;
  const Bytes encoded = encode_message(**message);
  const auto frame = parse_frame(encoded);
  ASSERT(frame && *frame && (*frame)->bytes == encoded.size() && (*frame)->command == command);
  const auto again = decode_message((*frame)->command, (*frame)->payload);
  ASSERT(again && *again == *message);
  return 0;
}
