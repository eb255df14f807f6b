#include "services/keys/redis/hot_keys.h"

#include "engine/base/hash.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/request.h"

namespace asterism::keys {

namespace {

constexpr uint64_t sampled_one_in = 32;
constexpr size_t candidates_max = 32, reported_keys_max = 3, reported_name_bytes_max = 128;
constexpr double reported_share_min = 0.05;

}  // namespace

void HotKeys::note(const Calls& calls, Instant now) {
  // By a hash, since clients that send their commands in a cycle would always be sampled at the same one.
  for (const BytesView request : calls.requests)
    if (xxh3(BytesView(), ++requests_) % sampled_one_in == 0) sample(request, now);
}

void HotKeys::sample(BytesView request, Instant now) {
  samples_.add(now, 1);
  std::vector<BytesView> arguments;
  resp::unpack(request, arguments);
  const Command* command = arguments.empty() ? nullptr : find_command(arguments[0]);
  if (command == nullptr || !command->check_arity(arguments)) return;
  const std::vector<BytesView> keys = command->keys_in(arguments);
  if (keys.empty()) return;
  const BytesView name = keys[0].substr(0, reported_name_bytes_max);
  auto candidate = std::ranges::find(candidates_, name, &Candidate::name);
  if (candidate == candidates_.end()) {
    if (candidates_.size() == candidates_max)
      candidates_.erase(std::ranges::min_element(candidates_, {},
                                                 [&](const Candidate& each) { return each.samples.per_second(now); }));
    candidate = candidates_.insert(candidates_.end(), {Bytes(name)});
  }
  candidate->samples.add(now, 1);
}

group::Activity HotKeys::activity(Instant now) const {
  const double samples_per_s = samples_.per_second(now);
  group::Activity activity{.requests_per_s = samples_per_s * sampled_one_in};
  // A few samples say nothing of their keys.
  if (samples_per_s < 2) return activity;
  for (const Candidate& each : candidates_)
    if (const double share = each.samples.per_second(now) / samples_per_s; share >= reported_share_min)
      activity.hot_keys.push_back({each.name, share});
  std::ranges::sort(activity.hot_keys, std::greater(), &group::Activity::HotKey::share);
  activity.hot_keys.resize(std::min(activity.hot_keys.size(), reported_keys_max));
  return activity;
}

}  // namespace asterism::keys
