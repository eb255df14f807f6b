#include "services/keys/redis/scan_step.h"

#include "services/keys/commands/calls.h"
#include "services/keys/commands/command.h"
#include "services/keys/resp/number.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

static uint64_t first_cursor_of(uint32_t group) { return layout::first_order_of(first_slot_of(group)); }

Result<ScanStep> ScanStep::find(BytesView cursor, std::span<const uint32_t> groups) {
  const int64_t order = resp::parse_integer(cursor).value_or(-1);
  if (order < 0) return refuse("ERR invalid cursor");
  while (!groups.empty() && std::cmp_greater_equal(order, first_cursor_of(groups[0] + 1))) groups = groups.subspan(1);
  ScanStep step;
  if (!groups.empty()) step.group = groups[0];
  if (groups.size() > 1) step.next_group = groups[1];
  return step;
}

Bytes ScanStep::next_cursor(BytesView of_group) const {
  return of_group == "0" && next_group ? std::to_string(first_cursor_of(*next_group)) : Bytes(of_group);
}

}  // namespace asterism::keys
