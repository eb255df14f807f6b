// All that S3 decodes of a request. What a body gives must not depend on how it is cut.
#include "engine/base/assert.h"
#include "engine/base/base64.h"
#include "services/files/s3/bucket_rules.h"
#include "services/files/s3/chunks.h"
#include "services/files/s3/description.h"
#include "services/files/s3/form.h"
#include "services/files/s3/notification_rules.h"
#include "services/files/s3/ownership.h"
#include "services/files/s3/request_facts.h"

using namespace asterism;
using namespace asterism::s3;

namespace {

/// None if the body is refused.
template <class Decoder>
std::optional<Bytes> content_of(Decoder decoder, BytesView body, size_t step) {
  Bytes content;
  for (size_t at = 0; at < body.size(); at += step) {
    Bytes piece(body.substr(at, step));
    if (!decoder.decode(piece)) return std::nullopt;
    content += piece;
  }
  return decoder.finish() ? std::optional(content) : std::nullopt;
}

void decode_head(const Bytes& text) {
  static const AccessState nobody;
  for (const char* scheme : {"AWS ", "AWS4-HMAC-SHA256 Credential="}) {
    HttpRequest http;
    http.path = "/" + text;
    http.headers = {{"Host", text}, {"Authorization", scheme + text}, {"Date", text}, {"x-amz-tagging", text}};
    const Request request(http, "example");
    ASSERT(!find_signer(request, &nobody, {}));
    (void)describe_object(request.headers());
    (void)request_fact(request, {.action = "PutObject", .described_by = &request.headers()}, "s3:" + text);
  }
  (void)check_key(text);
  (void)HttpRange::parse("bytes=" + text);
  (void)parse_basic_time(text);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes text(reinterpret_cast<const char*>(data), size);
  decode_head(text);
  const ChunkSigning signing;
  ASSERT(content_of(ChunkDecoder(std::nullopt), text, 1) == content_of(ChunkDecoder(std::nullopt), text, size + 1));
  (void)content_of(ChunkDecoder(signing), text, size + 1);
  const FormDecoder form = FormDecoder::of_content_type("multipart/form-data; boundary=b").value();
  for (const Bytes& body : {text, "--b\r\n; name=file\r\n\r\n" + text})
    ASSERT(content_of(form, body, 1) == content_of(form, body, body.size() + 1));
  (void)check_form_policy({{"policy", to_base64(text)}}, {});
  (void)parse_version(text);
  (void)CopiedObject::parse(text);
  (void)Ownership::parse("<OwnershipControls><Rule>" + text + "</Rule></OwnershipControls>");
  (void)NotificationRule::parse("<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs:" + text);
  (void)LifecycleRule::check("<LifecycleConfiguration><Rule>" + text + "</Rule></LifecycleConfiguration>");
  if (const auto cors = CorsRules::parse("<CORSConfiguration><CORSRule>" + text + "</CORSRule></CORSConfiguration>"))
    (void)cors->allow(text, "GET", text);
  (void)Digests::decode(text).encode();
  return 0;
}
