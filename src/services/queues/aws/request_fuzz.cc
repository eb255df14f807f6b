// Any body is a request or a fault, whose parameters can be checked and echoed; any JSON is a filter policy or none.
#include <boost/json.hpp>

#include "engine/base/assert.h"
#include "services/queues/aws/envelope.h"
#include "services/queues/aws/filter_policy.h"
#include "services/queues/aws/queue_attributes.h"
#include "services/queues/aws/signature.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::queues::aws;
  HttpRequest http;
  http.body.assign(reinterpret_cast<const char*>(data), size);
  http.headers.emplace_back("Authorization", "AWS4-HMAC-SHA256 " + http.body);
  if (http.body.starts_with('{')) http.headers.emplace_back("X-Amz-Target", "AmazonSQS.Any");
  if (const auto signature = Signature::in(http)) (void)signature->compute(http, "secret");
  Request request;
  if (const auto decoded = request.decode(http); !decoded) {
    ASSERT(request.answer(decoded.error(), "id").status == 400);
    return 0;
  }
  (void)request.answer(request.parameters, "id");
  (void)attributes_in(request.parameters, false);
  QueueAttributes attributes("q.fifo", "");
  if (attributes.set(Parameters(request.parameters).pairs("Attributes"), true, {})) (void)attributes.redrive();
  (void)check_filter_policy(request.parameters, true);
  const json::value nested = with_dots_nested(request.parameters);
  (void)FilterSubject(nested.get_object()).matches(request.parameters);
  return 0;
}
