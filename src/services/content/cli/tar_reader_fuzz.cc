#include "engine/base/assert.h"
#include "services/content/cli/tar_reader.h"

/// Each call makes progress, and no entry gets more content than it has announced.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  TarReader reader;
  uint64_t missing = 0;
  for (BytesView input(reinterpret_cast<const char*>(data), size); !input.empty();) {
    const size_t before = input.size();
    const Result<TarReader::Found> found = reader.take(input);
    if (!found) break;
    ASSERT(input.size() < before && found->content.size() <= missing);
    missing = found->entry ? found->entry->bytes : missing - found->content.size();
  }
  return 0;
}
