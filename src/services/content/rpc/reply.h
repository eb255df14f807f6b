// The answer to a command: lines of JSON or a stream of bytes, and an error at any point.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "front/http/http_exchange.h"

namespace asterism::content::rpc {

namespace json = boost::json;

/// Bytes that are no UTF-8 become U+FFFD.
std::string json_text(const json::value& value);
/// With Kubo's JSON as its body.
HttpResponse error_response(int status, std::string_view message);

/// Nothing is sent before flush(), so a command that fails early answers with an error's status. A later error is sent
/// in the trailer X-Stream-Error. Errors of the tasks: those of HttpExchange::write.
class Reply {
 public:
  static constexpr size_t buffer_bytes = 64 << 10;

  /// The exchange must outlive it.
  explicit Reply(HttpExchange& exchange) : exchange_(exchange) {}

  /// Makes it a stream of bytes. Clients show progress by `size`. Only before anything was added.
  void set_stream(std::string_view content_type, std::optional<uint64_t> size = {});
  /// A late error is then a last line too, for clients that read no trailers.
  void end_with_error_line() { has_error_line_ = true; }

  /// These two may be called while flush() runs.
  void add(const json::object& line);
  void add_bytes(Bytes bytes);
  /// These two also flush a full buffer.
  Task<Status> send(json::object line);
  Task<Status> send_bytes(Bytes bytes);
  bool is_full() const { return buffer_.size() >= buffer_bytes; }
  Task<Status> flush();

  /// Once, with the command's outcome.
  Task<Status> finish(Status outcome);

 private:
  HttpExchange& exchange_;
  HttpHeaders headers_{{"Content-Type", "application/json"}, {"X-Chunked-Output", "1"}};
  Bytes buffer_;
  bool has_error_line_ = false;
};

}  // namespace asterism::content::rpc
