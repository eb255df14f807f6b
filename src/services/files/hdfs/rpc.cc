#include "services/files/hdfs/rpc.h"

#include <algorithm>

#include "services/files/hdfs/rpc.pb.h"

namespace asterism::hdfs {

namespace {

using Response = proto::RpcResponseHeader;

constexpr BytesView magic = "hrpc";
constexpr uint8_t rpc_version = 9;
constexpr size_t preamble_bytes = 7;  // magic, version, service class, authentication
constexpr uint8_t auth_none = 0, auth_sasl = 0xdf;
constexpr size_t length_bytes = 4;
constexpr size_t header_bytes_max = 4096;

// Ids of what is no call.
constexpr int32_t no_call = -1, context_id = -3, ping_id = -4, sasl_id = -33;

void put_frame(Bytes& out, const Response& header, const google::protobuf::MessageLite* body) {
  const size_t begin = out.size();
  out.append(length_bytes, '\0');
  put_message(out, header);
  if (body != nullptr) put_message(out, *body);
  store_big_endian(out.data() + begin, static_cast<uint32_t>(out.size() - begin - length_bytes));
}

void put_failure(Bytes& out, int32_t call_id, Response::Status status, Response::ErrorDetail detail,
                 const RemoteException& exception) {
  Response header;
  header.set_call_id(static_cast<uint32_t>(call_id));
  header.set_status(status);
  header.set_server_version(rpc_version);
  header.set_exception(exception.java_class);
  header.set_message(exception.message);
  header.set_error_detail(detail);
  put_frame(out, header, nullptr);
}

/// Tells the client why the connection is over.
std::unexpected<Error> end(Bytes& out, Response::ErrorDetail detail, std::string_view java_class, ErrorCode code,
                           std::string message) {
  put_failure(out, no_call, Response::FATAL, detail, {std::string(java_class), message});
  return fail(Error{code, std::move(message)});
}

std::unexpected<Error> end_malformed(Bytes& out, std::string message) {
  return end(out, Response::INVALID_RPC_HEADER, java::rpc_server, ErrorCode::corrupt, std::move(message));
}

/// A part of a frame, which is there as a whole.
bool take_part(BytesView& frame, google::protobuf::MessageLite& message) {
  return take_message(frame, message, header_bytes_max).value_or(false);
}

std::unexpected<Error> end_unauthorized(Bytes& out, std::string message) {
  return end(out, Response::UNAUTHORIZED, java::access_control, ErrorCode::unauthorized, std::move(message));
}

}  // namespace

Status RpcConnection::receive(BytesView bytes, std::vector<RpcCall>& calls, Bytes& answers) {
  const auto ignored = static_cast<size_t>(std::min<uint64_t>(ignored_bytes_, bytes.size()));
  ignored_bytes_ -= ignored;
  received_ += bytes.substr(ignored);
  BytesView left = received_;
  if (!begun_) {
    if (left.size() < preamble_bytes) return {};
    TRY_STATUS(take_preamble(left.substr(0, preamble_bytes), answers));
    left.remove_prefix(preamble_bytes);
    begun_ = true;
  }
  while (left.size() >= length_bytes) {
    const auto size = load_big_endian<uint32_t>(left.data());
    if (size > request_bytes_max) {
      TRY(const bool refused, refuse_large(left, size, answers));
      if (!refused) break;
      continue;
    }
    if (left.size() < length_bytes + size) break;
    TRY_STATUS(take_frame(left.substr(length_bytes, size), calls, answers));
    left.remove_prefix(length_bytes + size);
  }
  received_.erase(0, received_.size() - left.size());
  return {};
}

Status RpcConnection::take_preamble(BytesView preamble, Bytes& answers) {
  if (!preamble.starts_with(magic)) return fail(ErrorCode::corrupt, "the peer does not speak Hadoop's RPC");
  const auto theirs = static_cast<uint8_t>(preamble[magic.size()]);
  if (theirs != rpc_version)
    return end(answers, Response::VERSION_MISMATCH, java::version_mismatch, ErrorCode::unsupported,
               fmt::format("RPC version {} is served, not {}", rpc_version, theirs));
  const auto auth = static_cast<uint8_t>(preamble.back());
  if (auth != auth_none && auth != auth_sasl)
    return end_malformed(answers, fmt::format("authentication {} is unknown", auth));
  if (tokens_ != nullptr && auth == auth_none)
    return end_unauthorized(answers, "clients log in with a delegation token here");
  return {};
}

Status RpcConnection::take_frame(BytesView frame, std::vector<RpcCall>& calls, Bytes& answers) {
  proto::RpcRequestHeader header;
  if (!take_part(frame, header)) return end_malformed(answers, "a request's header is malformed");
  switch (header.call_id()) {
    case ping_id:
      return {};
    case sasl_id:
      return negotiate(frame, answers);
    case context_id:
      return take_context(frame, answers);
    default:
      break;
  }
  if (tokens_ != nullptr && user_.empty()) return end_unauthorized(answers, "a call came before the login");
  if (header.call_id() < 0) return end_malformed(answers, fmt::format("call id {} is unknown", header.call_id()));
  if (!has_context_) return end_malformed(answers, "a call came before the connection's context");
  if (header.kind() != proto::RpcRequestHeader::PROTOCOL_BUFFER || !header.has_kind())
    return end_malformed(answers, "calls are served in protocol buffers only");
  proto::CallHeader call;
  if (!take_part(frame, call)) return end_malformed(answers, "a call's header is malformed");
  ByteReader reader(frame);
  const BytesView request = reader.sized();
  if (reader.failed()) return end_malformed(answers, "a request is cut off");
  calls.push_back({.id = header.call_id(),
                   .user = user_,
                   .protocol = std::move(*call.mutable_protocol()),
                   .method = std::move(*call.mutable_method()),
                   .request = Bytes(request),
                   .client_id = std::move(*header.mutable_client_id()),
                   .retries = header.has_retries() ? std::optional(header.retries()) : std::nullopt});
  return {};
}

Status RpcConnection::take_context(BytesView body, Bytes& answers) {
  proto::ConnectionContext context;
  if (!take_part(body, context)) return end_malformed(answers, "the connection's context is malformed");
  if (has_context_) return end_malformed(answers, "the connection has its context already");
  if (tokens_ == nullptr) user_ = context.user().effective();
  if (user_.empty() && tokens_ != nullptr) return end_unauthorized(answers, "a context came before the login");
  has_context_ = true;
  return {};
}

Status RpcConnection::negotiate(BytesView body, Bytes& answers) {
  proto::RpcSasl request;
  if (!take_part(body, request)) return end_malformed(answers, "a negotiation is malformed");
  const std::string_view method = tokens_ != nullptr ? "TOKEN" : "SIMPLE";
  if (request.state() == proto::RpcSasl::NEGOTIATE) {
    proto::RpcSasl offer;
    offer.set_state(proto::RpcSasl::NEGOTIATE);
    proto::RpcSasl::Auth& auth = *offer.add_auths();
    auth.set_method(std::string(method));
    auth.set_mechanism("");
    if (tokens_ != nullptr) {
      auth.set_mechanism(std::string(DigestLogin::mechanism));
      auth.set_protocol("");
      auth.set_server_id(std::string(DigestLogin::server_id));
      auth.set_challenge(login_.challenge());
    }
    put_answer(answers, sasl_id, offer);
    return {};
  }
  if (request.state() != proto::RpcSasl::INITIATE || request.auths_size() != 1 || request.auths(0).method() != method)
    return end_unauthorized(answers, fmt::format("{} is the only authentication here", method));
  if (tokens_ != nullptr) return log_in(request.token(), answers);
  return {};  // a client that chooses SIMPLE expects no answer
}

Status RpcConnection::log_in(const Bytes& answer, Bytes& answers) {
  auto proof = login_.check(answer, [&](BytesView identifier) -> Result<Bytes> {
    TRY(Tokens::Holder holder, tokens_->holder_of(identifier));
    role_ = std::move(holder.role);
    return std::move(holder.password);
  });
  if (!proof) return end_unauthorized(answers, proof.error().message);
  user_ = role_;
  proto::RpcSasl success;
  success.set_state(proto::RpcSasl::SUCCESS);
  success.set_token(std::move(*proof));
  put_answer(answers, sasl_id, success);
  return {};
}

/// False where too little of the request is there to know whose it is.
Result<bool> RpcConnection::refuse_large(BytesView& left, uint32_t size, Bytes& answers) {
  const std::string message = fmt::format("a request of {} bytes; {} are allowed", size, request_bytes_max);
  BytesView frame = left.substr(length_bytes);
  proto::RpcRequestHeader header;
  const auto taken = take_message(frame, header, header_bytes_max);
  if (taken && !*taken) return false;
  if (!taken || header.call_id() < 0)
    return end(answers, Response::INVALID_RPC_HEADER, java::rpc_server, ErrorCode::too_large, message);
  put_failure(answers, header.call_id(), Response::ERROR, Response::RPC_SERVER,
              {std::string(java::rpc_server), message});
  left.remove_prefix(length_bytes);
  const size_t here = std::min<size_t>(size, left.size());
  left.remove_prefix(here);
  ignored_bytes_ = size - here;
  return true;
}

void put_answer(Bytes& out, int32_t call_id, const google::protobuf::MessageLite& response) {
  Response header;
  header.set_call_id(static_cast<uint32_t>(call_id));
  header.set_status(Response::SUCCESS);
  header.set_server_version(rpc_version);
  put_frame(out, header, &response);
}

void put_error(Bytes& out, int32_t call_id, const RemoteException& exception) {
  put_failure(out, call_id, Response::ERROR, Response::APPLICATION, exception);
}

void put_unknown_method(Bytes& out, const RpcCall& call) {
  put_failure(out, call.id, Response::ERROR, Response::NO_SUCH_METHOD,
              {std::string(java::no_such_method),
               fmt::format("Unknown method {} called on {} protocol.", call.method, call.protocol)});
}

}  // namespace asterism::hdfs
