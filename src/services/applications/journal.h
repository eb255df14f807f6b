// What applications have printed on this node lately, and their errors. In memory only.
#pragma once

#include <algorithm>
#include <deque>
#include <map>

#include "engine/base/time.h"
#include "engine/base/utf8.h"

namespace asterism::applications {

class Journal {
 public:
  static constexpr size_t lines_max = 200, line_bytes_max = 1000, applications_max = 256;
  struct Line {
    WallTime time;
    bool error = false;
    std::string text;
  };

  void add(const std::string& application, WallTime time, bool error, std::string_view text) {
    if (lines_.size() >= applications_max && !lines_.contains(application))
      lines_.erase(std::ranges::min_element(lines_, {}, [](const auto& each) { return each.second.back().time; }));
    std::deque<Line>& lines = lines_[application];
    if (lines.size() == lines_max) lines.pop_front();
    lines.push_back({time, error, to_utf8(text.substr(0, line_bytes_max))});
  }
  /// Oldest first.
  std::deque<Line> lines(const std::string& application) const {
    const auto found = lines_.find(application);
    return found != lines_.end() ? found->second : std::deque<Line>();
  }

 private:
  std::map<std::string, std::deque<Line>> lines_;
};

}  // namespace asterism::applications
