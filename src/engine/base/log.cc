#include "engine/base/log.h"

namespace asterism {

void Log::put(LogLevel level, fmt::string_view format, fmt::format_args args) const {
  sink_->write(level, component_, fmt::vformat(format, args));
}

const char* to_string(LogLevel level) {
  switch (level) {
    case LogLevel::debug:
      return "debug";
    case LogLevel::info:
      return "info";
    case LogLevel::warning:
      return "warning";
    case LogLevel::error:
      return "error";
  }
  return "unknown";
}

}  // namespace asterism
