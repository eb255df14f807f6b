#include "services/files/s3/policy_survey.h"

#include "engine/runtime/in_parallel.h"
#include "engine/runtime/timeout.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"
#include "services/files/s3/bucket_rules.h"

namespace asterism::s3 {

Task<std::vector<std::string>> PolicySurvey::find_flaws() {
  constexpr Duration search_limit = 200ms;
  // Below this level such a policy cannot be set again, and its warning would hold up the upgrade.
  const bool can_be_mended = store_.files().context().member.cluster.level() >= ownership_feature_level;
  // A lookup would create the namespace.
  if (can_be_mended && store_.files().names().exists()) (void)co_await with_timeout(search_limit, search());
  const auto sentences = flaws_ | std::views::values;
  co_return std::vector(sentences.begin(), sentences.end());
}

Task<Status> PolicySurvey::search() {
  constexpr uint32_t page_buckets = 200;
  const auto known = flaws_ | std::views::keys;
  CO_TRY_STATUS(co_await check_all({known.begin(), known.end()}));
  const Executor& executor = store_.files().context().executor;
  while (!next_search_ || executor.now() >= *next_search_) {
    auto page = co_await store_.files().list(administrator, std::string(buckets_path), searched_to_, page_buckets);
    if (!page && page.error().code == ErrorCode::not_found) break;
    CO_TRY_STATUS(page);
    std::vector<std::string> names;
    for (const auto& [name, entry] : page->entries) names.push_back(name);
    CO_TRY_STATUS(co_await check_all(names));
    searched_to_ = page->more && !names.empty() ? names.back() : "";
    if (searched_to_.empty()) next_search_ = executor.now() + search_every;
  }
  co_return Status();
}

Task<Status> PolicySurvey::check_all(std::vector<std::string> buckets) {
  constexpr size_t checked_at_once = 32;
  co_return co_await in_parallel_until_error<Status>(buckets.size(), checked_at_once,
                                                     [&](size_t i) { return check(buckets[i]); });
}

Task<Status> PolicySurvey::check(std::string name) {
  const Checked<Bucket> bucket = co_await store_.find_bucket(name);
  if (!bucket && bucket.error().status >= 500) co_return fail(ErrorCode::unavailable, "{}", bucket.error().message);
  flaws_.erase(name);
  if (!bucket || flaws_.size() >= reported_max) co_return Status();
  const BytesView stored = attribute_of(bucket->attributes, object_attribute::policy);
  if (auto flaw = policy::Policy::find_flaw(stored, known_principals(store_.files().context())))
    flaws_[name] = fmt::format("the policy of the bucket {} must be set again: {}", name, *flaw);
  else if (LifecycleRule::needs_all_versions_mark(attribute_of(bucket->attributes, object_attribute::lifecycle)))
    flaws_[name] = fmt::format(
        "ExpiredObjectAllVersions takes effect when the lifecycle rules of the bucket {} are set again", name);
  co_return Status();
}

}  // namespace asterism::s3
