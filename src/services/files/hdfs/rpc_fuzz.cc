#include "engine/base/assert.h"
#include "services/files/hdfs/rpc.h"

using namespace asterism;
using namespace asterism::hdfs;

namespace {

/// How a connection begins: version 9, no authentication, and the context of a user.
const Bytes beginning("hrpc\x09\x00\x00\x00\x00\x00\x0b\x04\x08\x02\x18\x05\x05\x12\x03\x0a\x01u", 22);

struct Outcome {
  std::vector<RpcCall> calls;
  Bytes answers;
  bool open = true;
};

struct StillClock final : Clock {
  Instant now() const override { return {}; }
  WallTime wall_now() const override { return {}; }
};

Outcome receive(BytesView in, size_t step, bool with_logins) {
  static const AccessState nobody;
  static const StillClock clock;
  static const Tokens tokens(nobody, clock);
  Outcome outcome;
  RpcConnection connection = with_logins ? RpcConnection(tokens, "nonce") : RpcConnection();
  for (; !in.empty() && outcome.open; in.remove_prefix(std::min(step, in.size())))
    outcome.open = connection.receive(in.substr(0, step), outcome.calls, outcome.answers).has_value();
  return outcome;
}

/// It does not matter how the bytes of a connection are cut.
void check(BytesView in, bool with_logins) {
  const Outcome whole = receive(in, in.size(), with_logins), cut = receive(in, 1 + in.size() / 7, with_logins);
  ASSERT(whole.open == cut.open && whole.answers == cut.answers && whole.calls.size() == cut.calls.size());
  for (size_t i = 0; i < whole.calls.size(); ++i) ASSERT(whole.calls[i].request == cut.calls[i].request);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView in(reinterpret_cast<const char*>(data), size);
  check(in, false);
  Bytes framed = beginning;
  ByteWriter(framed).u32_be(static_cast<uint32_t>(size));
  check(framed + Bytes(in), false);
  // Before the login, where one is needed.
  framed = Bytes("hrpc\x09\x00\xdf", 7);
  ByteWriter(framed).u32_be(static_cast<uint32_t>(size));
  check(framed + Bytes(in), true);
  return 0;
}
