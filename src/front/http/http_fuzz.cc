// The first byte says how the rest arrives in pieces. Whatever decodes must be the same however it arrives, and what a
// response is encoded to must decode.
#include "engine/base/assert.h"
#include "front/http/http_message.h"

using namespace asterism;

namespace {

constexpr HttpLimits limits{.head_bytes_max = 2048, .body_bytes_max = 1024};

struct Outcome {
  bool done = false;
  HttpRequest request;
  size_t left = 0;
};

Outcome decode(BytesView input, size_t piece) {
  HttpRequestDecoder decoder(limits);
  Outcome outcome;
  Bytes in;
  while (!input.empty() && !decoder.done()) {
    const size_t size = std::min(piece, input.size());
    in += input.substr(0, size);
    input.remove_prefix(size);
    if (!decoder.feed(in)) {
      const int status = decoder.error_status();
      ASSERT(status == 400 || status == 413 || status == 431 || status == 501);
      return outcome;
    }
    ASSERT(decoder.done() || in.size() <= limits.head_bytes_max);
  }
  if (!decoder.done()) return outcome;
  outcome.done = true;
  outcome.left = in.size() + input.size();
  outcome.request = decoder.take();
  ASSERT(outcome.request.body.size() <= limits.body_bytes_max && outcome.request.path.starts_with('/'));
  return outcome;
}

/// The body, taken away while it arrives, of a request that is whole.
std::optional<Bytes> decode_streamed(BytesView input, size_t piece) {
  HttpLimits streamed = limits;
  streamed.streamed_path = "/";
  HttpRequestDecoder decoder(streamed);
  Bytes in, body;
  while (!input.empty() && !decoder.done()) {
    const size_t size = std::min(piece, input.size());
    in += input.substr(0, size);
    input.remove_prefix(size);
    if (!decoder.feed(in)) return std::nullopt;
    body += decoder.take_body();
  }
  if (!decoder.done()) return std::nullopt;
  ASSERT(decoder.streamed() && decoder.take().body.empty());
  return body;
}

std::optional<HttpResponse> decode_response(BytesView input, size_t piece) {
  HttpResponseDecoder decoder(limits);
  Bytes in;
  for (size_t offset = 0; offset < input.size(); offset += piece) {
    in += input.substr(offset, piece);
    if (!decoder.feed(in)) return std::nullopt;
  }
  if (!decoder.end()) return std::nullopt;
  return decoder.take();
}

void check_request(BytesView input, size_t piece) {
  const Outcome whole = decode(input, input.size() + 1);
  const Outcome pieces = decode(input, piece);
  ASSERT(whole.done == pieces.done);
  if (whole.done) {
    ASSERT(whole.left == pieces.left && whole.request.path == pieces.request.path);
    ASSERT(whole.request.headers == pieces.request.headers && whole.request.body == pieces.request.body);
    ASSERT(whole.request.query == pieces.request.query && whole.request.keep_alive == pieces.request.keep_alive);
  }
  if (pieces.done) ASSERT(decode_streamed(input, piece) == pieces.request.body);
}

void check_response(BytesView input, size_t piece) {
  const std::optional<HttpResponse> response = decode_response(input, input.size() + 1);
  const std::optional<HttpResponse> cut_response = decode_response(input, piece);
  ASSERT(response.has_value() == cut_response.has_value());
  if (!response) return;
  ASSERT(response->headers == cut_response->headers && response->body == cut_response->body);
  Bytes encoded = encode_response({200, {}, response->body}, false, true, WallTime{0});
  HttpResponseDecoder again(limits);
  ASSERT(again.feed(encoded) && again.done() && again.take().body == response->body);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const BytesView input(reinterpret_cast<const char*>(data + 1), size - 1);
  const size_t piece = size_t{1} + data[0];
  // Random bytes seldom form a head that announces chunks.
  for (const Bytes head : {"", "PUT / HTTP/1.1\r\nHost: n\r\nTransfer-Encoding: chunked\r\n\r\n"})
    check_request(head + Bytes(input), piece);
  for (const Bytes head : {"", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"})
    check_response(head + Bytes(input), piece);
  return 0;
}
