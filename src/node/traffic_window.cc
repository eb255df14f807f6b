#include "node/traffic_window.h"

namespace asterism {

constexpr double slow_quantile = 0.99;

void TrafficWindow::sample(Instant now, const Traffic& traffic) {
  older_ = std::exchange(newer_, {now, traffic});
  // A process that was frozen has missed several steps.
  while (now - step_begin_.at >= history_step) {
    if (steps_.size() == history_steps_max) steps_.pop_front();
    steps_.push_back({.requests = traffic.requests - step_begin_.traffic.requests,
                      .slow = traffic.time.since(step_begin_.traffic.time).quantile(slow_quantile)});
    step_begin_ = {step_begin_.at + history_step, traffic};
  }
}

boost::json::object TrafficWindow::rates(Instant now, const Traffic& traffic) const {
  // A node's first request must not look like thousands in a second.
  const double seconds = std::chrono::duration<double>(std::max<Duration>(now - older_.at, 1s)).count();
  const auto rate = [&](uint64_t Traffic::* counter) {
    return static_cast<double>(traffic.*counter - older_.traffic.*counter) / seconds;
  };
  const LatencyHistogram time = traffic.time.since(older_.traffic.time);
  const auto ms = [&](double share) { return std::chrono::duration<double, std::milli>(time.quantile(share)).count(); };
  const std::chrono::duration<double> loop_time = traffic.loop_time - older_.traffic.loop_time;
  return {{"requests_s", rate(&Traffic::requests)},
          {"errors_s", rate(&Traffic::errors)},
          {"received_bytes_s", rate(&Traffic::received_bytes)},
          {"sent_bytes_s", rate(&Traffic::sent_bytes)},
          {"median_ms", ms(0.5)},
          {"slow_ms", ms(slow_quantile)},
          {"loop_percent", 100 * loop_time.count() / seconds}};
}

boost::json::object TrafficWindow::history(Instant now) const {
  boost::json::array requests, slow_us;
  for (const Step& step : steps_) {
    requests.emplace_back(step.requests);
    slow_us.emplace_back(step.slow / 1us);
  }
  return {{"step_s", history_step / 1s},
          {"age_s", std::chrono::duration<double>(now - step_begin_.at).count()},
          {"requests", std::move(requests)},
          {"slow_us", std::move(slow_us)}};
}

}  // namespace asterism
