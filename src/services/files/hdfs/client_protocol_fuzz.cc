#include "engine/base/assert.h"
#include "services/files/hdfs/client_protocol.h"

using namespace asterism;
using namespace asterism::hdfs;

namespace {

/// What was understood can be said again, and is then understood as the same.
template <class... Calls>
void check_each(BytesView in, const std::variant<Calls...>*) {
  const auto check = [in](std::string_view method) {
    const auto call = decode_call(method, in);
    if (!call) return;
    const Bytes said = std::visit([](const auto& known) { return known.request.SerializeAsString(); }, **call);
    const auto heard = decode_call(method, said);
    ASSERT(heard.has_value());
    ASSERT(said == std::visit([](const auto& known) { return known.request.SerializeAsString(); }, **heard));
  };
  (check(Calls::method), ...);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  check_each({reinterpret_cast<const char*>(data), size}, static_cast<const ClientCall*>(nullptr));
  return 0;
}
