// Reads several runs as one.
#pragma once

#include "services/streams/spill/run.h"

namespace asterism::streams {

/// What the values of one key in several runs mean together. The empty value means that the key is absent.
enum class Fold : uint8_t {
  newest,  // the newest value replaces the others
  sum,     // each is a weight, and they add up
};

/// A value of Fold::sum; 0 is the empty one.
Bytes value_of_weight(int64_t weight);
int64_t weight_of_value(BytesView value);
/// Turns the newer value into the one for both. Errors: too_large, if a sum overflows.
Status fold_into(Bytes& newer, BytesView older, Fold fold);

/// It yields each key once, also an absent one. The runs must outlive it, and nothing else may move them meanwhile.
/// Errors: those of Run and fold_into(); closed, if the thread's WorkMeter has stopped.
class MergedRuns {
 public:
  explicit MergedRuns(Fold fold) : fold_(fold) {}

  /// Older runs come first. It is read from where it stands.
  void add(Run& run);
  /// Moves to the first key, or the next one.
  Status next();
  bool is_valid() const { return is_valid_; }
  const Bytes& key() const { return key_; }
  const Bytes& value() const { return value_; }

 private:
  struct Source {
    Run* run = nullptr;
    size_t number = 0;
  };
  static bool comes_later(const Source& left, const Source& right);
  Status advance_first();

  const Fold fold_;
  std::vector<Source> heap_;  // of the runs that have pairs left
  Bytes key_, value_;
  bool is_valid_ = false;
};

}  // namespace asterism::streams
