// to_char of numbers, as in the locale C.
#include <cmath>

#include "services/streams/functions/registry.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

struct NumberFormat {
  enum class Sign : uint8_t { plain, before, after, brackets, placed };
  struct Item {
    /// '9' (a digit), '.', ',', 'M' (MI), '+' (SG), or 0 for the text.
    char kind = 0;
    std::string_view text{};
  };

  std::vector<Item> items;
  int whole_digits = 0, fraction_digits = 0;
  bool has_point = false, is_filled = true;
  std::optional<int> first_zero;  // among all digits
  int last_zero = -1;             // among those of the fraction
  Sign sign = Sign::plain;
};

SqlStatus take_number_item(Scanner& in, NumberFormat& format) {
  const auto takes = [&](std::string_view name) {
    return equals_folded(in.rest().substr(0, name.size()), name) && !in.take_bytes(name.size()).empty();
  };
  const auto set_sign = [&](NumberFormat::Sign sign) -> SqlStatus {
    if (std::exchange(format.sign, sign) == NumberFormat::Sign::plain) return {};
    return sql_error(sqlstate::feature_not_supported, "to_char takes one pattern for the sign");
  };
  if (const char digit = in.peek(); takes("9") || takes("0")) {
    if (digit == '0' && !format.first_zero) format.first_zero = format.whole_digits + format.fraction_digits;
    if (digit == '0' && format.has_point) format.last_zero = format.fraction_digits;
    ++(format.has_point ? format.fraction_digits : format.whole_digits);
    format.items.push_back({.kind = '9'});
  } else if (takes(".") || takes("D")) {
    if (std::exchange(format.has_point, true)) return sql_error(sqlstate::syntax_error, "multiple decimal points");
    format.items.push_back({.kind = '.'});
  } else if (takes(",") || takes("G")) {
    format.items.push_back({.kind = ','});
  } else if (takes("FM")) {
    format.is_filled = false;
  } else if (const bool is_minus = takes("MI"); is_minus || takes("SG")) {
    format.items.push_back({.kind = is_minus ? 'M' : '+'});
    return set_sign(NumberFormat::Sign::placed);
  } else if (takes("PR")) {
    return set_sign(NumberFormat::Sign::brackets);
  } else if (takes("S")) {
    return set_sign(format.whole_digits == 0 && !format.has_point ? NumberFormat::Sign::before
                                                                  : NumberFormat::Sign::after);
  } else if (in.take('"')) {
    format.items.push_back({.text = in.take_bytes(in.rest().find('"'))});
    in.take('"');
  } else if (is_ascii_letter(in.peek()) || in.peek() == '\\') {
    return sql_error(sqlstate::feature_not_supported, "to_char does not support the pattern at \"{}\"",
                     excerpt_of(in.rest()));
  } else {
    format.items.push_back({.text = in.take_bytes(1)});
  }
  return {};
}

class NumberPrinter {
 public:
  /// The number is rounded to the format's fraction, or has fewer digits if it is a float.
  NumberPrinter(const NumberFormat& format, std::string_view number)
      : format_(format), is_negative_(number.starts_with('-')) {
    number.remove_prefix(is_negative_ ? 1 : 0);
    whole_ = number.substr(0, number.find('.'));
    fraction_ = number.substr(std::min(whole_.size() + 1, number.size()));
    if (std::ssize(whole_) > format.whole_digits) {
      whole_.assign(format.whole_digits, '#');
      fraction_.assign(format.fraction_digits, '#');
    }
    if (!format.is_filled)
      fraction_.resize(
          std::min(fraction_.size(), std::max<size_t>(fraction_.find_last_not_of('0') + 1, format.last_zero + 1)));
    if (format.first_zero && *format.first_zero < format.whole_digits - std::ssize(whole_))
      whole_.insert(0, format.whole_digits - *format.first_zero - whole_.size(), '0');
    const bool shows_zero =
        format.first_zero.value_or(INT_MAX) < format.whole_digits || format.fraction_digits == 0 || fraction_.empty();
    if (whole_ == "0" && !shows_zero) whole_.clear();
  }

  std::string print() {
    const int last_place = format_.whole_digits + format_.fraction_digits - (format_.has_point ? 0 : 1);
    int place = 0;  // among the digits and the point
    for (const NumberFormat::Item& item : format_.items) {
      if (item.kind == '9' || item.kind == '.') {
        print_place(place);
        if (place++ == last_place) print_closing_sign();
      } else if (item.kind == ',') {
        follows_digit_ ? out_.push_back(',') : pad();
      } else if (item.kind == 'M' || item.kind == '+') {
        is_negative_ || item.kind == '+' ? out_.push_back(is_negative_ ? '-' : '+') : pad();
      } else {
        out_ += item.text;
      }
    }
    return std::move(out_);
  }

 private:
  void pad() {
    if (format_.is_filled) out_ += ' ';
  }

  void print_place(int place) {
    const int first_place = format_.whole_digits - static_cast<int>(whole_.size());
    const int in_fraction = place - format_.whole_digits - 1;
    if (place == first_place) print_opening_sign();
    follows_digit_ = place >= first_place && in_fraction != -1 && in_fraction < std::ssize(fraction_);
    if (place < first_place) pad();
    if (in_fraction == -1) out_ += '.';
    if (follows_digit_) out_ += in_fraction < 0 ? whole_[place - first_place] : fraction_[in_fraction];
  }

  void print_opening_sign() {
    using enum NumberFormat::Sign;
    if (format_.sign == before) out_ += is_negative_ ? '-' : '+';
    if (format_.sign != plain && format_.sign != brackets) return;
    is_negative_ ? out_.push_back(format_.sign == plain ? '-' : '<') : pad();
  }

  void print_closing_sign() {
    if (format_.sign == NumberFormat::Sign::after) out_ += is_negative_ ? '-' : '+';
    if (format_.sign == NumberFormat::Sign::brackets) is_negative_ ? out_.push_back('>') : pad();
  }

  const NumberFormat& format_;
  const bool is_negative_;
  std::string whole_, fraction_;  // the digits that are shown
  bool follows_digit_ = false;
  std::string out_;
};

/// A float has 15 digits at most, unless they are before its point.
std::string rounded_text(const Value& value, int fraction_digits) {
  const auto* real = std::get_if<double>(&value);
  if (real == nullptr) {
    const auto* integer = std::get_if<int64_t>(&value);
    return (integer != nullptr ? Numeric(*integer) : std::get<Numeric>(value)).rounded(fraction_digits).to_string();
  }
  const auto whole_digits = static_cast<int>(fmt::formatted_size("{:.0f}", std::abs(*real)));
  return fmt::format("{:.{}f}", *real, std::clamp(15 - whole_digits, 0, fraction_digits));
}

SqlResult<Value> format_number(const Function&, Arguments in) {
  constexpr size_t format_bytes_max = 1000;
  if (in.text(1).size() > format_bytes_max)
    return sql_error(sqlstate::program_limit_exceeded, "the format of a number has at most {} bytes", format_bytes_max);
  NumberFormat format;
  for (Scanner text(in.text(1)); !text.at_end();) TRY_STATUS(take_number_item(text, format));
  const std::string number = rounded_text(in[0], format.fraction_digits);
  if (!is_digit(number.back()))
    return sql_error(sqlstate::feature_not_supported, "to_char does not support {}", number);
  return checked_text(NumberPrinter(format, number).print());
}

}  // namespace

void add_number_to_char(Registry& registry) {
  for (const Type type : {Type::int4, Type::int8, Type::float8, Type::numeric})
    registry.add("to_char", {type, Type::text}, Type::text, format_number);
}

}  // namespace asterism::streams
