#include "front/http/http_client.h"

#include "engine/base/ascii.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"

namespace asterism {
namespace {

constexpr size_t response_read_size = 64 << 10;

std::string host_of(const HttpCall& call) { return call.host.empty() ? call.to.to_string() : call.host; }

/// Connects if `stream` is null. Takes the call's body.
Task<Result<HttpResponse>> exchange(Network& network, HttpCall& call, std::unique_ptr<Stream>& stream,
                                    bool keep_alive) {
  if (!stream) {
    CO_TRY(stream, co_await connect(network, call.to));
  }
  BufferWriter request;
  Bytes head = encode_request_head(call.method, call.target, host_of(call), call.headers, {.bytes = call.body.size()},
                                   keep_alive);
  if (call.method == HttpMethod::other && !call.other_method.empty())
    head.replace(0, head.find(' '), call.other_method);
  request.tail() = std::move(head);
  request.add(std::move(call.body));
  // A server that refuses early stops reading; what it says still counts.
  (void)co_await write(*stream, request.take());
  HttpResponseDecoder decoder({.body_bytes_max = call.response_bytes_max}, call.method == HttpMethod::head);
  Bytes in;
  while (!decoder.done()) {
    Result<Bytes> bytes = co_await read(*stream, keep_alive ? http_body_read_bytes : response_read_size);
    // Callers take `unavailable` to mean that the request was not sent, and send it elsewhere.
    if (!bytes && bytes.error().code == ErrorCode::unavailable)
      co_return fail(ErrorCode::closed, "{}", bytes.error().message);
    if (!bytes) co_return fail(bytes.error());
    if (bytes->empty()) {
      CO_TRY_STATUS(decoder.end());
      break;
    }
    append_received(in, std::move(*bytes));
    CO_TRY_STATUS(decoder.feed(in));
  }
  co_return decoder.take();
}

/// A server of HTTP/1.1 need not say that it keeps the connection (RFC 9112 section 9.3).
bool stays_open(const HttpResponse& response) {
  const std::string* connection = response.header("Connection");
  if (connection != nullptr && folded(*connection).contains("close")) return false;
  // Any other body ends with its connection.
  return response.status == 204 || response.header("Content-Length") != nullptr ||
         response.header("Transfer-Encoding") != nullptr;
}

}  // namespace

Task<Result<HttpResponse>> http_call(Network& network, HttpCall call) {
  std::unique_ptr<Stream> stream;
  co_return co_await with_timeout(call.limit, exchange(network, call, stream, false));
}

Task<Result<HttpResponse>> http_call(Network& network, HttpCall call, std::unique_ptr<Stream>& kept) {
  std::unique_ptr<Stream> stream = std::move(kept);
  auto response = co_await with_timeout(call.limit, exchange(network, call, stream, true));
  if (response && stays_open(*response)) kept = std::move(stream);
  co_return response;
}

Task<Result<HttpResponse>> HttpConnections::call(HttpCall call) {
  std::erase_if(idle_, [&](const Idle& each) { return clock_.now() - each.since > idle_limit; });
  std::unique_ptr<Stream> stream;
  if (!idle_.empty()) {
    stream = std::move(idle_.back().stream);
    idle_.pop_back();
  }
  auto response = co_await http_call(network_, std::move(call), stream);
  // What has broken this connection has likely broken the others.
  if (!response) idle_.clear();
  if (stream) idle_.push_back({std::move(stream), clock_.now()});
  co_return response;
}

HttpClientExchange::HttpClientExchange(std::unique_ptr<Stream> stream, const HttpCall& call, HttpFraming body)
    : stream_(std::move(stream)),
      limit_(call.limit),
      body_(body),
      decoder_({.body_bytes_max = UINT64_MAX}, call.method == HttpMethod::head) {}

Task<Result<std::unique_ptr<HttpClientExchange>>> HttpClientExchange::begin(Network& network, HttpCall call,
                                                                            HttpFraming body) {
  CO_TRY(auto stream, co_await with_timeout(call.limit, connect_stream(network, call.to)));
  Buffers head;
  head.push_back(encode_request_head(call.method, call.target, host_of(call), call.headers, {.framing = body}));
  CO_TRY_STATUS(co_await with_timeout(call.limit, write_all(*stream, std::move(head))));
  co_return std::unique_ptr<HttpClientExchange>(new HttpClientExchange(std::move(stream), call, body));
}

Task<Status> HttpClientExchange::write(Bytes bytes) {
  ASSERT(body_ == HttpFraming::chunked);
  if (bytes.empty()) co_return Status();
  co_return co_await send(encode_chunk(std::move(bytes)));
}

Task<Status> HttpClientExchange::send(Buffers pieces) {
  if (unwritable_) co_return fail(ErrorCode::closed, "nothing more can be written");
  unwritable_ = true;
  CO_TRY_STATUS(co_await with_timeout(limit_, write_all(*stream_, std::move(pieces))));
  unwritable_ = false;
  co_return Status();
}

Task<Result<HttpResponse>> HttpClientExchange::finish() {
  if (body_ == HttpFraming::chunked) {
    (void)co_await send(pieces_of(Bytes(http_last_chunk)));
  }
  while (!decoder_.head_done()) CO_TRY_STATUS(co_await receive());
  HttpResponse head = decoder_.take();
  begun_ = std::exchange(head.body, {});
  co_return head;
}

Task<Result<Bytes>> HttpClientExchange::read() {
  if (!begun_.empty()) co_return std::exchange(begun_, {});
  while (true) {
    if (Bytes bytes = decoder_.take_body(); !bytes.empty() || decoder_.done()) co_return bytes;
    CO_TRY_STATUS(co_await receive());
  }
}

Task<Status> HttpClientExchange::receive() {
  CO_TRY(Bytes bytes, co_await with_timeout(limit_, read_some(*stream_, response_read_size)));
  if (bytes.empty()) co_return decoder_.end();
  in_ += bytes;
  co_return decoder_.feed(in_);
}

}  // namespace asterism
