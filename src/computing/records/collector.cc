#include "computing/records/collector.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>

#include "computing/records/lines.h"

namespace asterism::computing {

static constexpr size_t boundary_bytes_max = 64;

Collector::Collector(std::shared_ptr<const Spec> spec, Options options)
    : spec_(std::move(spec)), options_(std::move(options)), split_(spec_->map_output), buffer_(options_.buffer_bytes) {
  if (options_.from_combiner && split_.separator != spec_->reduce_input_separator)
    split_ = {spec_->reduce_input_separator, 1};
}

// The totals are copied into the buffer, so each may have half of the memory.
bool Collector::full() const { return buffer_.full() || totals_.bytes() * 2 >= options_.buffer_bytes; }

Status Collector::take(BytesView& lines, uint32_t input) {
  do {
    if (lines.empty()) break;
    TRY_STATUS(take_one(take_line(lines), input));
  } while (!full());
  return {};
}

Status Collector::take_one(BytesView line, uint32_t input) {
  switch (spec_->builtin) {
    case Builtin::wordcount:
      take_words(line);
      return {};
    case Builtin::distinct:
      ++records_;
      totals_.add(line, 1);
      return {};
    case Builtin::count:
    case Builtin::sum:
    case Builtin::join:
      return line.empty() ? Status() : take_keyed(line, input);
    case Builtin::sort:
      return add(line, {});
    default:
      const auto [key, value] = split_(line);
      return add(key, value);
  }
}

void Collector::take_words(BytesView line) {
  const auto is_space = [](char c) { return static_cast<uint8_t>(c) <= ' ' && (c == ' ' || c == '\t' || c == '\f'); };
  const char* const end = line.data() + line.size();
  std::array<BytesView, TotalsByKey::batch_keys> words;
  size_t found = 0;
  for (const char* at = line.data(); at < end; ++at) {
    const char* const word = at;
    while (at < end && !is_space(*at)) ++at;
    if (at == word) continue;
    ++records_;
    words[found++] = {word, at};
    if (found == words.size()) totals_.count_each(std::span(words).first(std::exchange(found, 0)));
  }
  totals_.count_each(std::span(words).first(found));
}

Status Collector::take_keyed(BytesView line, uint32_t input) {
  const Spec& spec = *spec_;
  const auto lacks = [&](uint32_t field) {
    return fail(ErrorCode::invalid_argument, "the line {} has no field {}: is -separator right?", excerpt(line), field);
  };
  const auto key = nth_field(line, spec.key_field, spec.separator, key_scratch_);
  if (!key) return lacks(spec.key_field);
  ++records_;
  if (spec.builtin == Builtin::join) {
    order_.clear();
    append_text_order(order_, *key);
    order_ += static_cast<char>(input);
    buffer_.add(hash_partition(*key, options_.partitions), {order_, {}, line});
    return {};
  }
  std::optional<Total> amount = 1;
  if (spec.builtin == Builtin::sum) {
    const auto value = nth_field(line, spec.value_field, spec.separator, value_scratch_);
    if (!value) return lacks(spec.value_field);
    amount = value->empty() ? 0 : parse_decimal(*value);
    if (!amount)
      return fail(ErrorCode::invalid_argument,
                  "field {} of the line {} is no number such as -12.5 (-header leaves out a first line of names)",
                  spec.value_field, excerpt(line));
  }
  totals_.add(*key, *amount);
  return {};
}

Status Collector::add(BytesView key, BytesView value) {
  order_.clear();
  if (!spec_->order_fields.empty()) {
    append_order(order_, key, spec_->order_fields, spec_->key_separator);
    if (order_.size() > 2 * line_bytes_max)
      return fail(ErrorCode::too_large, "the fields to compare of {} are too long", excerpt(key));
  }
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
  totals_.drain([this](BytesView key, Total total) {
    value_scratch_.clear();
    append_total(value_scratch_, total);
    buffer_.add(partition_of(key), {{}, key, value_scratch_});
  });
  return buffer_;
}

std::vector<Bytes> choose_boundaries(const Spec& spec, BytesView lines, uint32_t partitions) {
  std::vector<Bytes> keys, boundaries;
  while (!lines.empty()) {
    const BytesView line = take_line(lines);
    Bytes order;
    append_order(order, line, spec.order_fields, spec.key_separator);
    keys.emplace_back((order.empty() ? line : BytesView(order)).substr(0, boundary_bytes_max));
  }
  std::ranges::sort(keys);
  for (size_t i = 1; i < partitions && !keys.empty(); ++i) boundaries.push_back(keys[i * keys.size() / partitions]);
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

}  // namespace asterism::computing
