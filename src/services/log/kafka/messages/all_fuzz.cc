#include "engine/base/assert.h"
#include "services/log/kafka/messages/all.h"
#include "services/log/records/batch_packer.h"
#include "services/log/records/record_scan.h"

using namespace asterism;
using namespace asterism::kafka;

namespace {

/// What was understood can be said in every version, and is then understood as the same.
template <class Message>
void check(BytesView in, int16_t version) {
  const auto message = decode<Message>(in, version);
  if (!message) return;
  const Api& api = *find_api(static_cast<int16_t>(Message::api));
  for (int16_t other = api.oldest; other <= api.newest; ++other) {
    Message copy = *message;  // which loses what that version does not have
    Bytes said, again;
    encode(copy, other, said);
    auto heard = decode<Message>(said, other);
    ASSERT(heard.has_value());
    encode(*heard, other, again);
    ASSERT(said == again);
  }
}

/// Records that are taken from producers can be read by consumers.
void check_records(BytesView in) {
  const auto header = read_batch_header(in);
  if (!header || header->bytes > in.size()) return;
  Bytes batch(in.substr(0, header->bytes));
  number_batch(batch, header->producer_id, header->producer_epoch, header->base_sequence);  // for the checksum
  RecordScan scan(*header, batch, 1 << 20);
  if (header->base_offset >= 0 && header->base_offset < 100) scan.sample(1, 2);
  Result<bool> more = true;
  while (more && *more) more = scan.step();
  ASSERT(!more || read_records(batch).has_value());
  if (header->base_offset < 0 || header->base_offset >= 100) return;
  const auto clipped = clip_batch(*header, batch, static_cast<uint64_t>(header->base_offset));
  ASSERT(!more || read_records(*clipped)->size() == static_cast<size_t>(header->records));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  BytesView in(reinterpret_cast<const char*>(data), size);
  check_records(in);
  const auto header = decode_header(in);
  if (!header || find_api(header->api_key) == nullptr) return 0;
  const Api& api = *find_api(header->api_key);
  if (header->api_version < api.oldest || header->api_version > api.newest) return 0;
#define CHECK_REQUEST(Name, ...) \
  if (api.key == Name##Request::api) check<Name##Request>(in, header->api_version);
  KAFKA_APIS(CHECK_REQUEST)
  return 0;
}
