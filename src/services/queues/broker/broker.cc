#include "services/queues/broker/broker.h"

namespace asterism::queues {

/// A node that is cut off says so, and its client tries another.
constexpr Duration open_limit = 5s, open_limit_with_local_queues = 1s;

Task<Result<std::optional<Principal>>> Broker::log_in(Bytes user, Bytes password, Address from) {
  if (context.logins == nullptr) co_return std::nullopt;
  CO_TRY_STATUS(co_await context.logins->log_in(user, std::move(password), std::move(from)));
  co_return Principal(context.access, std::move(user));
}

Task<Status> Broker::open(Bytes vhost) {
  const bool serves_alone = groups.has_local_queues();
  const Status fresh = co_await exchanges.refresh(serves_alone ? open_limit_with_local_queues : open_limit);
  if (!serves_alone) CO_TRY_STATUS(fresh);
  CO_TRY_STATUS(exchanges.topology().vhost(vhost));
  co_return Status();
}

}  // namespace asterism::queues
