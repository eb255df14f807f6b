#include "services/keys/cli/change_feed.h"

#include "engine/base/base64.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "services/keys/resp/request.h"

namespace asterism {

/// A node that is frozen must leave time to renew the subscription through another.
constexpr Duration changes_call_limit = 4s, changes_poll = 100ms;
constexpr size_t changed_name_overhead_bytes = 80;

Task<Status> ChangeFeed::start() {
  CO_TRY_STATUS(co_await subscribe());
  tasks_.spawn(keep_asking());
  co_return Status();
}

Task<Status> ChangeFeed::subscribe() {
  question_ = {{"cluster", client_.is_cluster}, {"holder", client_.random_id()}};
  CO_TRY_STATUS(co_await ask());
  co_return Status();
}

Task<void> ChangeFeed::keep_asking() {
  while (asking_) {
    const Result<bool> has_more = co_await ask();
    if (has_more) {
      co_await sleep_for(*has_more ? 0ms : changes_poll);
    } else if (has_more.error().code == ErrorCode::not_found) {
      asking_ = co_await subscribe();
      changes_.concerns_all = true;
    } else {
      asking_ = fail(has_more.error());
    }
  }
}

/// Says whether changes remain.
Task<Result<bool>> ChangeFeed::ask() {
  const Instant asked_at = core_.clock().now();
  CO_TRY(const boost::json::object answer,
         co_await client_.call_patiently("/keys/changes", question_, changes_call_limit));
  boost::json::array& cursors = question_["after"].emplace_array();
  bool has_more = false;
  for (const boost::json::value& each : array_member(answer, "groups")) {
    const boost::json::object& group = each.as_object();
    CO_TRY_STATUS(note(group));
    cursors.push_back(integer_member(group, "after"));
    has_more |= group.contains("more");
  }
  if (!has_more) changes_.complete_until = asked_at;
  co_return has_more;
}

Status ChangeFeed::note(const boost::json::object& of_group) {
  changes_.concerns_all |= of_group.contains("all");
  const std::string encoded = exact_text_member(of_group, "names");
  if (encoded.empty()) return {};
  Bytes packed;
  if (!from_base64(encoded, packed, SIZE_MAX))
    return fail(ErrorCode::corrupt, "the names of changed keys are malformed");
  std::vector<BytesView> names;
  keys::resp::unpack(packed, names);
  std::set<Bytes>& known = changes_.names[static_cast<uint32_t>(integer_member(of_group, "group"))];
  for (const BytesView name : names)
    if (known.emplace(name).second) bytes_ += name.size() + changed_name_overhead_bytes;
  if (bytes_ <= bytes_max) return {};
  return fail(ErrorCode::too_large, "keys change faster than they are copied: their names take more than {}",
              size_text(bytes_max));
}

Result<ChangeFeed::Changes> ChangeFeed::take() {
  TRY_STATUS(asking_);
  bytes_ = 0;
  return std::exchange(changes_, {.complete_until = changes_.complete_until});
}

}  // namespace asterism
