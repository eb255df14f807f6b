// The objects below one prefix of a bucket.
#pragma once

#include "cli/backup/s3_protocol.h"
#include "engine/runtime/real/core.h"

namespace asterism {

/// Calls block, also within a task, since the client has an event loop of its own. Names leave the prefix out. A call
/// that may succeed later is repeated, and none goes on after its deadline. Errors: those of s3_refusal(); unavailable
/// if no attempt was answered; unauthorized if the server's certificate is not trusted.
class S3Client {
 public:
  /// A request is repeated until either is reached.
  static constexpr int attempts_max = 6;
  static constexpr Duration patience = 60s;

  struct Object {
    Bytes bytes{};
    std::string etag{};
  };

  /// Errors: invalid_argument.
  static Result<std::unique_ptr<S3Client>> open(const std::string& url, const S3Access& access);

  /// For messages.
  const std::string& url() const { return url_; }
  Instant now() const { return core_.clock().now(); }
  void pause(Duration time);

  /// The names that begin with `begin`, from where the page before has ended. Errors: also corrupt.
  Result<S3Page> list(const std::string& begin, const std::string& token);
  /// Errors: also too_large.
  Result<Object> get(const std::string& name, uint64_t bytes_max, Instant deadline = Instant::never());
  Status put(const std::string& name, BytesView bytes);
  /// Writes only if the object has that ETag or, with an empty one, does not exist. Returns the new ETag. No other
  /// writer may write the same bytes. Errors: also already_exists if the condition does not hold.
  Result<std::string> put_if(const std::string& name, BytesView bytes, const std::string& etag,
                             Instant deadline = Instant::never());
  /// A missing object is no error.
  Status remove(const std::string& name, Instant deadline = Instant::never());

 private:
  S3Client() = default;
  std::string path_of(const std::string& name) const;
  Result<HttpResponse> attempt(const S3Request& request, uint64_t bytes_max, Instant deadline);
  Result<HttpResponse> send(const S3Request& request, uint64_t bytes_max, Instant deadline);

  std::string url_;
  S3Location location_;
  S3Access access_;
  Url server_;
  RealCore core_;
  std::unique_ptr<Network> network_;
  std::optional<HttpConnections> connections_;
};

}  // namespace asterism
