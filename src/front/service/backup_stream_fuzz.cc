#include "engine/base/assert.h"
#include "front/service/backup_stream.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  BackupDecoder decoder;
  size_t decoded_bytes = 0;
  for (const BytesView piece : {bytes.substr(0, size / 2), bytes.substr(size / 2)}) {
    decoder.feed(Bytes(piece));
    while (const std::optional<BackupRecordView> record = decoder.next().value_or(std::nullopt)) {
      decoded_bytes += record->item.size() + record->value.size();
      if (const Result<BackupPair> pair = BackupPair::decode(record->value))
        ASSERT(pair->key.size() + pair->value.size() < record->value.size());
    }
  }
  ASSERT(decoded_bytes <= size);
  return 0;
}
