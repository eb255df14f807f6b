#include "services/queues/aws/delivery_policy.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cmath>

#include "engine/base/ascii.h"
#include "front/http/json_members.h"
#include "services/queues/aws/wire.h"

namespace asterism::queues::aws {

namespace {

constexpr int64_t retries_max = 100, retry_delay_seconds_max = 3600;
constexpr size_t content_type_bytes_max = 255;
constexpr std::string_view backoff_functions[] = {"linear", "arithmetic", "geometric", "exponential"};

json::object policy_document(BytesView text) { return parse_json_object(text).value_or(json::object()); }

Status read_bounded(const json::object& part, std::string_view name, int64_t least, int64_t most, int64_t& into) {
  const json::value* given = part.if_contains(name);
  if (given == nullptr || given->is_null()) return {};
  if (!given->is_int64() || given->get_int64() < least || given->get_int64() > most)
    return fail(ErrorCode::invalid_argument, "{} must be an integer from {} to {}", name, least, most);
  into = given->get_int64();
  return {};
}

Result<DeliveryPolicy> policy_from_parts(const json::object& retry, const json::object& throttle,
                                         const json::object& request) {
  DeliveryPolicy policy;
  TRY_STATUS(read_bounded(retry, "minDelayTarget", 1, retry_delay_seconds_max, policy.min_delay_s));
  TRY_STATUS(read_bounded(retry, "maxDelayTarget", 1, retry_delay_seconds_max, policy.max_delay_s));
  TRY_STATUS(read_bounded(retry, "numRetries", 0, retries_max, policy.retries));
  TRY_STATUS(read_bounded(retry, "numNoDelayRetries", 0, retries_max, policy.no_delay_retries));
  TRY_STATUS(read_bounded(retry, "numMinDelayRetries", 0, retries_max, policy.min_delay_retries));
  TRY_STATUS(read_bounded(retry, "numMaxDelayRetries", 0, retries_max, policy.max_delay_retries));
  TRY_STATUS(read_bounded(throttle, "maxReceivesPerSecond", 1, INT32_MAX, policy.posts_per_second));
  if (const auto name = Parameters(retry).text("backoffFunction")) policy.backoff = folded(*name);
  if (const auto type = Parameters(request).text("headerContentType")) policy.content_type = *type;

  if (policy.min_delay_s > policy.max_delay_s)
    return fail(ErrorCode::invalid_argument, "minDelayTarget must not exceed maxDelayTarget");
  if (policy.no_delay_retries + policy.min_delay_retries + policy.max_delay_retries > policy.retries)
    return fail(ErrorCode::invalid_argument, "numRetries must include the retries of all phases");
  if (std::ranges::count(backoff_functions, policy.backoff) == 0)
    return fail(ErrorCode::invalid_argument, "backoffFunction must be linear, arithmetic, geometric or exponential");
  const bool is_printable = std::ranges::all_of(policy.content_type, [](char c) { return c >= ' ' && c <= '~'; });
  if (!is_printable || !policy.content_type.contains('/') || policy.content_type.size() > content_type_bytes_max)
    return fail(ErrorCode::invalid_argument, "headerContentType must be a media type");
  return policy;
}

}  // namespace

Result<DeliveryPolicy> DeliveryPolicy::from(BytesView of_subscription, BytesView of_topic) {
  const json::object topic = policy_document(of_topic);
  json::object defaults = Parameters(topic).map("http");
  json::object own;
  const auto part = [&](std::string_view name, std::string_view default_name) {
    const json::object& given = Parameters(own).map(name);
    return given.empty() ? Parameters(defaults).map(default_name) : given;
  };
  const auto merged = [&] {
    return policy_from_parts(part("healthyRetryPolicy", "defaultHealthyRetryPolicy"),
                             part("throttlePolicy", "defaultThrottlePolicy"),
                             part("requestPolicy", "defaultRequestPolicy"));
  };
  if (!merged()) defaults.clear();
  if (defaults["disableSubscriptionOverrides"] != true) own = policy_document(of_subscription);
  return merged();
}

std::optional<Duration> DeliveryPolicy::delay_after(uint64_t attempts) const {
  if (std::cmp_greater(attempts, retries)) return std::nullopt;
  if (std::cmp_less_equal(attempts, no_delay_retries)) return 0s;
  const int64_t step = static_cast<int64_t>(attempts) - 1 - no_delay_retries - min_delay_retries;
  const int64_t steps = retries - no_delay_retries - min_delay_retries - max_delay_retries;
  if (step >= steps) return max_delay_s * 1s;
  if (step <= 0) return min_delay_s * 1s;
  const double part = static_cast<double>(step) / static_cast<double>(steps - 1);
  const auto least = static_cast<double>(min_delay_s), most = static_cast<double>(max_delay_s);
  double seconds = least * std::pow(most / least, part);
  if (backoff == "linear") seconds = std::lerp(least, most, part);
  if (backoff == "arithmetic") seconds = std::lerp(least, most, part * part);
  return std::lround(seconds) * 1s;
}

}  // namespace asterism::queues::aws
