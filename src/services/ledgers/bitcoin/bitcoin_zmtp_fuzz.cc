// A subscriber that sends its bytes in pieces is answered as one that sends them at once.
#include "engine/base/assert.h"
#include "services/ledgers/bitcoin/zmtp.h"

using namespace asterism;
using namespace asterism::bitcoin::zmtp;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const size_t piece = data[0] + size_t{1};
  // Most inputs would never get past the greeting.
  const Bytes input = greeting() + Bytes(reinterpret_cast<const char*>(data + 1), size - 1);
  Subscriber whole, pieces;
  Bytes whole_answer, answer;
  const Status at_once = whole.receive(input, whole_answer);
  Status status;
  for (size_t at = 0; at < input.size() && status; at += piece)
    status = pieces.receive(BytesView(input).substr(at, piece), answer);
  ASSERT(at_once.has_value() == status.has_value());
  ASSERT(answer == whole_answer);
  ASSERT(whole.wants("hashblock") == pieces.wants("hashblock"));
  return 0;
}
