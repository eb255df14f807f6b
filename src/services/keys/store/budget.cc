#include "services/keys/store/budget.h"

#include "engine/base/work.h"

namespace asterism::keys {

bool Budget::report_work() {
  check_at_ = std::min(work_ + reported_every_work, work_max);
  return spend_work(work_ - std::exchange(reported_, work_));
}

Status Budget::check() {
  if (work_ > work_max || (reply_ != nullptr && reply_->size() > reply_limit())) return exceeded();
  if (report_work() && (held_bytes_ <= much_memory_bytes || claim_much_memory())) return {};
  return fail(ErrorCode::closed, "the command was stopped");
}

Status Budget::exceeded() {
  constexpr std::string_view advice = "nothing was changed; work in smaller pieces, as with SCAN or a range";
  lacks_room = work_ <= work_max;
  if (held_bytes_ > held_limit())
    return fail(ErrorCode::too_large, "the command needs more than {} MiB of memory; {}", held_limit() >> 20, advice);
  if (work_ > work_max) return fail(ErrorCode::too_large, "the command reads or writes too much at once; {}", advice);
  return fail(ErrorCode::too_large, "the reply would have more than {} MiB; {}", reply_limit() >> 20, advice);
}

}  // namespace asterism::keys
