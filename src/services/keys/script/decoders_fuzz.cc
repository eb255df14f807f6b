// Decodes the input as JSON, as MessagePack and by a format of `struct`, and matches it as a pattern. What can be
// decoded is encoded again. The reply must be the same in a second run.
#include "engine/base/assert.h"
#include "services/keys/script/test_rig.h"

using namespace asterism;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr BytesView source = R"(
    local input = ARGV[1]
    local format, rest = input:sub(1, 6), input:sub(7)
    local function json() return cjson.encode(cjson.decode(input)) end
    local function msgpack() return cmsgpack.pack(cmsgpack.unpack(input)) end
    local function fields() return struct.pack(format, struct.unpack(format, rest)) end
    local function pattern() return rest:gsub(format, '%1') end
    return {{pcall(json)}, {pcall(msgpack)}, {pcall(fields)}, {pcall(pattern)}})";
  keys::script::ScriptRig rig{.arguments = {BytesView(reinterpret_cast<const char*>(data), size)}, .budget = 1'000'000};
  const Bytes reply = rig.eval(source);
  ASSERT(reply.starts_with("*4\r\n") || reply.starts_with("stopped: the script exceeded"));
  ASSERT(rig.eval(source) == reply);
  return 0;
}
