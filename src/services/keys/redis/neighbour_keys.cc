#include "services/keys/redis/neighbour_keys.h"

#include "services/keys/commands/table.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/value.h"

namespace asterism::keys {

namespace {

constexpr size_t neighbour_reply_bytes_max = 1 << 20;

Result<KeyAccess::Reply> to_reply(resp::Value value) {
  using Kind = KeyAccess::Reply::Kind;
  if (value.type == resp::Value::Type::error) return fail(ErrorCode::invalid_argument, "{}", value.text);
  if (value.type == resp::Value::Type::null) return KeyAccess::Reply();
  if (value.type == resp::Value::Type::integer) return KeyAccess::Reply{.kind = Kind::integer, .number = value.number};
  if (value.type != resp::Value::Type::array)
    return KeyAccess::Reply{.kind = Kind::string, .text = std::move(value.text)};
  KeyAccess::Reply list{.kind = Kind::list};
  for (resp::Value& element : value.elements) {
    TRY(list.items.emplace_back(), to_reply(std::move(element)));
  }
  return list;
}

}  // namespace

Task<Result<KeyAccess::Reply>> NeighbourKeys::call(std::string user, uint32_t database, std::vector<Bytes> words) {
  CO_TRY(const auto role, acting_role(server_.context.access, server_.context.logins != nullptr, user));
  if (database >= databases) co_return refuse("ERR DB index is out of range");
  const std::vector<BytesView> arguments(words.begin(), words.end());
  const Command* command = arguments.empty() ? nullptr : find_command(arguments[0]);
  if (command == nullptr) co_return refuse("ERR unknown command, or one that needs a connection");
  Calls calls = server_.begin_calls(role);
  calls.database = database;
  const Bytes request = resp::pack(arguments);
  calls.requests.push_back(request);
  Result<OutcomePtr> ran = co_await server_.run(standalone_group, calls, command->has(flag::writes | flag::logged));
  server_.audit(role, {}, calls, ran);
  CO_TRY(const OutcomePtr outcome, std::move(ran));
  BytesView bytes = outcome->block != nullptr ? outcome->block->timeout_reply() : outcome->replies;
  if (bytes.size() > neighbour_reply_bytes_max)
    co_return fail(ErrorCode::too_large, "the command has run, but its reply has more than {} bytes",
                   neighbour_reply_bytes_max);
  CO_TRY(std::optional<resp::Value> value, resp::take_value(bytes));
  if (!value) co_return fail(ErrorCode::corrupt, "a reply is incomplete");
  co_return to_reply(std::move(*value));
}

}  // namespace asterism::keys
