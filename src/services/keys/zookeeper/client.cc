#include "services/keys/zookeeper/client.h"

#include "engine/runtime/timeout.h"
#include "services/keys/zookeeper/limits.h"

namespace asterism::keys::zookeeper {

constexpr Duration client_patience_max = 4s;

Task<Status> SessionClient::connect(Address node) {
  disconnect();
  const Status connected = co_await with_timeout(std::min(timeout_ / 3, client_patience_max), shake_hands(node));
  if (!connected) disconnect();
  if (!connected && connected.error().code == ErrorCode::not_found) abandon();
  co_return connected;
}

Task<Result<SessionClient::Reply>> SessionClient::call(const Request& request) {
  ASSERT(is_connected());
  const Result<Reply> reply = co_await with_timeout(std::min(timeout_ * 2 / 3, client_patience_max), exchange(request));
  if (!reply) disconnect();
  co_return reply;
}

void SessionClient::abandon() {
  disconnect();
  session_ = 0;
  watched_.clear();
}

void SessionClient::disconnect() {
  input_.reset();
  stream_.reset();
}

Task<Status> SessionClient::shake_hands(Address node) {
  CO_TRY(stream_, co_await asterism::connect(network_, node));
  input_.emplace(*stream_);
  const Handshake wanted{.seen_zxid = seen_zxid_,
                         .timeout_ms = static_cast<int32_t>(timeout_ / 1ms),
                         .session = session_,
                         .password = password_};
  CO_TRY_STATUS(co_await write_all(*stream_, to_jute(wanted.encode_request())));
  CO_TRY(const BytesView frame, co_await next_frame());
  CO_TRY(const Handshake answer, Handshake::decode_answer(frame));
  if (answer.timeout_ms == 0) co_return fail(ErrorCode::not_found, "the session has expired");
  session_ = answer.session;
  password_ = answer.password;
  if (!is_watching()) co_return Status();
  const Bytes path = watched_;
  CO_TRY_STATUS(co_await exchange({.op = Op::set_watches, .kept = {.seen_zxid = seen_zxid_, .data = {path}}}));
  co_return Status();
}

Task<Result<SessionClient::Reply>> SessionClient::exchange(Request request) {
  request.xid = ++xid_;
  CO_TRY_STATUS(co_await write_all(*stream_, to_jute(request.encode())));
  while (true) {
    CO_TRY(const BytesView frame, co_await next_frame());
    JuteReader in(frame);
    const auto header = in.take<ReplyHeader>();
    if (header.xid == event_xid) {
      if (in.take<WatchEvent>().path == watched_) watched_.clear();
      continue;
    }
    if (header.xid != request.xid) co_return fail(ErrorCode::corrupt, "the server has answered another request");
    if (header.code == Code::session_expired || header.code == Code::session_moved)
      co_return fail(ErrorCode::closed, "the connection has lost its session");
    seen_zxid_ = std::max(seen_zxid_, header.zxid);
    if (request.watch && header.code == Code::ok) watched_ = request.path;
    co_return Reply{.code = header.code, .body = Bytes(in.rest())};
  }
}

Task<Result<BytesView>> SessionClient::next_frame() {
  while (true) {
    CO_TRY(const std::optional<BytesView> frame, first_frame(input_->rest(), reply_bytes_max));
    if (frame) {
      input_->take(frame_length_bytes + frame->size());
      co_return *frame;
    }
    CO_TRY_STATUS(co_await input_->receive());
  }
}

}  // namespace asterism::keys::zookeeper
