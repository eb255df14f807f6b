#include "services/jobs/records/reporter.h"

#include <algorithm>

#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"

namespace asterism::jobs {

static std::string short_name(BytesView text) { return to_utf8(text.substr(0, counter_name_bytes_max)); }

void add_counter(Counters& counters, std::string group, std::string name, int64_t amount) {
  std::pair key(std::move(group), std::move(name));
  if (counters.size() >= counters_max && !counters.contains(key)) return;
  int64_t& value = counters[std::move(key)];
  value = static_cast<int64_t>(static_cast<uint64_t>(value) + static_cast<uint64_t>(amount));
}

void Reporter::take(BytesView bytes) {
  while (!bytes.empty()) {
    const size_t end = bytes.find('\n');
    line_ += bytes.substr(0, std::min(end, log_bytes_max - line_.size()));
    if (end == BytesView::npos) break;
    bytes.remove_prefix(end + 1);
    if (!take_report(line_)) log_.append(line_).push_back('\n');
    line_.clear();
  }
  if (log_.size() > log_bytes_max) log_.erase(0, log_.size() - log_bytes_max);
}

bool Reporter::take_report(BytesView line) {
  constexpr BytesView status_mark = "reporter:status:", counter_mark = "reporter:counter:";
  while (line.ends_with('\r') || line.ends_with(' ')) line.remove_suffix(1);
  if (line.starts_with(status_mark)) {
    status = short_name(line.substr(status_mark.size()));
    return true;
  }
  if (!line.starts_with(counter_mark) || std::ranges::count(line, ',') != 2) return false;
  line.remove_prefix(counter_mark.size());
  const size_t first = line.find(','), second = line.rfind(',');
  const auto amount = parse_as<int64_t>(line.substr(second + 1));
  if (!amount) return false;
  add_counter(counters, short_name(line.substr(0, first)), short_name(line.substr(first + 1, second - first - 1)),
              *amount);
  return true;
}

Bytes Reporter::log() const {
  const Bytes all = log_ + line_;
  return all.substr(all.size() - std::min(all.size(), log_bytes_max));
}

}  // namespace asterism::jobs
