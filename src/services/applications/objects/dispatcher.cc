#include "services/applications/objects/dispatcher.h"

namespace asterism::applications::objects {

static std::unexpected<Error> has_expired() {
  return fail(ErrorCode::overloaded, "the call was not begun: it has waited too long behind others");
}

void Dispatcher::add(Request request) {
  const auto [lane, is_new] = lanes_.try_emplace({request.call.application, request.call.key});
  std::list<Queued>& queue = lane->second;
  const auto added = queue.emplace(queue.end(), std::move(request), tasks_.executor());
  if (is_new) return make_ready(lane);
  if (added->request.call.expiry == Instant::never()) return;
  added->expiry.arm(added->request.call.expiry, [&queue, added] {
    added->request.done(has_expired());
    queue.erase(added);
  });
}

void Dispatcher::make_ready(Lanes::iterator lane) {
  Queued& first = lane->second.front();
  if (first.expiry.armed()) first.expiry.cancel();
  Pool& pool = first.request.is_from_object ? from_objects_ : from_others_;
  pool.ready.push_back(lane);
  if (pool.workers == in_flight_max) return;
  ++pool.workers;
  tasks_.spawn(work(pool));
}

Task<void> Dispatcher::work(Pool& pool) {
  while (!pool.ready.empty()) {
    const Lanes::iterator lane = pool.ready.front();
    pool.ready.pop_front();
    Request& request = lane->second.front().request;
    if (tasks_.executor().now() < request.call.expiry) {
      request.done(co_await send_(request.call));
    } else {
      request.done(has_expired());
    }
    lane->second.pop_front();
    if (lane->second.empty()) {
      lanes_.erase(lane);
    } else {
      make_ready(lane);
    }
  }
  --pool.workers;
}

}  // namespace asterism::applications::objects
