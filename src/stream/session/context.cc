#include "stream/session/context.h"

#include "runtime/compute.h"

namespace asterism::stream::session {

Task<SqlStatus> compute(Context& context, std::move_only_function<SqlStatus()> work) {
  constexpr Duration simulated_cost = 1ms;
  return run_computation(context.compute, simulated_cost, std::move(work));
}

}  // namespace asterism::stream::session
