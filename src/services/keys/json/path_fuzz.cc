// Any text is a path or gets an error reply, and a path matches only values of the document. The text behind a line
// feed is the document, if it is JSON; what is written of it is read as the same again.
#include "engine/base/assert.h"
#include "services/keys/json/match.h"

namespace {

// clang-format off
constexpr asterism::BytesView tokens[] = {
    ".", "..", "[", "]", "[?", "(", ")", "*", "a", "b", "'a'", "\"b\"", "0", "-1", "1.5", ":", ",", "@", "$", "==",
    "<", "!", "&&", "||", "null", "9223372036854775807", "-9223372036854775808", "[?@.a", "[*]", ".a", "\\", " "};
// clang-format on

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::keys::documents;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  keys::Budget budget;
  Result<Value> document = parse(input.substr(input.find('\n') + 1), budget);
  if (!document) document = parse(R"({"a":[0,1.5,{"a":"a","b":[null,true]}],"b":{"a":{"b":-1}}})", budget);
  ASSERT(parse(text_of(*document, budget).value(), budget).value() == *document);

  // Random bytes are seldom a path, so each also chooses a token.
  Bytes of_tokens = "$";
  for (const char byte : input.substr(0, size % 16))
    of_tokens += tokens[static_cast<uint8_t>(byte) % std::size(tokens)];
  for (const BytesView text : {input.substr(0, input.find('\n')), BytesView(of_tokens)}) {
    keys::Budget of_path;
    const Result<Path> path = Path::parse(text, of_path);
    ASSERT(path || path.error().message.starts_with("ERR "));
    if (!path) continue;
    const Matches matches = match(path->steps, *document, of_path).value_or(Matches());
    ASSERT(!path->is_definite() || matches.size() <= 1);
    for (const Match& each : matches)
      ASSERT((each.value == &*document) == (each.depth == 0) && each.depth <= depth_max);
  }
  return 0;
}
