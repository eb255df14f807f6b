#include "services/log/kafka/messages/all.h"

#include "engine/base/assert.h"

namespace asterism::kafka {

Result<RequestHeader> decode_header(BytesView& in) {
  // The client's id never became a text of the flexible form.
  Decoder fixed(in, 0, false);
  RequestHeader header;
  fixed(header.api_key, header.api_version, header.correlation_id);
  if (fixed.failed()) return fail(ErrorCode::corrupt, "a request without a whole header");
  const Api* api = find_api(header.api_key);
  if (api == nullptr || header.api_version < api->oldest || header.api_version > api->newest) return header;
  fixed(header.client_id);
  in = fixed.rest();
  if (api->flexible(header.api_version)) {
    Decoder tags(in, 0, true);
    tags.tagged([](auto&&) {});
    in = tags.rest();
    if (tags.failed()) return fail(ErrorCode::corrupt, "a request without a whole header");
  }
  if (fixed.failed()) return fail(ErrorCode::corrupt, "a request without a whole header");
  return header;
}

void encode_header(const RequestHeader& header, Bytes& out) {
  const Api* api = find_api(header.api_key);
  ASSERT(api != nullptr);
  Encoder(out, 0, false)(header.api_key, header.api_version, header.correlation_id, header.client_id);
  if (api->flexible(header.api_version)) out.push_back('\0');
}

/// ApiVersions has the old header in every version, because its client does not know yet what the server understands.
static bool has_tags(ApiKey api, int16_t version) {
  return api != ApiKey::api_versions && find_api(static_cast<int16_t>(api))->flexible(version);
}

void encode_response_header(ApiKey api, int16_t version, int32_t correlation_id, Bytes& out) {
  ByteWriter(out).u32_be(static_cast<uint32_t>(correlation_id));
  if (has_tags(api, version)) out.push_back('\0');
}

Result<int32_t> decode_response_header(ApiKey api, int16_t version, BytesView& in) {
  const bool flexible = has_tags(api, version);
  Decoder header(in, version, flexible);
  int32_t correlation_id = 0;
  header(correlation_id);
  if (flexible) header.tagged([](auto&&) {});
  in = header.rest();
  if (header.failed()) return fail(ErrorCode::corrupt, "a response without a whole header");
  return correlation_id;
}

template <class Message>
Result<Message> decode(BytesView in, int16_t version) {
  const Api* api = find_api(static_cast<int16_t>(Message::api));
  Decoder decoder(in, version, api->flexible(version));
  Message message;
  decoder(message);
  if (decoder.failed()) return fail(ErrorCode::corrupt, "a malformed {} message of version {}", api->name, version);
  return message;
}

template <class Message>
void encode(Message& message, int16_t version, Bytes& out) {
  Encoder(out, version, find_api(static_cast<int16_t>(Message::api))->flexible(version))(message);
}

void encode(FetchResponse& message, int16_t version, BufferWriter& out) {
  Encoder(out, version, find_api(static_cast<int16_t>(ApiKey::fetch))->flexible(version))(message);
}

#define BOTH_WAYS(Message, ...)                                             \
  template Result<Message##Request> decode(BytesView in, int16_t version);  \
  template Result<Message##Response> decode(BytesView in, int16_t version); \
  template void encode(Message##Request&, int16_t version, Bytes& out);     \
  template void encode(Message##Response&, int16_t version, Bytes& out);

KAFKA_APIS(BOTH_WAYS)

#undef BOTH_WAYS

}  // namespace asterism::kafka
