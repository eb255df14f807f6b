// A connection to a running Redis or Valkey, in RESP2.
#pragma once

#include "engine/runtime/real/core.h"
#include "services/keys/cli/keys_target.h"
#include "services/keys/cli/server_url.h"
#include "services/keys/resp/value.h"

namespace asterism {

/// One task may send while another receives. Errors of all calls: unavailable, if the connection is lost or silent;
/// corrupt. After an error only open() may be called. The core must outlive it.
class RedisConnection {
 public:
  /// Redis pings its replicas every 10 s, and sends a line feed each second while it prepares a snapshot.
  static constexpr Duration silence_limit = 60s;

  RedisConnection(RealCore& core, ServerUrl url);

  /// Connects anew, and logs in. Errors also: unauthorized.
  Task<Status> open();
  Task<Status> send(std::vector<KeysCommand> commands);
  /// One reply for each command.
  Task<Result<std::vector<keys::resp::Value>>> run(std::vector<KeysCommand> commands);
  /// Gives the first line of the reply, with the byte of its type. Errors also: unauthorized, for NOAUTH.
  Task<Result<std::string>> ask(KeysCommand command);
  Task<Result<std::string>> next_line();
  /// At least one byte.
  Task<Result<Bytes>> next_bytes();
  /// The fields of a section of INFO. Errors also: unauthorized.
  Task<Result<std::map<std::string, std::string>>> info(std::string section);

  const Address& address() const { return url_.address; }

 private:
  Task<Status> receive();

  const ServerUrl url_;
  std::unique_ptr<Network> network_;
  std::unique_ptr<Stream> stream_;
  Bytes unread_;
  bool has_answered_ = false;  // on any connection
};

}  // namespace asterism
