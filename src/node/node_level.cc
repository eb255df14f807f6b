// Marks on disk that keep a version from starting that is too old for the cluster's feature level.
#include "node/node_parts.h"

namespace asterism {

constexpr Duration mark_again_after = 200ms;

Task<Status> Node::Parts::check_level_marks() {
  CO_TRY(const bool beyond, co_await has_mark(ports.disk, level_mark(supported_level() + 1)));
  if (!beyond) co_return Status{};
  co_return fail(ErrorCode::unsupported,
                 "{} has been at feature level {} or above, and supports no more than {} now: it needs a newer version "
                 "of asterism, or most_feature_level in its node.toml is too low",
                 config.name, supported_level() + 1, supported_level());
}

Task<void> Node::Parts::mark_levels() {
  for (FeatureLevel next = first_marked_level; next <= supported_level(); ++next) {
    while (member->cluster.level() < next) co_await member->news.wait();
    while (!co_await set_mark(ports.disk, level_mark(next))) co_await sleep_for(mark_again_after);
  }
}

}  // namespace asterism
