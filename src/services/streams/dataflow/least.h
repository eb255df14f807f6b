// The least of a multiset of byte strings, under additions and retractions.
#pragma once

#include "services/streams/dataflow/keyed_changes.h"

namespace asterism::streams {

/// The least string and its copies are part of the owner's entry. Each other string has an entry of its own, so a
/// multiset of equal strings has none.
class Least {
 public:
  /// Where the other strings are.
  struct Place {
    OperatorState& state;
    BytesView prefix;
    bool only_appends = false;  // they are not kept, and no copies are counted
  };

  bool is_empty() const { return total_ == 0; }
  /// The multiset is not empty.
  const Bytes& bytes() const { return bytes_; }

  /// At most once in a step, since the state's reads do not see its writes. The rows of the changes are not used.
  SqlStatus apply(std::vector<EncodedChange> changes, const Place& place);

  void write(ByteWriter& out) const;
  /// Fails the reader for bytes that write() cannot have written.
  void read(ByteReader& in);

 private:
  SqlStatus apply_retractable(std::vector<EncodedChange> changes, const Place& place);

  int64_t total_ = 0;   // the copies of all strings
  int64_t copies_ = 0;  // of the least
  Bytes bytes_;
};

}  // namespace asterism::streams
