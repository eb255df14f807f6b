// Fetches a snapshot from a running Redis as a replica does, with SYNC.
#pragma once

#include "engine/ports/network.h"
#include "engine/runtime/real/core.h"

namespace asterism {

struct RedisUrl {
  Address address{};
  std::string user{}, password{};

  /// redis://[[user]:password@]host[:port], with %-escapes. Errors: invalid_argument, without the password.
  static Result<RedisUrl> parse(std::string_view text);
};

/// The calls block, and run the core, which must outlive it.
class RedisSnapshot {
 public:
  /// Redis sends a line feed each second while it prepares the snapshot.
  static constexpr Duration silence_limit = 60s;

  explicit RedisSnapshot(RealCore& core);

  /// Logs in, and waits until the snapshot begins. Errors: unavailable, unauthorized, unsupported, corrupt, timeout.
  Status open(const RedisUrl& url);
  /// The next bytes of the RDB file; others may follow the file's end. None if Redis has closed the connection.
  Result<Bytes> next();
  /// 0 if Redis does not tell it.
  uint64_t size() const { return size_; }

 private:
  Result<Bytes> receive();
  Result<std::string> ask(std::vector<BytesView> command);

  RealCore& core_;
  std::unique_ptr<Network> network_;
  std::unique_ptr<Stream> stream_;
  Bytes unread_;
  uint64_t size_ = 0;
};

}  // namespace asterism
