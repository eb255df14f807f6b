#include "services/keys/store/budget.h"

namespace asterism::keys {

Status Budget::exceeded() const {
  constexpr std::string_view advice = "nothing was changed; work in smaller pieces, as with SCAN or a range";
  if (held_bytes_ > held_bytes_max)
    return fail(ErrorCode::too_large, "the command needs more than {} MiB of memory; {}", held_bytes_max >> 20, advice);
  if (work_ > work_max) return fail(ErrorCode::too_large, "the command reads or writes too much at once; {}", advice);
  return fail(ErrorCode::too_large, "the reply would have more than {} MiB; {}", reply_bytes_max >> 20, advice);
}

}  // namespace asterism::keys
