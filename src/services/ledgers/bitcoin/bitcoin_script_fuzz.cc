// Runs any scripts under any rules. A further rule only ever forbids: what passes under more passes under fewer.
#include "engine/base/assert.h"
#include "services/ledgers/bitcoin/interpreter.h"

using namespace asterism;
using namespace asterism::bitcoin;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ByteReader in({reinterpret_cast<const char*>(data), size});
  const ScriptFlags flags = in.u32_le(), fewer = flags & in.u32_le();
  Transaction transaction{.version = in.u8(), .inputs = {{}}, .outputs = {{}}, .lock_time = in.u32_le()};
  Input& input = transaction.inputs[0];
  input.sequence = in.u32_le();
  const Output spent{.value = coin, .script = Bytes(in.raw(read_size(in)))};
  input.script = in.raw(read_size(in));
  while (!in.at_end()) input.witness.emplace_back(in.raw(read_size(in)));
  if (in.failed()) return 0;
  const Spending spending(transaction, {spent});
  if (verify_input(spending, 0, flags) == ScriptError::ok) {
    ASSERT(verify_input(spending, 0, fewer) == ScriptError::ok);
  }
  return 0;
}
