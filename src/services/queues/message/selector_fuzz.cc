// Any text is a selector or an error, and a selector can be evaluated.
#include "services/queues/message/selector.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::queues;
  static const Bytes properties =
      Properties{.headers = FieldTable{{{"n", Field::of_integer(INT64_MIN)}, {"t", Field::of_text("été")}}}}.encode();
  if (const auto selector = Selector::parse({reinterpret_cast<const char*>(data), size}))
    (void)selector->matches({.properties = properties});
  return 0;
}
