#include "services/content/libp2p/pipe.h"

#include "engine/base/contains.h"
#include "services/content/libp2p/framing.h"

namespace asterism::content {

namespace {

constexpr size_t proposals_max = 16;

Task<Result<std::string>> read_protocol(Pipe& pipe) {
  CO_TRY(const Bytes message, co_await read_message(pipe, multistream_line_bytes_max));
  co_return protocol_of_line(message);
}

Task<Status> expect_multistream(Pipe& pipe) {
  CO_TRY(const std::string header, co_await read_protocol(pipe));
  if (header != multistream_protocol) co_return fail(ErrorCode::corrupt, "the peer does not speak multistream-select");
  co_return Status();
}

}  // namespace

void Inbox::append(BytesView more) {
  if (consumed_ >= size()) bytes_.erase(0, std::exchange(consumed_, 0));
  bytes_ += more;
}

void Inbox::consume(size_t count) {
  ASSERT(count <= size());
  consumed_ += count;
  // The copy frees the memory of a large burst, of which a peer could otherwise leave one byte unread.
  constexpr size_t kept_fraction = 8;
  if (size() > consumed_ / kept_fraction) return;
  Bytes(view()).swap(bytes_);
  consumed_ = 0;
}

Task<Result<Bytes>> read_message(Pipe& pipe, size_t bytes_max) {
  while (true) {
    CO_TRY(const std::optional<Framed> framed, peek_message(pipe.unread(), bytes_max));
    if (framed) {
      Bytes message(framed->message);
      pipe.consume(framed->consumed);
      co_return message;
    }
    CO_TRY_STATUS(co_await pipe.receive());
  }
}

Task<Status> write_message(Pipe& pipe, BytesView message) { return pipe.send(pieces_of(with_length(message))); }

Task<Status> propose_protocols(Pipe& pipe, std::vector<std::string> protocols) {
  for (const std::string& protocol : protocols) {
    const bool is_first = &protocol == &protocols.front();
    const Bytes header = is_first ? multistream_line(multistream_protocol) : Bytes();
    CO_TRY_STATUS(co_await pipe.send(pieces_of(header + multistream_line(protocol))));
    if (is_first) CO_TRY_STATUS(co_await expect_multistream(pipe));
    CO_TRY(const std::string answer, co_await read_protocol(pipe));
    if (answer == protocol) co_return Status();
    if (answer != protocol_refused)
      co_return fail(ErrorCode::corrupt, "the peer took a protocol that was not proposed");
  }
  co_return fail(ErrorCode::unsupported, "the peer does not speak {}", protocols.front());
}

Task<Result<std::string>> accept_protocol(Pipe& pipe, std::vector<std::string> protocols) {
  CO_TRY_STATUS(co_await expect_multistream(pipe));
  CO_TRY_STATUS(co_await pipe.send(pieces_of(multistream_line(multistream_protocol))));
  for (size_t proposals = 0; proposals < proposals_max; ++proposals) {
    CO_TRY(std::string proposed, co_await read_protocol(pipe));
    const bool is_known = contains(protocols, proposed);
    CO_TRY_STATUS(co_await pipe.send(pieces_of(multistream_line(is_known ? proposed : protocol_refused))));
    if (is_known) co_return proposed;
  }
  co_return fail(ErrorCode::unsupported, "the peer has proposed {} unknown protocols", proposals_max);
}

}  // namespace asterism::content
