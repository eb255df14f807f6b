#include "services/keys/cli/redis_target.h"

#include "services/keys/redis/json_word.h"
#include "services/keys/resp/number.h"

namespace asterism {

Task<Status> RedisTarget::open() {
  CO_TRY_STATUS(co_await connection_.open());
  CO_TRY(auto cluster, co_await connection_.info("cluster"));
  if (cluster["cluster_enabled"] != "1") co_return Status();
  co_return fail(ErrorCode::unsupported,
                 "the target is a Redis Cluster: only this cluster's can be one, with --into-cluster");
}

Task<Result<boost::json::array>> RedisTarget::exchange(std::vector<KeysCommand> commands) {
  const Result<std::vector<keys::resp::Value>> replies = co_await connection_.run(std::move(commands));
  if (!replies) co_return fail(ErrorCode::invalid_argument, "{}", replies.error().message);
  boost::json::array converted;
  for (const keys::resp::Value& reply : *replies) converted.push_back(keys::to_json_reply(reply));
  co_return converted;
}

Task<Result<boost::json::array>> RedisTarget::run(std::vector<KeysCommand> commands) {
  if (database != selected_) {
    const KeysCommand select{"SELECT", std::to_string(database)};
    CO_TRY(const boost::json::array replies, co_await exchange({select}));
    if (const auto error = error_of_reply(replies[0]))
      co_return fail(error->starts_with("NOPERM") ? ErrorCode::unauthorized : ErrorCode::invalid_argument,
                     "Redis refuses SELECT {}: {}", database, *error);
    selected_ = database;
  }
  co_return co_await exchange(std::move(commands));
}

Task<Result<uint64_t>> RedisTarget::count_keys() {
  CO_TRY(const auto counts, co_await count_by_database());
  uint64_t all = 0;
  for (const auto& [number, count] : counts) all += count;
  co_return all;
}

Task<Result<std::map<uint64_t, uint64_t>>> RedisTarget::count_by_database() {
  constexpr BytesView name_prefix = "db", prefix = "keys=";
  const auto number_in = [](BytesView digits) {
    return static_cast<uint64_t>(keys::resp::parse_integer(digits).value_or(0));
  };
  CO_TRY(const auto databases, co_await connection_.info("keyspace"));
  std::map<uint64_t, uint64_t> counts;
  for (const auto& [name, numbers] : databases)
    if (name.starts_with(name_prefix) && numbers.starts_with(prefix))
      counts[number_in(name.substr(name_prefix.size()))] =
          number_in(numbers.substr(prefix.size(), numbers.find(',') - prefix.size()));
  co_return counts;
}

Task<Status> RedisTarget::delete_all() {
  const std::vector<KeysCommand> commands{{"FUNCTION", "FLUSH"}, {"FLUSHALL", "ASYNC"}};
  CO_TRY_STATUS(co_await run_all(commands));
  co_return Status();
}

}  // namespace asterism
