#include "services/content/rpc/upload.h"

#include "engine/runtime/timeout.h"

namespace asterism::content::rpc {

Upload::Upload(HttpExchange& exchange, Semaphore& large_uploads) : exchange_(exchange), large_uploads_(large_uploads) {
  const std::string* type = exchange.request().header("Content-Type");
  if (const auto boundary = boundary_of(type != nullptr ? *type : "")) decoder_.emplace(*boundary);
}

Task<Status> Upload::take_permit() {
  permit_ = co_await large_uploads_.acquire();
  co_return Status();
}

Task<Result<MultipartDecoder::Event>> Upload::next_event() {
  while (true) {
    CO_TRY(const MultipartDecoder::Event event, decoder_->next());
    if (event != MultipartDecoder::Event::needs_input) co_return event;
    if (received_bytes_ > small_bytes_max && !permit_ && !co_await with_timeout(permit_wait_max, take_permit()))
      co_return fail(ErrorCode::overloaded, "the node receives too many large uploads: try again later");
    CO_TRY(Bytes piece, co_await exchange_.read());
    if (piece.empty()) co_return fail(ErrorCode::invalid_argument, "the multipart body ends before its last boundary");
    received_bytes_ += piece.size();
    decoder_->feed(std::move(piece));
  }
}

Task<Result<std::optional<Part>>> Upload::next_part() {
  while (decoder_) {
    CO_TRY(const MultipartDecoder::Event event, co_await next_event());
    is_in_part_ = event == MultipartDecoder::Event::part;
    if (is_in_part_) co_return decoder_->part();
    if (event == MultipartDecoder::Event::end) decoder_.reset();
  }
  // The connection is kept only if the body was read to its end before the answer begins.
  while (true) {
    CO_TRY(const Bytes epilogue, co_await exchange_.read());
    if (epilogue.empty()) co_return std::nullopt;
  }
}

Task<Result<BytesView>> Upload::read() {
  if (!is_in_part_) co_return BytesView();
  CO_TRY(const MultipartDecoder::Event event, co_await next_event());
  is_in_part_ = event == MultipartDecoder::Event::bytes;
  co_return is_in_part_ ? decoder_->bytes() : BytesView();
}

Task<Result<Bytes>> Upload::read_all(size_t bytes_max, std::string_view what) {
  Bytes all;
  while (true) {
    CO_TRY(const BytesView piece, co_await read());
    if (piece.empty()) co_return all;
    if (piece.size() > bytes_max - all.size())
      co_return fail(ErrorCode::too_large, "{} has more than {} bytes", what, bytes_max);
    all += piece;
  }
}

}  // namespace asterism::content::rpc
