#include "services/keys/cli/left_out.h"

#include "front/command/output.h"
#include "front/command/progress_bar.h"

namespace asterism {

void LeftOut::name(const std::string& what) {
  const boost::json::value reason(printable(what));
  if (reasons_.size() == named_max || std::ranges::count(reasons_, reason) > 0) return;
  reasons_.push_back(reason);
  if (!is_json_) print_error("left out: " + what);
}

Status LeftOut::check(uint64_t count, std::string_view words) const {
  if (count == 0) return {};
  return fail(ErrorCode::unsupported, "{} {}{}", plural(with_commas(count), "item"), words,
              count > reasons_.size() ? fmt::format("; the first {} are named", reasons_.size()) : "");
}

}  // namespace asterism
