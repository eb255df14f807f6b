#include "services/streams/session/context.h"

#include "engine/runtime/compute.h"

namespace asterism::streams::session {

Task<SqlStatus> compute(Context& context, std::move_only_function<SqlStatus()> work) {
  constexpr Duration simulated_cost = 1ms;
  return run_computation(context.compute, simulated_cost, std::move(work));
}

}  // namespace asterism::streams::session
