#include "services/streams/session/context.h"

#include "engine/runtime/compute.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams::session {

Task<SqlStatus> compute(Context& context, std::move_only_function<SqlStatus()> work) {
  constexpr Duration simulated_cost = 1ms;
  struct Interest {
    ~Interest() { *is_abandoned = true; }
    std::shared_ptr<std::atomic<bool>> is_abandoned;
  } const interest{std::make_shared<std::atomic<bool>>(false)};

  // The job keeps the permit, because it may occupy its thread for longer than this task lives.
  struct Thread {
    std::shared_ptr<Semaphore> all;
    Semaphore::Permit permit{};
  } thread{.all = context.threads};
  thread.permit = co_await thread.all->acquire();

  auto job = [is_abandoned = interest.is_abandoned, kept = std::move(thread), owned = std::move(work)]() mutable {
    const WorkMeter meter(UINT64_MAX, is_abandoned.get());
    return owned();
  };
  co_return co_await run_computation(context.compute, simulated_cost, std::move(job));
}

Task<std::optional<SqlStatus>> try_on_core(std::move_only_function<SqlStatus()> work) {
  static_assert(core_work_max < long_call_work);
  std::optional<SqlStatus> status;
  uint64_t units = 0;
  {
    const WorkMeter meter(core_work_max);
    status = work();
    if (meter.has_stopped()) status.reset();
    units = meter.units();
  }
  if (units > work_per_turn) co_await yield_now();
  co_return status;
}

void release_off_core(Context& context, std::shared_ptr<const void> data) {
  context.compute.run(0s, [owned = std::move(data)]() mutable { owned.reset(); }, [](const Status&) {});
}

}  // namespace asterism::streams::session
