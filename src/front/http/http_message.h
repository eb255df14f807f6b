// HTTP/1.1 messages and their form on the wire (RFC 9110, RFC 9112), without any input or output.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/buffer.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/ports/network.h"

namespace asterism {

enum class HttpMethod : uint8_t { get, head, post, put, delete_, options, other };
const char* to_string(HttpMethod method);

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

struct HttpRequest {
  HttpMethod method = HttpMethod::get;
  std::string path;                                        // percent-decoded; starts with '/'
  std::vector<std::pair<std::string, std::string>> query;  // decoded, in the order given
  HttpHeaders headers;
  Bytes body;
  bool keep_alive = true;
  Address from;                // set by the server
  std::string other_method{};  // the method's name where `method` is `other`, such as PATCH
  /// The parts of the path, each decoded: "/a%2Fb/" has "a/b" and "".
  std::vector<std::string> segments{};
  /// Set by the server for a handler, and valid while that runs: whether the client has closed its end. It watches from
  /// the first call on, so a handler calls it before it waits.
  std::function<bool()> has_client_gone{};

  /// The first value of that name (not case-sensitive), or null.
  const std::string* header(std::string_view name) const;
  /// The first parameter of that name, or null.
  const std::string* parameter(std::string_view name) const;
};

struct HttpResponse {
  int status = 200;
  /// Beside those that the server writes itself: Content-Length, Connection and Date. 101 has Connection: Upgrade.
  HttpHeaders headers;
  Bytes body;

  const std::string* header(std::string_view name) const;
  static HttpResponse text(int status, std::string body);  // text/plain
  /// `json` is JSON already.
  static HttpResponse json(int status, std::string json);
};

/// False for what a browser sends on behalf of a page from elsewhere: its Origin is not this Host, or the Host is a
/// name that an attacker may point here: not localhost or one of own_host_names(). Other clients send no Origin.
bool is_same_origin(const HttpRequest& request);

/// "Not Found"; "" for codes without a name.
std::string_view http_reason(int status);

/// One range of the header Range (RFC 9110 14.1.2).
struct HttpRange {
  std::optional<uint64_t> first{}, last{};  // without `first`, `last` is the number of bytes at the end

  /// Of "first-last", "first-" or "-count". None if it is malformed. A number beyond 64 bits counts as the largest one.
  static std::optional<HttpRange> parse_item(std::string_view text);
  /// Of a header with one range. None for all else, which a server may ignore.
  static std::optional<HttpRange> parse(std::string_view header);
  /// Its offset and size in a content of so many bytes. The size is 0 if they do not overlap.
  std::pair<uint64_t, uint64_t> within(uint64_t bytes) const;
};

struct HttpLimits {
  size_t head_bytes_max = 16 << 10;  // of the head, and of each chunk's header and the trailer
  size_t body_bytes_max = 1 << 20;
  /// Requests whose target begins with this may have larger bodies; "": none may.
  std::string_view large_target{};
  size_t large_body_bytes_max = 0;
  /// Bodies of requests whose path begins with this have no limit, and are taken while they arrive; "": none are.
  std::string_view streamed_path{};
};

/// Decodes one request. The head must be one that RFC 9112 allows: one Host in HTTP/1.1, a length that is clear, no
/// transfer coding but chunked. Nothing is allocated for bytes that have not arrived.
class HttpRequestDecoder {
 public:
  explicit HttpRequestDecoder(HttpLimits limits = {});
  ~HttpRequestDecoder();

  /// Takes what belongs to this request from the front of `in`; call it again with more behind what it left. After an
  /// error the rest of the connection means nothing, and error_status() is what to answer.
  Status feed(Bytes& in);
  bool head_done() const;
  bool done() const;
  /// The client wants to hear "100 Continue" before it sends the body.
  bool expects_continue() const;
  /// Its body may have `large_body_bytes_max` bytes.
  bool large() const;
  /// Its body is taken with take_body().
  bool streamed() const;
  /// HTTP/1.0 knows no chunks.
  bool understands_chunks() const;
  int error_status() const;
  /// Once, when done; where it is streamed, when head_done(), and without the body.
  HttpRequest take();
  /// What came of the body since the last call.
  Bytes take_body();

 private:
  class Parser;
  std::unique_ptr<Parser> parser_;
};

/// Decodes one response, as the client needs it; interim ones (1xx) are passed over. `to_head`: it answers a HEAD and
/// has no body. The body may be taken while it arrives; the limit is for all of it.
class HttpResponseDecoder {
 public:
  explicit HttpResponseDecoder(HttpLimits limits = {}, bool to_head = false);
  ~HttpResponseDecoder();
  Status feed(Bytes& in);
  /// The stream has ended, which ends a body without a length. Errors: closed where the response is incomplete.
  Status end();
  bool head_done() const;
  bool done() const;
  /// Fields of a trailer follow those of the head. A second call gives those that have come since the first.
  HttpResponse take();
  Bytes take_body();

 private:
  class Parser;
  HttpLimits limits_;
  bool to_head_;
  std::unique_ptr<Parser> parser_;
};

/// The whole response. Line breaks in header values turn into spaces. `head_only` leaves the body out and keeps its
/// length, as HEAD wants it.
Bytes encode_response(const HttpResponse& response, bool head_only, bool keep_alive, WallTime now);
/// How long a body is that follows its head.
enum class HttpFraming : uint8_t { known, chunked, until_close };
struct HttpLength {
  HttpFraming framing = HttpFraming::known;
  uint64_t bytes = 0;  // where it is known
};
/// Only the head, whatever the response has as its body.
Bytes encode_response_head(const HttpResponse& response, HttpLength body, bool keep_alive, WallTime now);
/// `target` is sent as it is: "/status?x=1".
Bytes encode_request_head(HttpMethod method, std::string_view target, std::string_view host, const HttpHeaders& headers,
                          HttpLength body, bool keep_alive = false);
/// The pieces that carry `bytes` as a chunk; none for no bytes, because an empty chunk ends the body.
Buffers encode_chunk(Bytes bytes);
/// Ends a chunked body. Line breaks in values turn into spaces.
Bytes encode_last_chunk(const HttpHeaders& trailer);
inline constexpr size_t http_body_read_bytes = 256 << 10;
inline constexpr std::string_view http_last_chunk = "0\r\n\r\n";

/// "Sun, 06 Nov 1994 08:49:37 GMT": IMF-fixdate, RFC 9110 5.6.7.
std::string http_time(WallTime now);

/// All but letters, digits, "-._~" and what is in `plain` becomes %XX.
std::string percent_encode(std::string_view text, std::string_view plain = "");
/// Decodes %XX, and '+' to a space where `plus_is_space`. Errors: invalid_argument.
Result<std::string> percent_decode(std::string_view text, bool plus_is_space);

}  // namespace asterism
