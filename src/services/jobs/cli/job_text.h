// Jobs in words, from what the routes answer.
#pragma once

#include <boost/json/object.hpp>

#include "engine/base/result.h"

namespace asterism {

/// "map 40%, reduce 0%, about 12 s left".
std::string job_progress_words(const boost::json::object& status);
/// Lines without ends, made printable.
std::vector<std::string> job_list_lines(const boost::json::array& jobs);
std::vector<std::string> job_counter_lines(const boost::json::object& status);
std::vector<std::string> job_status_lines(const boost::json::object& status);
std::vector<std::string> job_log_lines(const boost::json::object& status);
std::vector<std::string> schedule_list_lines(const boost::json::array& schedules);
std::vector<std::string> schedule_lines(const boost::json::object& schedule);
std::vector<std::string> printable_lines(std::string_view text, std::string_view indent);

/// A bar for each line of a key, a tab and a number. Errors: invalid_argument.
Result<std::vector<std::string>> chart_lines(std::string_view output);

}  // namespace asterism
