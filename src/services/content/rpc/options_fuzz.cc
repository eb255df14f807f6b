#include "engine/base/assert.h"
#include "services/content/rpc/add_options.h"

/// Options that are accepted can be imported with. The input is lines, whose first byte chooses the option.
using namespace asterism;
using namespace asterism::content::rpc;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr const char* names[] = {
      "raw-leaves", "inline", "cid-version", "inline-limit", "max-file-links", "max-hamt-fanout", "profile",
      "hash",       "s",      "timeout",     "mode",         "mtime",          "mtime-nsecs"};
  Query query;
  for (BytesView rest(reinterpret_cast<const char*>(data), size); !rest.empty();) {
    const BytesView line = rest.substr(0, rest.find('\n', 1));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const size_t choice = static_cast<uint8_t>(line[0]) % 16;
    query.emplace_back(choice < std::size(names) ? BytesView(names[choice]) : line.substr(1), line.substr(1));
  }
  const Result<Options> options = Options::parse(query, {import_syntax, {.numbers = "mode mtime mtime-nsecs"}});
  if (!options) return 0;
  ASSERT(options->duration("timeout", 0s) >= 0s);
  if (const auto chosen = import_options_of(*options)) ASSERT(chosen->check().has_value());
  if (const auto choice = AttributeChoice::of(*options)) ASSERT(choice->given.mode <= 07777);
  return 0;
}
