#include "services/content/rpc/reply.h"

#include <boost/json/serialize.hpp>

#include "engine/base/utf8.h"

namespace asterism::content::rpc {

namespace {

constexpr const char* error_trailer = "X-Stream-Error";
constexpr size_t trailer_bytes_max = 2000;  // Go's client refuses a trailer that is longer than its buffer

/// Kubo answers every failed command with 500. The two others let a client or a proxy see what a retry can mend.
int status_of(const Error& error) {
  if (error.code == ErrorCode::unauthorized) return 403;
  return error.code == ErrorCode::unavailable || error.code == ErrorCode::overloaded ? 503 : 500;
}

/// Go's client refuses control characters in a header.
std::string trailer_value(std::string_view message) {
  std::string value(cut_utf8(to_utf8(message), trailer_bytes_max));
  std::ranges::replace_if(value, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  return value;
}

}  // namespace

std::string json_text(const json::value& value) { return to_utf8(json::serialize(value)); }

HttpResponse error_response(int status, std::string_view message) {
  constexpr int normal = 0, of_client = 1;  // after the second, `ipfs` points to its help
  const json::object error{{"Message", message}, {"Code", status == 400 ? of_client : normal}, {"Type", "error"}};
  return HttpResponse::json(status, json_text(error) + '\n');
}

void Reply::set_stream(std::string_view content_type, std::optional<uint64_t> size) {
  ASSERT(buffer_.empty() && exchange_.status() == 0);
  headers_ = {
      {"Content-Type", std::string(content_type)}, {"X-Stream-Output", "1"}, {"X-Content-Type-Options", "nosniff"}};
  if (size) headers_.emplace_back("X-Content-Length", std::to_string(*size));
}

void Reply::add(const json::object& line) { add_bytes(json_text(line) + '\n'); }

void Reply::add_bytes(Bytes bytes) {
  if (buffer_.empty()) {
    buffer_ = std::move(bytes);
  } else {
    buffer_ += bytes;
  }
}

Task<Status> Reply::send(json::object line) { return send_bytes(json_text(std::move(line)) + '\n'); }

Task<Status> Reply::send_bytes(Bytes bytes) {
  add_bytes(std::move(bytes));
  if (is_full()) co_return co_await flush();
  co_return Status();
}

Task<Status> Reply::flush() {
  if (exchange_.status() == 0) {
    HttpResponse head{.status = 200, .headers = headers_, .body = {}};
    head.headers.emplace_back("Trailer", error_trailer);
    CO_TRY_STATUS(co_await exchange_.begin(std::move(head), std::nullopt));
  }
  co_return co_await exchange_.write(std::exchange(buffer_, {}));
}

Task<Status> Reply::finish(Status outcome) {
  const bool has_begun = exchange_.status() != 0;
  if (outcome && has_begun) co_return co_await flush();
  if (outcome) co_return co_await exchange_.respond({.status = 200, .headers = headers_, .body = std::move(buffer_)});
  HttpResponse refusal = error_response(status_of(outcome.error()), outcome.error().message);
  if (!has_begun) co_return co_await exchange_.respond(std::move(refusal));
  if (has_error_line_) add_bytes(std::move(refusal.body));
  exchange_.set_trailer({{error_trailer, trailer_value(outcome.error().message)}});
  co_return co_await flush();
}

}  // namespace asterism::content::rpc
