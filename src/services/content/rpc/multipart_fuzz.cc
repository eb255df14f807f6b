#include "engine/base/assert.h"
#include "services/content/rpc/multipart.h"

/// The parts of any bytes, and whether they are refused, are the same however the bytes are cut.
using namespace asterism;
using content::rpc::MultipartDecoder;

struct Decoded {
  std::vector<std::pair<content::rpc::Part, Bytes>> parts;
  bool is_refused = false, has_ended = false;

  bool operator==(const Decoded&) const = default;
};

static Decoded decode(BytesView body, size_t piece_bytes) {
  using Event = MultipartDecoder::Event;
  MultipartDecoder decoder("b");
  Decoded all;
  while (true) {
    const Result<Event> event = decoder.next();
    all.is_refused = !event;
    all.has_ended = event == Event::end;
    if (all.is_refused || all.has_ended || (event == Event::needs_input && body.empty())) return all;
    if (event == Event::part) all.parts.emplace_back(decoder.part(), "");
    if (event == Event::bytes) {
      ASSERT(!all.parts.empty() && !decoder.bytes().empty());
      all.parts.back().second += decoder.bytes();
    }
    if (event != Event::needs_input) continue;
    decoder.feed(Bytes(body.substr(0, piece_bytes)));
    body.remove_prefix(std::min(piece_bytes, body.size()));
  }
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  // The highest bytes stand for what a fuzzer would take long to find.
  constexpr BytesView words[] = {"\r\n--b",     "\r\n\r\n", "\r\nContent-Type: ", "\r\nContent-Disposition: a; ",
                                 "filename=\"", "\r\n",     "name=\"f?mode=",     "&mtime=1&mtime-nsecs="};
  Bytes body = "--b";
  for (size_t i = 1; i < size; ++i)
    body += data[i] >= 0xe0 ? Bytes(words[data[i] % 8]) : Bytes(1, static_cast<char>(data[i]));
  ASSERT(decode(body, body.size()) == decode(body, data[0] % 9 + 1));
  (void)content::rpc::boundary_of("multipart/form-data;" + body);
  return 0;
}
