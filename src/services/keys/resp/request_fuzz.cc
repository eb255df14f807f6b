// The readers of requests and replies take any bytes, and a request reads as it was written.
#include "engine/base/assert.h"
#include "services/keys/resp/glob.h"
#include "services/keys/resp/number.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/value.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::keys::resp;
  const BytesView all(reinterpret_cast<const char*>(data), size);
  BytesView in = all;
  (void)take_value(in);
  (void)matches(all.substr(0, size / 2), all.substr(size / 2));
  (void)add_decimals(all.substr(0, size / 2), all.substr(size / 2));
  in = all;
  const auto packed = RequestReader(size).take(in);
  if (!packed || !*packed) return 0;
  // The same when it arrives byte by byte.
  RequestReader slow(size);
  std::optional<Bytes> again;
  in = all.substr(0, 0);
  for (; !again; again = slow.take(in).value()) in = BytesView(in.data(), in.size() + 1);
  ASSERT(again == *packed);
  std::vector<BytesView> arguments;
  unpack(**packed, arguments);
  ASSERT(!arguments.empty());
  Bytes written;
  write_request(arguments, written);
  in = written;
  ASSERT(RequestReader(written.size()).take(in).value() == **packed && in.empty());
  return 0;
}
