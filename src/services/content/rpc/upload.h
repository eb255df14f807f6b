// The parts of a request's body, read while they arrive.
#pragma once

#include "engine/runtime/channel.h"
#include "front/http/http_exchange.h"
#include "services/content/rpc/multipart.h"

namespace asterism::content::rpc {

/// Errors of all: those of HttpExchange::read and MultipartDecoder; invalid_argument if the body is cut off;
/// overloaded.
class Upload {
 public:
  /// A larger upload needs a permit, and waits so long for it.
  static constexpr uint64_t small_bytes_max = 1 << 20;
  static constexpr Duration permit_wait_max = 10min;

  /// Both must outlive it.
  Upload(HttpExchange& exchange, Semaphore& large_uploads);

  /// Otherwise it has no parts.
  bool is_multipart() const { return decoder_.has_value(); }
  /// Skips the rest of the present part. None at the end.
  Task<Result<std::optional<Part>>> next_part();
  /// Bytes of the present part, valid until the next call; empty at its end.
  Task<Result<BytesView>> read();
  /// The rest of the present part. Errors: also too_large, which names `what`.
  Task<Result<Bytes>> read_all(size_t bytes_max, std::string_view what);

 private:
  Task<Result<MultipartDecoder::Event>> next_event();
  Task<Status> take_permit();

  HttpExchange& exchange_;
  Semaphore& large_uploads_;
  Semaphore::Permit permit_;
  std::optional<MultipartDecoder> decoder_;
  uint64_t received_bytes_ = 0;
  bool is_in_part_ = false;
};

}  // namespace asterism::content::rpc
