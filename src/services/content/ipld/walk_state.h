// The bounded memory of a depth-first walk: what lies ahead and what lies behind. Pure.
#pragma once

#include <map>
#include <vector>

#include "services/content/ipld/cid.h"

namespace asterism::content {

/// The links that a walk has yet to follow. A Step's `cid` and `name`, if it has them, count towards the limit.
template <class Step>
class WalkStack {
 public:
  static constexpr size_t bytes_max = 128 << 20;

  /// The first of `steps` is popped first. Errors: too_large.
  Status push(std::vector<Step> steps) {
    for (size_t i = steps.size(); i > 0; --i) {
      bytes_ += bytes_of(steps[i - 1]);
      steps_.push_back(std::move(steps[i - 1]));
    }
    if (bytes_ <= bytes_max) return {};
    return fail(ErrorCode::too_large, "the DAG is too wide and deep: its open links take more than {} bytes",
                bytes_max);
  }

  Step pop() {
    Step step = std::move(steps_.back());
    steps_.pop_back();
    bytes_ -= bytes_of(step);
    return step;
  }

  bool empty() const { return steps_.empty(); }

 private:
  static size_t bytes_of(const Step& step) {
    size_t bytes = sizeof step;
    if constexpr (requires { step.cid; }) bytes += step.cid.hash.digest.size();
    if constexpr (requires { step.name; }) bytes += step.name.size();
    return bytes;
  }

  std::vector<Step> steps_;
  size_t bytes_ = 0;
};

/// The blocks that a walk has met, each with its reach: a number that says how far the walk went below the block.
class VisitedBlocks {
 public:
  /// Each takes 64 bytes.
  static constexpr size_t blocks_max = 2'000'000;

  enum class Visit : uint8_t { first, farther, repeated };

  /// Errors: too_large.
  Result<Visit> visit(const Cid& cid, uint32_t reach);
  /// Whether visit() would yield `repeated`.
  bool covers(const Cid& cid, uint32_t reach) const;

 private:
  using Key = std::pair<uint64_t, uint64_t>;
  static Key key_of(const Cid& cid);

  std::map<Key, uint32_t> reaches_;
};

}  // namespace asterism::content
