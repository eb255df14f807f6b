#include "services/jobs/records/collector.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>

#include "services/jobs/records/fields.h"
#include "services/jobs/records/lines.h"

namespace asterism::jobs {

static constexpr size_t boundary_bytes_max = 64;

static void append_sort_order(Bytes& out, const Spec& spec, const InputRecord& record) {
  for (const KeyField& field : spec.order_fields)
    append_record_order(out, record.fields, field, spec.dialect.delimiter);
  for (uint32_t number = 1; const Column& key : spec.keys) {
    const KeyField field{.first_field = number, .last_field = number, .numeric = key.numeric, .reverse = key.reverse};
    append_record_order(out, record.keys, field, spec.dialect.delimiter);
    ++number;
  }
}

Collector::Collector(std::shared_ptr<const Spec> spec, Options options)
    : spec_(std::move(spec)), options_(std::move(options)), split_(spec_->map_output), buffer_(options_.buffer_bytes) {
  if (options_.from_combiner && split_.separator != spec_->reduce_input_separator)
    split_ = {spec_->reduce_input_separator, 1};
}

// The totals are copied into the buffer, so each may have half of the memory.
bool Collector::full() const {
  return buffer_.full() || (counts_.bytes() + totals_.bytes()) * 2 >= options_.buffer_bytes;
}

Status Collector::take(BytesView& lines) {
  do {
    if (lines.empty()) break;
    TRY_STATUS(take_one(take_line(lines)));
  } while (!full());
  return {};
}

Result<bool> Collector::take(RecordReader& reader) {
  do {
    TRY(const InputRecord* record, reader.next());
    if (record == nullptr) return false;
    TRY_STATUS(take_record(*record, reader.input()));
  } while (!full());
  return true;
}

Status Collector::take_one(BytesView line) {
  if (spec_->builtin == Builtin::wordcount) {
    take_words(line);
    return {};
  }
  if (spec_->builtin == Builtin::distinct) {
    ++records_;
    ++counts_[line];
    return {};
  }
  const auto [key, value] = spec_->builtin == Builtin::sort ? std::pair(line, BytesView()) : split_(line);
  order_.clear();
  if (!spec_->order_fields.empty()) append_order(order_, key, spec_->order_fields, spec_->key_separator);
  return add(key, value);
}

void Collector::take_words(BytesView line) {
  const auto is_space = [](char c) { return static_cast<uint8_t>(c) <= ' ' && (c == ' ' || c == '\t' || c == '\f'); };
  const char* const end = line.data() + line.size();
  std::array<BytesView, TotalsByKey<uint64_t>::batch_keys> words;
  size_t found = 0;
  for (const char* at = line.data(); at < end; ++at) {
    const char* const word = at;
    while (at < end && !is_space(*at)) ++at;
    if (at == word) continue;
    ++records_;
    words[found++] = {word, at};
    if (found == words.size()) counts_.count_each(std::span(words).first(std::exchange(found, 0)));
  }
  counts_.count_each(std::span(words).first(found));
}

Status Collector::take_record(const InputRecord& record, uint32_t input) {
  order_.clear();
  if (spec_->builtin == Builtin::sort) {
    append_sort_order(order_, *spec_, record);
    return add(record.text, {});
  }
  const BytesView key = joined_keys(record);
  if (key.size() > 2 * line_bytes_max) return fail(ErrorCode::too_large, "the key {} is too long", excerpt(key));
  ++records_;
  if (spec_->builtin == Builtin::join) {
    append_text_order(order_, key);
    order_ += static_cast<char>(input);
    buffer_.add(hash_partition(key, options_.partitions), {order_, {}, record.text});
  } else if (spec_->has_values()) {
    totals_[key].add({.number = record.value.value_or(Decimal()), .values = record.value ? 1U : 0U}, spec_->builtin);
  } else {
    ++counts_[key];
  }
  return {};
}

/// With tabs between them. Those of CSV and JSON are escaped, since they may hold tabs and line breaks.
BytesView Collector::joined_keys(const InputRecord& record) {
  const bool escapes = spec_->is_csv() || spec_->json;
  if (!escapes && record.keys.size() == 1) return record.keys[0];
  key_scratch_.clear();
  for (const BytesView key : record.keys) {
    if (escapes)
      append_escaped_field(key, key_scratch_);
    else
      key_scratch_ += key;
    key_scratch_ += '\t';
  }
  key_scratch_.pop_back();
  return key_scratch_;
}

Status Collector::add(BytesView key, BytesView value) {
  if (order_.size() > 2 * line_bytes_max)
    return fail(ErrorCode::too_large, "the fields to compare of {} are too long", excerpt(key));
  ++records_;
  buffer_.add(partition_of(key), {order_, key, value});
  return {};
}

uint32_t Collector::partition_of(BytesView key) {
  if (options_.partitions == 1) return 0;
  if (spec_->partition_by_fields)
    return field_partition(key, spec_->partition_fields, spec_->key_separator, options_.partitions);
  if (spec_->builtin != Builtin::sort) return hash_partition(key, options_.partitions);
  const BytesView ordered = order_.empty() ? key : BytesView(order_);
  const auto& boundaries = options_.boundaries;
  return static_cast<uint32_t>(std::upper_bound(boundaries.begin(), boundaries.end(), ordered) - boundaries.begin());
}

SortBuffer& Collector::sorted() {
  order_.clear();
  const auto add_total = [this](BytesView key, const Total& total) {
    value_scratch_.clear();
    total.encode(value_scratch_);
    buffer_.add(partition_of(key), {{}, key, value_scratch_});
  };
  totals_.drain(add_total);
  counts_.drain([&](BytesView key, uint64_t count) { add_total(key, {.number = {.nanos = count}}); });
  return buffer_;
}

void sample_orders(const std::shared_ptr<const Spec>& spec, RecordReader::Origin origin, Bytes lines,
                   std::vector<Bytes>& orders) {
  Bytes order;
  const auto keep = [&](BytesView text) {
    orders.emplace_back((order.empty() ? text : BytesView(order)).substr(0, boundary_bytes_max));
    order.clear();
  };
  if (!spec->reads_records()) {
    for (BytesView rest = lines; !rest.empty();) {
      const BytesView line = take_line(rest);
      append_order(order, line, spec->order_fields, spec->key_separator);
      keep(line);
    }
    return;
  }
  RecordReader reader(spec, std::move(origin));
  reader.feed(std::move(lines), false);
  while (const InputRecord* record = reader.next().value_or(nullptr)) {
    append_sort_order(order, *spec, *record);
    keep(record->text);
  }
}

std::vector<Bytes> choose_boundaries(std::vector<Bytes> orders, uint32_t partitions) {
  std::vector<Bytes> boundaries;
  std::ranges::sort(orders);
  for (size_t i = 1; i < partitions && !orders.empty(); ++i)
    boundaries.push_back(orders[i * orders.size() / partitions]);
  return boundaries;
}

Result<LineFilter> LineFilter::make(const std::string& pattern) {
  LineFilter made;
  made.expression_ = std::make_shared<re2::RE2>(pattern, re2::RE2::Quiet);
  if (!made.expression_->ok())
    return fail(ErrorCode::invalid_argument, "the pattern is no regular expression: {}", made.expression_->error());
  return made;
}

Bytes LineFilter::filter(BytesView lines) const {
  Bytes kept;
  while (!lines.empty()) {
    const BytesView line = take_line(lines);
    if (re2::RE2::PartialMatch({line.data(), line.size()}, *expression_)) kept.append(line).push_back('\n');
  }
  return kept;
}

Bytes rejoin_lines(BytesView lines, const KeySplit& split, BytesView separator) {
  Bytes joined;
  joined.reserve(lines.size());
  while (!lines.empty()) {
    const auto [key, value] = split(take_line(lines));
    joined.append(key).append(separator).append(value).push_back('\n');
  }
  return joined;
}

}  // namespace asterism::jobs
