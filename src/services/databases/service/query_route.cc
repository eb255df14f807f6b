#include "engine/runtime/timeout.h"
#include "services/databases/protocol/query_answer.h"
#include "services/databases/proxy/gateway.h"
#include "services/databases/service/routes.h"

namespace asterism::databases {

namespace {

constexpr uint64_t query_rows_max = 1000, query_seconds_max = 20;
constexpr size_t query_message_bytes_max = 1 << 20;
/// A statement can raise its own timeout, and several each have it.
constexpr Duration query_end_margin = 2s;

Task<Result<boost::json::object>> read_answer(Link& link, std::string sql, size_t rows_max) {
  CO_TRY_STATUS(co_await link.send(encode_message(wire::frontend::query, sql + '\0')));
  QueryAnswer answer(rows_max);
  while (!answer.is_complete()) {
    CO_TRY(const wire::Message message, co_await link.receive_any(query_message_bytes_max));
    if (message.type == wire::backend::copy_in)
      CO_TRY_STATUS(co_await link.send(encode_message(wire::frontend::copy_fail, Bytes("use psql for it") + '\0')));
    answer.add(message);
  }
  co_return std::move(answer).take();
}

Task<Result<boost::json::object>> serve_query(Gateway& gateway, JsonCall& call) {
  const std::string sql = call.text("sql");
  const uint64_t rows = call.number("rows", query_rows_max), seconds = call.number("seconds", query_seconds_max);
  if (sql.contains('\0')) co_return fail(ErrorCode::invalid_argument, "the SQL has a byte 0");
  if (rows > query_rows_max || seconds == 0 || seconds > query_seconds_max)
    co_return fail(ErrorCode::invalid_argument, "rows must be {} at most, and seconds 1 to {}", query_rows_max,
                   query_seconds_max);
  const Duration limit = static_cast<int64_t>(seconds) * 1s;
  CO_TRY(const auto link, co_await gateway.log_in_viewer(call.text("database"), call.sender, limit));
  Result<boost::json::object> answer = co_await with_timeout(limit + query_end_margin, read_answer(*link, sql, rows));
  if (!answer && answer.error().code == ErrorCode::timeout)
    co_return fail(ErrorCode::invalid_argument,
                   "the statements did not end within {} s; what they have committed stays", seconds);
  co_return answer;
}

}  // namespace

ServiceRoute query_route(const ServiceContext& context, Gateway& gateway) {
  using enum JsonMember::Type;
  return JsonRouter(context.http_guard)
      .route({.path = "/databases/query",
              .members = {{"database", text}, {"sql", text}, {"rows", number}, {"seconds", number}}},
             [&gateway](JsonCall& call) { return serve_query(gateway, call); });
}

}  // namespace asterism::databases
