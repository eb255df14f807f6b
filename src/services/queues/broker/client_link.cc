#include "services/queues/broker/client_link.h"

#include "engine/runtime/timeout.h"
#include "services/queues/settings.h"

namespace asterism::queues {

constexpr Duration disk_poll = 250ms, rate_poll = 10ms;

Task<void> ClientLink::finish(Pipeline& pipeline) {
  (void)co_await with_timeout(close_limit, as_result(pipeline.finish()));
}

Status ClientLink::count_unsent(size_t bytes) {
  unsent.set(unsent.bytes() + bytes);
  if (unsent.bytes() <= unsent_bytes_max) return {};
  return fail(ErrorCode::too_large, "the open transactions and unfinished messages of a connection have at most {} MiB",
              unsent_bytes_max >> 20);
}

Task<Status> ClientLink::receive_in_turn(ClientInput& input, Duration silence_max) {
  co_await claim.wait();
  co_return co_await input.receive(silence_max);
}

Status ClientLink::check() const {
  TRY_STATUS(session.failure());
  if (!broker.exchanges.topology().vhosts().contains(session.vhost()))
    return fail(ErrorCode::closed, "vhost '{}' is deleted", session.vhost());
  if (session.user() && !session.user()->rights().login)
    return fail(ErrorCode::closed, "user '{}' may not log in any more", session.user()->role());
  return {};
}

bool ClientLink::has_activemq_names() const {
  for (const auto& [name, port] : broker.ports)
    if (port == own_address.port && (name == "openwire" || name == "stomp")) return true;
  return broker.context.settings.flag(activemq_names_setting);
}

Task<void> ClientLink::send_heartbeats(Pipeline& pipeline, Duration every, Bytes frame) {
  while (true) {
    co_await sleep_for(every);
    if (pipeline.backlog() > 0) continue;
    pipeline.output() += frame;
    pipeline.flush();
  }
}

Task<void> ClientLink::wait_for_rate() {
  while (session.user() && !broker.limits.take(session.user()->role(), broker.context.executor.now())) {
    session.sender().flush();
    co_await sleep_for(rate_poll);
  }
}

Task<void> ClientLink::wait_for_disk() {
  while (broker.groups.lacks_disk() && !pipeline.closed()) {
    session.sender().flush();
    co_await sleep_for(disk_poll);
  }
}

Task<Status> ClientLink::admit() {
  co_await wait_for_rate();
  co_await wait_for_disk();
  co_return pipeline.closed() ? fail(ErrorCode::closed, "the client has gone") : Status();
}

}  // namespace asterism::queues
