#include "services/keys/cli/redis_connection.h"

#include <ranges>

#include "engine/runtime/io.h"
#include "engine/runtime/real/named_network.h"
#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "front/command/printable.h"
#include "services/keys/resp/request.h"

namespace asterism {

namespace {

constexpr Duration redis_connect_limit = 10s;
constexpr size_t redis_read_bytes = 256 << 10, redis_line_bytes_max = 4096, redis_replies_bytes_max = 16 << 20;

std::unexpected<Error> lost_redis(const Error& error) {
  return fail(ErrorCode::unavailable, "the connection to Redis is lost: {}", error.message);
}

std::unexpected<Error> not_redis() {
  return fail(ErrorCode::corrupt, "the server does not answer as Redis does: check the port");
}

Status check_logged_in(BytesView error) {
  if (!error.starts_with("NOAUTH")) return {};
  return fail(ErrorCode::unauthorized, "Redis wants a password: write redis://:PASSWORD@HOST, or set REDISCLI_AUTH");
}

}  // namespace

RedisConnection::RedisConnection(RealCore& core, ServerUrl url)
    : url_(std::move(url)), network_(make_named_network(core)) {}

Task<Status> RedisConnection::open() {
  stream_.reset();
  unread_.clear();
  auto stream = co_await with_timeout(redis_connect_limit, connect_stream(*network_, url_.address));
  if (!stream)
    co_return fail(ErrorCode::unavailable, "no Redis answers at {}: {}", url_.address.to_string(),
                   stream.error().message);
  stream_ = std::move(*stream);
  if (url_.password.empty()) co_return Status();
  KeysCommand login{"AUTH", url_.user, url_.password};
  if (url_.user.empty()) login = {"AUTH", url_.password};
  CO_TRY(const std::string reply, co_await ask(std::move(login)));
  if (reply.starts_with('-')) co_return fail(ErrorCode::unauthorized, "Redis refuses the login: {}", reply.substr(1));
  co_return Status();
}

Task<Status> RedisConnection::send(std::vector<KeysCommand> commands) {
  Bytes requests;
  for (const KeysCommand& command : commands)
    keys::resp::write_request(std::vector<BytesView>(command.begin(), command.end()), requests);
  const Status sent = co_await with_timeout(silence_limit, write_all(*stream_, Buffer(std::move(requests))));
  co_return sent ? Status() : lost_redis(sent.error());
}

Task<Status> RedisConnection::receive() {
  const Result<Bytes> bytes = co_await with_timeout(silence_limit, read_some(*stream_, redis_read_bytes));
  if (!bytes) co_return lost_redis(bytes.error());
  if (bytes->empty())
    co_return fail(ErrorCode::unavailable, "Redis has closed the connection{}",
                   has_answered_ ? "" : ": does it need TLS?");
  has_answered_ = true;
  unread_ += *bytes;
  co_return Status();
}

Task<Result<std::vector<keys::resp::Value>>> RedisConnection::run(std::vector<KeysCommand> commands) {
  const size_t count = commands.size();
  CO_TRY_STATUS(co_await send(std::move(commands)));
  std::vector<keys::resp::Value> replies;
  size_t taken = 0;
  while (replies.size() < count) {
    BytesView rest = BytesView(unread_).substr(taken);
    Result<std::optional<keys::resp::Value>> reply = keys::resp::take_value(rest);
    if (!reply || unread_.size() > redis_replies_bytes_max) co_return not_redis();
    taken = unread_.size() - rest.size();
    if (*reply)
      replies.push_back(std::move(**reply));
    else
      CO_TRY_STATUS(co_await receive());
  }
  unread_.erase(0, taken);
  co_return replies;
}

Task<Result<std::string>> RedisConnection::ask(KeysCommand command) {
  CO_TRY_STATUS(co_await send({std::move(command)}));
  CO_TRY(std::string line, co_await next_line());
  CO_TRY_STATUS(check_logged_in(BytesView(line).substr(1)));
  co_return line;
}

Task<Result<std::string>> RedisConnection::next_line() {
  while (true) {
    unread_.erase(0, unread_.find_first_not_of('\n'));
    const size_t end = unread_.find("\r\n");
    const bool is_reply = unread_.empty() || BytesView("+-$").contains(unread_[0]);
    if (!is_reply || std::min(end, unread_.size()) > redis_line_bytes_max) co_return not_redis();
    if (end != Bytes::npos) {
      std::string line = printable(unread_.substr(0, end));
      unread_.erase(0, end + 2);
      co_return line;
    }
    CO_TRY_STATUS(co_await receive());
  }
}

Task<Result<Bytes>> RedisConnection::next_bytes() {
  if (unread_.empty()) CO_TRY_STATUS(co_await receive());
  co_return std::exchange(unread_, {});
}

Task<Result<std::map<std::string, std::string>>> RedisConnection::info(std::string section) {
  const KeysCommand command{"INFO", std::move(section)};
  CO_TRY(const std::vector<keys::resp::Value> replies, co_await run({command}));
  const Bytes& text = replies[0].text;
  CO_TRY_STATUS(check_logged_in(text));
  if (replies[0].type == keys::resp::Value::Type::error)
    co_return fail(ErrorCode::unauthorized, "Redis refuses INFO: {}", printable(text));
  std::map<std::string, std::string> fields;
  for (const auto part : std::views::split(text, BytesView("\r\n"))) {
    const BytesView line(part);
    if (const size_t colon = line.find(':'); colon != line.npos)
      fields[Bytes(line.substr(0, colon))] = line.substr(colon + 1);
  }
  co_return fields;
}

}  // namespace asterism
