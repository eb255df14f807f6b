// The readers of entries, requests and replies take any bytes, and a batch is written as protobuf writes it.
#include "engine/base/assert.h"
#include "front/groups/group_set_format.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::group_set;
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  if (const auto request = entry_request_in(bytes)) ASSERT(request->entry_offset <= size);
  if (const Result<Outcomes> outcomes = Outcomes::in(bytes)) {
    Bytes written;
    for (const Result<Bytes>& outcome : outcomes->values) append_outcome(written, outcome);
    Reply reply;
    ASSERT(parse_into(written, reply) && reply.SerializeAsString() == written);
    ASSERT(std::cmp_equal(reply.outcomes_size(), outcomes->values.size()));
  }
  const Result<EntryView> entry = EntryView::in(bytes);
  if (!entry || !entry->batch) return 0;
  const auto group = static_cast<uint32_t>(size % 3);
  const Bytes written = encode_request(group, *entry->batch);
  Request request;
  Entry generated;
  ASSERT(parse_into(written, request) && request.SerializeAsString() == written && request.group() == group);
  ASSERT(parse_into(request.entry(), generated) && generated.SerializeAsString() == request.entry());
  ASSERT(std::ranges::equal(generated.batch().commands(), entry->batch->commands));
  ASSERT(generated.batch().session() == entry->batch->id.session &&
         generated.batch().since() == entry->batch->id.since);
  ASSERT(written.substr(entry_request_in(written).value().entry_offset) == request.entry());
  return 0;
}
