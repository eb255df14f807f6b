// The decoders take any bytes.
#include "engine/base/assert.h"
#include "services/databases/protocol/messages.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::databases;
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  (void)decode_row(bytes);
  (void)decode_error(bytes);
  (void)decode_replayed(bytes);
  (void)parse_last_switch(bytes);
  (void)WalData::decode(bytes);
  for (const char* verb : {"", "START_REPLICATION ", "TIMELINE_HISTORY "})
    (void)ReplicationCommand::decode(verb + Bytes(bytes));
  if (const auto position = parse_position(bytes)) ASSERT(*parse_position(position_text(*position)) == *position);
  EarlyCommits().scan(bytes);

  AnswerCounter in_halves;
  const uint64_t first = in_halves.scan(bytes.substr(0, size / 2)).requests;
  const uint64_t second = in_halves.scan(bytes.substr(size / 2)).requests;
  ASSERT(first + second == AnswerCounter().scan(bytes).requests);
  return 0;
}
