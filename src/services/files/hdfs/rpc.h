// Hadoop's RPC, version 9, seen from the server, without I/O: bytes of a connection in, calls out.
#pragma once

#include <string>
#include <vector>

#include "services/files/hdfs/delimited.h"
#include "services/files/hdfs/digest_login.h"
#include "services/files/hdfs/errors.h"
#include "services/files/hdfs/tokens.h"

namespace asterism::hdfs {

struct RpcCall {
  int32_t id = 0;        // of the connection; the answer repeats it
  std::string user;      // as the client says, or the logged-in role
  std::string protocol;  // the Java interface that declares the method, such as client_protocol
  std::string method;
  Bytes request;
  Bytes client_id{};  // with `id` it names the call, also at another node
  std::optional<int32_t> retries{};

  /// Hadoop's own client counts its retries, and those in Go do not.
  bool is_from_hadoop() const { return retries.has_value(); }
};

/// What clients say on one connection. Pings need no answer. Holds at most one request and what was received behind it.
class RpcConnection {
 public:
  /// Negotiation is answered with SIMPLE, which is no authentication.
  RpcConnection() = default;
  /// Clients log in with a token. `tokens` must outlive it.
  RpcConnection(const Tokens& tokens, std::string nonce) : tokens_(&tokens), login_(std::move(nonce)) {}

  /// A longer request gets an error as soon as its first bytes are there; the connection goes on behind it.
  static constexpr size_t request_bytes_max = 1 << 20;

  /// Appends whole calls to `calls`, and to `answers` what is to be sent at once. An error means that the connection is
  /// over: it is to be closed when the answers are sent.
  Status receive(BytesView bytes, std::vector<RpcCall>& calls, Bytes& answers);
  /// The role that logged in, or tried to; "" before that, and where no login is required.
  const std::string& login() const { return role_; }

 private:
  Status take_preamble(BytesView preamble, Bytes& answers);
  Status take_frame(BytesView frame, std::vector<RpcCall>& calls, Bytes& answers);
  Status take_context(BytesView body, Bytes& answers);
  Status negotiate(BytesView body, Bytes& answers);
  Status log_in(const Bytes& answer, Bytes& answers);
  Result<bool> refuse_large(BytesView& left, uint32_t size, Bytes& answers);

  const Tokens* tokens_ = nullptr;
  DigestLogin login_{""};
  Bytes received_;
  uint64_t ignored_bytes_ = 0;  // of a refused request, still to come
  bool begun_ = false;          // the preamble was there
  bool has_context_ = false;
  std::string user_, role_;
};

/// Answers may be sent in any order. Each is one piece of the connection's bytes.
void put_answer(Bytes& out, int32_t call_id, const google::protobuf::MessageLite& response);
void put_error(Bytes& out, int32_t call_id, const RemoteException& exception);
/// For a call that is not served. Clients fall back to older ones where there are some.
void put_unknown_method(Bytes& out, const RpcCall& call);

}  // namespace asterism::hdfs
