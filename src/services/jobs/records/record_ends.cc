#include "services/jobs/records/record_ends.h"

namespace asterism::jobs {

void RecordEnds::feed(BytesView bytes) {
  constexpr BytesView byte_order_mark = "\xef\xbb\xbf";
  rest_ += bytes;
  size_t at = rest_offset_ == 0 && rest_.starts_with(byte_order_mark) ? byte_order_mark.size() : 0;
  for (bool found = true; found;) {
    found = csv_.take(rest_.data() + at, rest_.size() - at, false) != CsvReader::Found::nothing;
    at += csv_.consumed();
    if (found) last_start_ = last_;
    if (csv_.consumed() > 0) last_ = rest_offset_ + at;
    has_record_ |= found;
  }
  rest_.erase(0, at);
  rest_offset_ += at;
}

bool RecordEnds::is_within_field() const {
  RecordEnds ended = *this;
  ended.feed("\n");
  return ended.open_bytes() > 0;
}

}  // namespace asterism::jobs
