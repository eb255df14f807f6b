#include "services/keys/cli/redis_snapshot.h"

#include "engine/runtime/io.h"
#include "engine/runtime/real/named_network.h"
#include "engine/runtime/timeout.h"
#include "front/command/printable.h"
#include "front/command/run_task.h"
#include "services/keys/resp/number.h"
#include "services/keys/resp/request.h"

namespace asterism {

namespace {

constexpr Duration redis_connect_limit = 10s;
constexpr size_t redis_read_bytes = 256 << 10, redis_line_bytes_max = 4096;
constexpr int64_t redis_standard_port = 6379;

/// A percent sign that begins no escape stands for itself.
std::string without_percent_escapes(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    Bytes byte;
    const bool is_escape = text.size() >= 3 && text[0] == '%' && from_hex(text.substr(1, 2), byte);
    plain += is_escape ? byte[0] : text[0];
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return plain;
}

template <class T, class Start>
Task<Result<T>> started_task(Start start) {
  co_return co_await start();
}

template <class T>
Task<Result<T>> limited_task(Duration limit, Task<Result<T>> task) {
  co_return co_await with_timeout(limit, std::move(task));
}

/// Runs the core until the operation that `start` begins has ended, or until the limit.
template <class T, class Start>
Result<T> run_within(RealCore& core, Duration limit, Start start) {
  return *run_task(core, limited_task(limit, started_task<T>(std::move(start))));
}

}  // namespace

Result<RedisUrl> RedisUrl::parse(std::string_view text) {
  constexpr std::string_view scheme = "redis://";
  if (!text.starts_with(scheme))
    return fail(ErrorCode::invalid_argument,
                "only redis:// is read; with TLS, save a file first: redis-cli --tls -h HOST --rdb dump.rdb");
  text.remove_prefix(scheme.size());
  RedisUrl url;
  if (const size_t at = text.rfind('@'); at != text.npos) {
    const std::string_view login = text.substr(0, at);
    const size_t colon = login.find(':');
    // As for redis-cli, a login without a colon is a password.
    url.password = without_percent_escapes(colon == login.npos ? login : login.substr(colon + 1));
    if (colon != login.npos) url.user = without_percent_escapes(login.substr(0, colon));
    text.remove_prefix(at + 1);
  }
  if (text.ends_with('/')) text.remove_suffix(1);
  if (text.contains('/'))
    return fail(ErrorCode::invalid_argument, "leave the database out of the URL, and choose it with --db");
  int64_t port = redis_standard_port;
  if (const size_t colon = text.rfind(':'); colon != text.npos && !text.ends_with(']')) {
    port = keys::resp::parse_integer(text.substr(colon + 1)).value_or(0);
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text.empty() || port < 1 || port > UINT16_MAX)
    return fail(ErrorCode::invalid_argument, "a URL looks like redis://host:6379 or redis://user:password@host:6379");
  url.address = {.host = std::string(text), .port = static_cast<uint16_t>(port)};
  return url;
}

RedisSnapshot::RedisSnapshot(RealCore& core) : core_(core), network_(make_named_network(core)) {}

Result<Bytes> RedisSnapshot::receive() {
  Result<Bytes> bytes = run_within<Bytes>(core_, silence_limit, [this] { return read(*stream_, redis_read_bytes); });
  if (!bytes) return fail(bytes.error().code, "Redis has stopped sending: {}", bytes.error().message);
  return bytes;
}

/// Gives the first line of the reply.
Result<std::string> RedisSnapshot::ask(std::vector<BytesView> command) {
  Bytes request;
  keys::resp::write_request(command, request);
  TRY_STATUS(run_within<void>(core_, silence_limit, [&] { return write(*stream_, Buffer(std::move(request))); }));
  while (true) {
    unread_.erase(0, unread_.find_first_not_of('\n'));
    const size_t end = unread_.find("\r\n");
    const bool is_reply = unread_.empty() || BytesView("+-$").contains(unread_[0]);
    if (!is_reply || std::min(end, unread_.size()) > redis_line_bytes_max)
      return fail(ErrorCode::corrupt, "the server does not answer as Redis does: check the port");
    if (end != Bytes::npos) {
      std::string line = printable(unread_.substr(0, end));
      unread_.erase(0, end + 2);
      return line;
    }
    TRY(const Bytes more, receive());
    if (more.empty()) return fail(ErrorCode::unavailable, "the server has closed the connection: does it need TLS?");
    unread_ += more;
  }
}

Status RedisSnapshot::open(const RedisUrl& url) {
  auto stream =
      run_within<std::unique_ptr<Stream>>(core_, redis_connect_limit, [&] { return connect(*network_, url.address); });
  if (!stream)
    return fail(ErrorCode::unavailable, "no Redis answers at {}: {}", url.address.to_string(), stream.error().message);
  stream_ = std::move(*stream);
  if (!url.password.empty()) {
    TRY(const std::string login,
        url.user.empty() ? ask({"AUTH", url.password}) : ask({"AUTH", url.user, url.password}));
    if (login.starts_with('-')) return fail(ErrorCode::unauthorized, "Redis refuses the login: {}", login.substr(1));
  }
  // These spare Redis a file and a buffer of later writes. An older Redis refuses them, and SYNC works all the same.
  TRY_STATUS(ask({"REPLCONF", "capa", "eof"}));
  TRY_STATUS(ask({"REPLCONF", "rdb-only", "1"}));
  // Valkey sends a replica that names no version the format of Valkey 8, and fails at a field that expires.
  TRY_STATUS(ask({"REPLCONF", "version", "9.0.0"}));
  TRY(const std::string head, ask({"SYNC"}));
  if (head.starts_with("-NOAUTH"))
    return fail(ErrorCode::unauthorized, "Redis wants a password: write redis://:PASSWORD@HOST, or set REDISCLI_AUTH");
  if (!head.starts_with('$'))
    return fail(ErrorCode::unsupported, "Redis refuses SYNC ({}): allow it, or import a backup as an RDB file",
                head.substr(1));
  size_ = static_cast<uint64_t>(keys::resp::parse_integer(head.substr(1)).value_or(0));
  return {};
}

Result<Bytes> RedisSnapshot::next() { return unread_.empty() ? receive() : std::exchange(unread_, {}); }

}  // namespace asterism
