// The decoders of PostgreSQL's protocol take any bytes.
#include "engine/base/assert.h"
#include "services/streams/postgres/client_messages.h"
#include "services/streams/postgres/parameters.h"
#include "services/streams/types/described_types.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::streams;
  using namespace asterism::streams::postgres;
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  (void)first_message(bytes, 100);
  (void)first_frame(bytes, 0, login_message_bytes_max);
  (void)StartPacket::decode(bytes);
  (void)StartPacket::decode(Bytes("\0\3\0\0", 4) + Bytes(bytes));
  (void)decode_options(bytes);
  (void)SaslStart::decode(bytes);
  (void)decode_text(bytes);
  (void)Subject::decode(bytes);
  (void)ExecuteRequest::decode(bytes);
  if (const auto parse = ParseRequest::decode(bytes)) ASSERT(encode(*parse).ends_with(bytes));
  if (const auto bound = BindRequest::decode(bytes)) ASSERT(BindRequest::decode(encode(*bound).substr(5)).has_value());
  if (bytes.empty()) return 0;

  const BytesView rest = bytes.substr(1);
  (void)Reply().add({.type = bytes[0], .body = rest});
  const DescribedType& type = described_types()[data[0] % described_types().size()];
  for (const bool is_binary : {false, true}) {
    (void)decode_parameter(type.oid, is_binary, rest);
    (void)decode_parameter(type.array_oid, is_binary, rest);
  }
  (void)decode_parameter(type.array_oid, false, "{" + Bytes(rest) + "}");
  return 0;
}
