// The readers of calls, outcomes and pages take any bytes, and what they have read is written as protobuf writes it.
#include "engine/base/assert.h"
#include "services/keys/commands/call_format.h"
#include "services/keys/store/page.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::keys;
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  if (const Result<Calls> calls = Calls::in(bytes)) {
    Bytes written;
    calls->append_to(written, proto::Entry::kCallsFieldNumber);
    proto::Entry entry;
    ASSERT(entry.ParseFromString(written) && entry.SerializeAsString() == written);
    ASSERT(std::ranges::equal(entry.calls().requests(), calls->requests) && entry.calls().seed() == calls->seed);
  }
  if (Outcome outcome; outcome.decode(bytes)) {
    proto::Outcome generated;
    ASSERT(generated.ParseFromString(outcome.encode()));
    // These fields are not in the order of their numbers. That stays, since replicas of all releases store outcomes.
    const bool is_in_order = !(outcome.has_invalidations && outcome.lacks_replies());
    ASSERT(is_in_order ? generated.SerializeAsString() == outcome.encode()
                       : std::ranges::is_permutation(generated.SerializeAsString(), outcome.encode()));
    ASSERT(generated.replies() == outcome.replies && generated.version() == outcome.version);
  }
  if (const Result<Page> page = Page::decode(Bytes(bytes))) {
    size_t content_bytes = 0;
    for (size_t i = 0; i < page->size(); ++i) content_bytes += page->key(i).size() + page->at(i).value.size();
    ASSERT(content_bytes == page->content_bytes());
  }
  return 0;
}
