#include "services/jobs/records/reducer.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <ranges>
#include <set>

#include "engine/base/parse_as.h"
#include "services/jobs/records/fields.h"
#include "services/jobs/records/lines.h"
#include "services/jobs/records/totals.h"

namespace asterism::jobs {
namespace {

class PassingReducer final : public Reducer {
 public:
  explicit PassingReducer(std::string separator) : separator_(std::move(separator)) {}
  Status add(const Record& record, Bytes& lines) override {
    lines += record.key;
    if (!separator_.empty()) lines += separator_;
    if (!record.value.empty()) lines += record.value;
    lines += '\n';
    return {};
  }

 private:
  std::string separator_;
};

/// Writes one line for each key.
class GroupingReducer : public Reducer {
 public:
  Status add(const Record& record, Bytes& lines) final {
    const bool first = !open_ || record.key != key_;
    if (first) {
      finish(lines);
      key_ = record.key;
      open_ = true;
    }
    return add_value(record.value, first);
  }
  void finish(Bytes& lines) final {
    if (std::exchange(open_, false)) write(lines);
  }

 protected:
  virtual Status add_value(BytesView value, bool first) = 0;
  virtual void write(Bytes& lines) = 0;
  Bytes key_;

 private:
  bool open_ = false;
};

class TotalReducer final : public GroupingReducer {
 public:
  TotalReducer(const Spec& spec, const ReducerOptions& options)
      : totals_(options.totals),
        changes_only_(options.changes_only),
        job_(spec.builtin),
        separator_(spec.output_separator),
        has_values_(spec.has_values()),
        has_columns_(!spec.keys.empty()),
        unescapes_((spec.is_csv() || spec.json) && spec.output.kind != Place::Kind::table) {}

 private:
  Status add_value(BytesView value, bool first) override {
    if (first) total_ = {.earlier = true};
    total_.add(Total::decode(value), job_);
    return {};
  }
  void write(Bytes& lines) override {
    const bool is_unchanged = std::exchange(total_.earlier, true);
    if (totals_ != nullptr) {
      encoded_.clear();
      total_.encode(encoded_);
      totals_->add({.key = key_, .value = encoded_});
    }
    if (is_unchanged && changes_only_) return;
    write_key(lines);
    if (job_ != Builtin::distinct) write_number(lines);
    lines += '\n';
  }

  void write_number(Bytes& line) const {
    line += separator_;
    if (!has_values_)
      line += fmt::format_int(static_cast<uint64_t>(total_.number.nanos)).c_str();
    else if (job_ == Builtin::sum || total_.values > 0)
      line += job_ == Builtin::mean ? total_.number.mean_text(total_.values) : total_.number.text();
  }

  /// A field keeps its escapes only if it has a tab or line break, or a table takes it.
  void write_key(Bytes& line) const {
    if (!has_columns_) {
      line += key_;
      return;
    }
    for (bool first = true; const auto range : std::views::split(key_, '\t')) {
      if (!std::exchange(first, false)) line += separator_;
      const BytesView field(range.begin(), range.end());
      const Bytes plain = unescapes_ ? unescape_field(field) : Bytes(field);
      line += plain.find_first_of("\t\n\r") == Bytes::npos ? BytesView(plain) : field;
    }
  }

  FrameWriter* totals_;
  bool changes_only_;
  Builtin job_;
  std::string separator_;
  bool has_values_, has_columns_, unescapes_;
  Total total_;
  Bytes encoded_;
};

/// As Java's Double.toString.
std::string java_double(double number) {
  if (!std::isfinite(number)) return std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity";
  const bool plain = number == 0 || (std::abs(number) >= 1e-3 && std::abs(number) < 1e7);
  char buffer[40];
  const auto format = plain ? std::chars_format::fixed : std::chars_format::scientific;
  const BytesView text(buffer, std::to_chars(buffer, std::end(buffer), number, format).ptr);
  std::string digits(text.substr(0, text.find('e')));
  int exponent = 0;
  if (!plain) std::from_chars(&text[digits.size() + (text[digits.size() + 1] == '+' ? 2 : 1)], text.end(), exponent);
  if (!digits.contains('.')) digits += ".0";
  return plain ? digits : fmt::format("{}E{}", digits, exponent);
}

/// Hadoop's package aggregate: the key "LongValueSum:word" sums the values of "word".
class AggregateReducer final : public GroupingReducer {
 public:
  explicit AggregateReducer(std::string separator) : separator_(std::move(separator)) {}

 private:
  enum Function : uint8_t { long_sum, long_max, long_min, double_sum, string_max, string_min, unique_count };
  static constexpr BytesView names[] = {"LongValueSum:",   "LongValueMax:",   "LongValueMin:",  "DoubleValueSum:",
                                        "StringValueMax:", "StringValueMin:", "UniqValueCount:"};

  template <class Number>
  Result<Number> parse(BytesView value) const {
    if (const auto number = parse_as<Number>(value)) return *number;
    return fail(ErrorCode::invalid_argument, "the value {} of the key {} is no number", excerpt(value), excerpt(key_));
  }

  Status add_value(BytesView value, bool first) override {
    if (first) {
      const auto* name = std::ranges::find_if(names, [&](BytesView each) { return key_.starts_with(each); });
      if (name == std::end(names))
        return fail(ErrorCode::invalid_argument,
                    "-reducer aggregate needs keys such as LongValueSum:word, and does not know {}", excerpt(key_));
      function_ = static_cast<Function>(name - names);
      values_.clear();
      values_bytes_ = 0;
    }
    if (function_ <= long_min) {
      TRY(const int64_t number, parse<int64_t>(value));
      if (first || (function_ == long_max && number > long_) || (function_ == long_min && number < long_))
        long_ = number;
      else if (function_ == long_sum)
        long_ = static_cast<int64_t>(static_cast<uint64_t>(long_) + static_cast<uint64_t>(number));
    } else if (function_ == double_sum) {
      TRY(const double number, parse<double>(value));
      double_ = (first ? 0 : double_) + number;
    } else if (function_ == unique_count) {
      constexpr size_t node_bytes = 64;
      if (values_.emplace(value).second) values_bytes_ += value.size() + node_bytes;
      if (values_bytes_ > group_bytes_max)
        return fail(ErrorCode::too_large, "the values of {} take more than {} bytes", excerpt(key_), group_bytes_max);
    } else if (first || (function_ == string_max ? value > text_ : value < text_)) {
      text_ = value;
    }
    return {};
  }

  void write(Bytes& line) override {
    line.append(key_, names[function_].size()).append(separator_);
    if (function_ == unique_count) long_ = static_cast<int64_t>(values_.size());
    if (function_ == double_sum) text_ = java_double(double_);
    line += function_ <= long_min || function_ == unique_count ? std::to_string(long_) : text_;
    line += '\n';
  }

  std::string separator_;
  Function function_ = long_sum;
  int64_t long_ = 0;
  double double_ = 0;
  Bytes text_;
  std::set<Bytes> values_;
  size_t values_bytes_ = 0;
};

/// The order of a record is its key and then its input, so the lines of the first input come first.
class JoinReducer final : public Reducer {
 public:
  JoinReducer(const Spec& spec, size_t right_fields)
      : separator_(spec.dialect.delimiter),
        padding_(spec.left_join ? std::max<size_t>(right_fields, 1) : 0, separator_) {}

  void finish(Bytes& lines) override {
    for (ByteReader left(left_); !padding_.empty() && !paired_ && !left.at_end();)
      lines.append(left.sized()).append(padding_).push_back('\n');
    left_.clear();
    padded_bytes_ = 0;
    paired_ = false;
  }

  Status add(const Record& record, Bytes& lines) override {
    if (const BytesView key = record.order.substr(0, record.order.size() - 1); key != key_) {
      finish(lines);
      key_ = key;
    }
    const size_t before = lines.size();
    paired_ = !record.order.ends_with('\0');
    if (!paired_) {
      ByteWriter(left_).sized(record.value);
      padded_bytes_ += padding_.size();
    }
    for (ByteReader left(left_); paired_ && !left.at_end() && lines.size() - before <= 2 * group_bytes_max;)
      lines.append(left.sized()).append(1, separator_).append(record.value).push_back('\n');
    if (left_.size() + padded_bytes_ <= group_bytes_max && lines.size() - before <= 2 * group_bytes_max) return {};
    return fail(ErrorCode::too_large, "the first input has too many lines with the key of {}: name the smaller first",
                excerpt(record.value));
  }

 private:
  char separator_;
  Bytes padding_;  // empty unless it is a left join
  Bytes key_, left_;
  size_t padded_bytes_ = 0;  // that finish() may add to left_
  bool paired_ = false;
};

}  // namespace

std::unique_ptr<Reducer> make_reducer(const Spec& spec, const ReducerOptions& options) {
  if (spec.aggregate) return std::make_unique<AggregateReducer>(spec.output_separator);
  if (spec.builtin == Builtin::none)
    return std::make_unique<PassingReducer>(spec.reducer.empty() ? spec.output_separator : spec.reduce_input_separator);
  if (spec.builtin == Builtin::sort) return std::make_unique<PassingReducer>("");
  if (spec.builtin == Builtin::join) return std::make_unique<JoinReducer>(spec, options.right_fields);
  return std::make_unique<TotalReducer>(spec, options);
}

}  // namespace asterism::jobs
