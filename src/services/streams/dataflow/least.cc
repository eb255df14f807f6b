#include "services/streams/dataflow/least.h"

#include <algorithm>

#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

struct StringCopies {
  int64_t stored = 0;  // in the string's own entry, before the step
  int64_t now = 0;
};
using TouchedStrings = std::map<Bytes, StringCopies, std::less<>>;

TouchedStrings::iterator first_present(TouchedStrings& touched) {
  return std::ranges::find_if(touched, [](const auto& one) { return one.second.now > 0; });
}

/// Adds the least stored string that is not among them yet. The scan starts at the former least string, and so after
/// the deleted entries of its predecessors.
SqlStatus touch_successor(TouchedStrings& touched, BytesView former_least, const Least::Place& place) {
  const auto touch = [&](BytesView bytes, BytesView value) -> SqlResult<bool> {
    if (touched.contains(bytes)) return true;
    TRY(const int64_t copies, decode_count(value));
    touched.emplace(bytes, StringCopies{.stored = copies, .now = copies});
    return false;
  };
  return place.state.scan(place.prefix, touch, former_least);
}

}  // namespace

SqlStatus Least::apply(std::vector<EncodedChange> changes, const Place& place) {
  if (!place.only_appends) return apply_retractable(std::move(changes), place);
  for (EncodedChange& change : changes) {
    if (is_empty() || change.bytes < bytes_) bytes_ = std::move(change.bytes);
    total_ = 1;
    copies_ = 1;
  }
  return {};
}

SqlStatus Least::apply_retractable(std::vector<EncodedChange> changes, const Place& place) {
  TRY_STATUS(sort_and_merge(changes));
  TouchedStrings touched;
  if (!is_empty()) touched[bytes_].now = copies_;
  const bool has_others = total_ > copies_;
  int64_t added = 0;
  for (const EncodedChange& change : changes) {
    TRY_STATUS(charge_work(row_work));
    StringCopies& copies = touched[change.bytes];
    if (has_others && change.bytes > bytes_) {
      TRY(copies.stored, place.state.get_count(Bytes(place.prefix).append(change.bytes)));
      copies.now = copies.stored;
    }
    TRY(copies.now, change_count(copies.now, change.weight));
    TRY(added, add_weights(added, change.weight));
  }
  TRY(total_, change_count(total_, added));

  auto least = first_present(touched);
  if (has_others && total_ > 0 && (least == touched.end() || least->first > bytes_)) {
    TRY_STATUS(touch_successor(touched, bytes_, place));
    least = first_present(touched);
  }
  if (is_empty() != (least == touched.end())) return corrupt_state();
  copies_ = 0;
  if (!is_empty()) {
    bytes_ = least->first;
    copies_ = std::exchange(least->second.now, 0);
  }
  if (copies_ > total_) return corrupt_state();
  for (const auto& [bytes, copies] : touched)
    if (copies.now != copies.stored) TRY_STATUS(place.state.put_count(Bytes(place.prefix).append(bytes), copies.now));
  return {};
}

void Least::write(ByteWriter& out) const {
  out.varint(total_);
  if (is_empty()) return;
  if (total_ > 1) out.varint(copies_);
  out.sized(bytes_);
}

void Least::read(ByteReader& in) {
  total_ = read_count(in);
  copies_ = total_ > 1 ? read_count(in) : total_;
  if (is_empty()) return;
  bytes_ = in.sized();
  if (copies_ == 0 || copies_ > total_) in.fail();
}

}  // namespace asterism::streams
