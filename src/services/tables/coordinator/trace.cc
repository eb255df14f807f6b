#include "services/tables/coordinator/trace.h"

#include "engine/base/utf8.h"

namespace asterism::tables {

static std::string trace_text(std::string_view text, size_t bytes_max) {
  const std::string valid = to_utf8(text.substr(0, bytes_max));
  return std::string(cut_utf8(valid, bytes_max));
}

void Trace::add(std::string_view activity, NodeId source) {
  if (events_.size() < events_max) {
    events_.push_back({.activity = trace_text(activity, activity_bytes_max), .source = source, .elapsed = elapsed()});
    return;
  }
  ++omitted_;
  events_.resize(events_max);
  events_.push_back(
      {.activity = fmt::format("{} more events are omitted", omitted_), .source = {}, .elapsed = elapsed()});
}

void Trace::set_parameter(const std::string& name, std::string_view value) {
  parameters_[name] = trace_text(value, parameter_bytes_max);
}

}  // namespace asterism::tables
