// Terms and signals that decode must encode to bytes that decode to the same. Handshakes and epmd take any packet.
#include "engine/base/assert.h"
#include "services/applications/erlang/handshake.h"
#include "services/applications/erlang/signal.h"
#include "services/applications/erlang/term_json.h"

using namespace asterism;
using namespace asterism::applications;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView input{reinterpret_cast<const char*>(data), size};
  if (const auto term = decode_term(input, message_limits)) {
    ASSERT(decode_term(encode_term(*term)).value() == *term);
    (void)term_to_json(*term);
  }
  if (const auto signal = decode_signal(input, message_limits); signal && *signal) {
    Bytes frame;
    encode_signal(**signal, frame);
    ASSERT(decode_signal(frame, envelope_limits).value()->value == (*signal)->value);
  }
  (void)refusal_of(input, "why");
  if (const auto term = term_from_json(input)) ASSERT(term_from_json(term_to_exact_json(*term).value()) == *term);
  (void)decode_port_request(input);
  (void)decode_port_response(input);
  for (Handshake handshake : {Handshake({"a@h", "cookie"}), Handshake({"a@h", "cookie"}, "b@h")})
    for (ByteReader in(input); !in.at_end() && handshake.take(in.sized());) (void)handshake.output();
  return 0;
}
