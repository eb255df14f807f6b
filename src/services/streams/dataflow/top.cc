// Top N. A partition's stored rows and its changes are merged in order, and each row's places before and after the step
// are compared with the window of places that the operator yields.
#include <algorithm>

#include "services/streams/dataflow/keyed_changes.h"
#include "services/streams/dataflow/operators.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// The places [begin, end) in a partition; empty if end <= begin.
struct PlaceRange {
  int64_t begin = 0, end = 0;

  int64_t size() const { return std::max<int64_t>(end - begin, 0); }
  PlaceRange within(PlaceRange other) const {
    return {.begin = std::max(begin, other.begin), .end = std::min(end, other.end)};
  }
  bool operator==(const PlaceRange&) const = default;
};

PlaceRange window_of(const op::Top& top) {
  const uint64_t begin = std::min<uint64_t>(top.offset, INT64_MAX);
  const uint64_t size = std::min<uint64_t>(top.limit.value_or(INT64_MAX), INT64_MAX - begin);
  return {.begin = static_cast<int64_t>(begin), .end = static_cast<int64_t>(begin + size)};
}

class TopStep {
 public:
  TopStep(const op::Top& top, const OperatorSource& source, OperatorStep step)
      : top_(top),
        source_(source),
        step_(step),
        codec_(source.types, top.partition),
        window_(window_of(top)),
        horizon_(top.limit || top.is_numbered ? window_.end : window_.begin),
        drops_rest_(source.only_appends && top.limit) {}

  SqlStatus run() {
    // Nothing is ever yielded.
    if (window_.size() == 0) return {};
    // Everything is yielded as it comes.
    if (horizon_ == 0) {
      for (const Change& change : source_.changes) TRY_STATUS(step_.output.add(change.row, change.weight));
      return {};
    }
    TRY(const std::vector<KeyGroup> partitions, group_by_key(source_.changes, top_.partition));
    for (const KeyGroup& partition : partitions) {
      prefix_ = step_.state.prefix() + partition.key;
      sample_ = &partition.changes.front()->row;
      TRY_STATUS(drops_rest_ && window_.end == 1 ? replace_first(partition) : merge(partition));
    }
    return {};
  }

 private:
  /// A row of the partition, and its copies before and after the step.
  struct Entry {
    BytesView bytes;           // its order's keys, then the row
    const Row* row = nullptr;  // null if the step does not change its copies
    int64_t before = 0, after = 0;
    size_t order_bytes = 0;  // where the row begins in `bytes`; set only if `row` is null
  };

  static SqlResult<Entry> decode_entry(BytesView key, BytesView value) {
    ByteReader in(value);
    const int64_t copies = read_count(in);
    const uint64_t order_bytes = in.varint();
    if (in.failed() || !in.at_end() || order_bytes > key.size()) return corrupt_state();
    return Entry{.bytes = key, .before = copies, .after = copies, .order_bytes = order_bytes};
  }

  SqlStatus store(const Entry& entry, int64_t copies) {
    std::optional<Bytes> value;
    if (copies > 0) {
      ByteWriter out(value.emplace());
      out.varint(copies);
      out.varint(entry.row != nullptr ? order_keys_of(*entry.row).size() : entry.order_bytes);
    }
    return step_.state.put(Bytes(prefix_).append(entry.bytes), std::move(value));
  }

  SqlResult<int64_t> stored_copies(const Bytes& bytes) const {
    TRY(const std::optional<Bytes> value, step_.state.get(prefix_ + bytes));
    if (!value) return 0;
    TRY(const Entry entry, decode_entry(bytes, *value));
    return entry.before;
  }

  /// The partition's only entry is its first row, so a get finds it and no deleted entries pile up.
  SqlStatus replace_first(const KeyGroup& partition) {
    const Row* first = sample_;
    for (const Change* change : std::span(partition.changes).subspan(1)) {
      TRY_STATUS(charge_work(row_work));
      if (precedes(change->row, *first)) first = &change->row;
    }
    TRY(const std::optional<Bytes> stored, step_.state.get(prefix_));
    if (stored) {
      TRY(Row old, codec_.decode(*stored, *sample_, top_.partition));
      if (!precedes(*first, old)) return {};
      TRY_STATUS(yield_at(std::move(old), 0, -1));
    }
    TRY_STATUS(yield_at(*first, 0, 1));
    Bytes value;
    codec_.append(*first, value);
    return step_.state.put(prefix_, std::move(value));
  }

  bool precedes(const Row& left, const Row& right) {
    Bytes left_bytes = order_keys_of(left);
    Bytes right_bytes = order_keys_of(right);
    if (left_bytes == right_bytes) {
      codec_.append(left, left_bytes);
      codec_.append(right, right_bytes);
    }
    return left_bytes < right_bytes;
  }

  Bytes order_keys_of(const Row& row) const {
    Bytes bytes;
    for (const SortKey& key : top_.order) append_key(row[key.column], bytes, key.direction);
    return bytes;
  }

  SqlStatus merge(const KeyGroup& partition) {
    std::vector<EncodedChange> changes;
    for (const Change* change : partition.changes) {
      changes.push_back({.bytes = order_keys_of(change->row), .row = &change->row, .weight = change->weight});
      codec_.append(change->row, changes.back().bytes);
      TRY_STATUS(charge_work(row_work + changes.back().bytes.size()));
    }
    TRY_STATUS(sort_and_merge(changes));
    if (changes.empty()) return {};

    pending_ = changes;
    place_before_ = 0;
    place_after_ = 0;
    bool has_read_all = true;
    TRY_STATUS(step_.state.scan(prefix_, [&](BytesView key, BytesView value) -> SqlResult<bool> {
      TRY_STATUS(merge_stored(key, value));
      const bool is_past_horizon = std::min(place_before_, place_after_) >= horizon_;
      const bool rest_keeps_places = pending_.empty() && place_before_ == place_after_;
      has_read_all = !is_past_horizon && !rest_keeps_places;
      return has_read_all;
    }));
    while (!pending_.empty()) {
      // The remaining rows can never enter the window.
      if (drops_rest_ && place_after_ >= window_.end) break;
      int64_t before = 0;
      if (!has_read_all) {
        TRY(before, stored_copies(pending_.front().bytes));
      }
      TRY_STATUS(pass_pending(before));
    }
    return {};
  }

  /// Passes the pending changes that precede a stored row, and then that row.
  SqlStatus merge_stored(BytesView key, BytesView value) {
    TRY(const Entry stored, decode_entry(key, value));
    while (!pending_.empty() && pending_.front().bytes < key) TRY_STATUS(pass_pending(0));
    if (!pending_.empty() && pending_.front().bytes == key) return pass_pending(stored.before);
    return pass(stored);
  }

  SqlStatus pass_pending(int64_t before) {
    const EncodedChange& change = pending_.front();
    pending_ = pending_.subspan(1);
    TRY(const int64_t after, change_count(before, change.weight));
    return pass({.bytes = change.bytes, .row = change.row, .before = before, .after = after});
  }

  /// Gives the next row its places, stores its copies, and yields what has changed for it.
  SqlStatus pass(const Entry& entry) {
    PlaceRange before{.begin = place_before_};
    PlaceRange after{.begin = place_after_};
    TRY(before.end, add_weights(before.begin, entry.before));
    TRY(after.end, add_weights(after.begin, entry.after));
    place_before_ = before.end;
    place_after_ = after.end;

    const int64_t kept = drops_rest_ ? after.within({.end = window_.end}).size() : entry.after;
    if (kept != entry.before) TRY_STATUS(store(entry, kept));

    before = before.within(window_);
    after = after.within(window_);
    const bool keeps_numbers = before == after || before.size() == 0;
    // The output is the same, so the row need not be decoded.
    if (before.size() == after.size() && (!top_.is_numbered || keeps_numbers)) return {};
    TRY(Row row, row_of(entry));
    if (!top_.is_numbered) return step_.output.add(std::move(row), after.size() - before.size());
    TRY_STATUS(yield_difference(row, before, after, -1));
    return yield_difference(row, after, before, 1);
  }

  SqlResult<Row> row_of(const Entry& entry) const {
    if (entry.row != nullptr) return *entry.row;
    return codec_.decode(entry.bytes.substr(entry.order_bytes), *sample_, top_.partition);
  }

  /// Yields the row at each place of `range` that is not in `except`.
  SqlStatus yield_difference(const Row& row, PlaceRange range, PlaceRange except, int64_t weight) {
    for (int64_t place = range.begin; place < range.end;) {
      if (place >= except.begin && place < except.end) {
        place = except.end;
        continue;
      }
      TRY_STATUS(yield_at(row, place, weight));
      ++place;
    }
    return {};
  }

  SqlStatus yield_at(Row row, int64_t place, int64_t weight) {
    if (top_.is_numbered) row.emplace_back(place + 1);
    return step_.output.add(std::move(row), weight);
  }

  const op::Top& top_;
  const OperatorSource& source_;
  OperatorStep step_;
  KeyedRowCodec codec_;
  PlaceRange window_;
  int64_t horizon_;  // from this place on, what is yielded for a row does not depend on its exact place
  bool drops_rest_;  // rows after the window are not stored

  // Of the partition that is being changed.
  Bytes prefix_;
  const Row* sample_ = nullptr;
  std::span<const EncodedChange> pending_;
  int64_t place_before_ = 0, place_after_ = 0;  // of the next row
};

}  // namespace

SqlStatus step_top(const op::Top& top, const OperatorSource& source, OperatorStep step) {
  return TopStep(top, source, step).run();
}

}  // namespace asterism::streams
