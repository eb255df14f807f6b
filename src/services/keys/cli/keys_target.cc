#include "services/keys/cli/keys_target.h"

#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"

namespace asterism {

Task<Result<boost::json::array>> KeysTarget::run_all(std::vector<KeysCommand> commands) {
  CO_TRY(boost::json::array replies, co_await run(std::move(commands)));
  for (const boost::json::value& reply : replies)
    if (const auto error = error_of_reply(reply)) co_return fail(ErrorCode::invalid_argument, "{}", *error);
  co_return replies;
}

Task<Status> KeysTarget::check_empty() {
  CO_TRY(const uint64_t count, co_await count_keys());
  if (count == 0) co_return Status();
  co_return fail(ErrorCode::already_exists, "the target has {}: --flush deletes all its keys and functions first",
                 plural(with_commas(count), "key"));
}

std::optional<std::string> error_of_reply(const boost::json::value& reply) {
  if (!reply.is_object() || !reply.get_object().contains("error")) return std::nullopt;
  return text_member(reply.get_object(), "error");
}

}  // namespace asterism
