#include "services/keys/rdb/rdb_cbor.h"

#include <bit>
#include <cmath>

#include "engine/base/work.h"
#include "services/keys/rdb/rdb_input.h"

namespace asterism::rdb {

namespace {

class CborReader {
 public:
  CborReader(BytesView cbor, uint64_t bytes_max) : rest_(cbor), bytes_max_(bytes_max) {}

  Result<Bytes> read_all() {
    TRY_STATUS(read_item(0));
    if (!rest_.empty()) return malformed();
    return std::move(text_);
  }

 private:
  static constexpr size_t depth_max = 128;
  enum class Major : uint8_t { positive, negative, bytes, text, array, map, tag, simple };
  struct Head {
    Major major = Major::positive;
    /// Of the argument behind the first byte.
    size_t argument_bytes = 0;
    uint64_t argument = 0;
  };

  static std::unexpected<Error> malformed() { return damaged("a JSON value has malformed CBOR"); }

  Result<BytesView> take(uint64_t size) {
    if (size > rest_.size()) return malformed();
    return std::exchange(rest_, rest_.substr(size)).substr(0, size);
  }

  Status write(BytesView piece) {
    if (text_.size() + piece.size() > bytes_max_)
      return fail(ErrorCode::too_large, "a JSON document has more than {} bytes", bytes_max_);
    spend_work(1);
    text_ += piece;
    return {};
  }

  Result<Head> read_head() {
    constexpr uint8_t one_byte_follows = 24, eight_bytes_follow = 27;
    TRY(const BytesView first, take(1));
    const uint8_t low_bits = first[0] & 31;
    Head head{.major = static_cast<Major>(static_cast<uint8_t>(first[0]) >> 5)};
    if (low_bits > eight_bytes_follow) return malformed();
    if (low_bits < one_byte_follows)
      head.argument = low_bits;
    else
      head.argument_bytes = size_t{1} << (low_bits - one_byte_follows);
    TRY(const BytesView bytes, take(head.argument_bytes));
    for (const char byte : bytes) head.argument = head.argument << 8 | static_cast<uint8_t>(byte);
    return head;
  }

  static float half_of(uint64_t bits) {
    const int exponent = bits >> 10 & 31;
    const auto fraction = static_cast<float>(bits & 1023);
    if (exponent == 31) return NAN;
    const float size = (exponent == 0 ? 2 * fraction : fraction + 1024) * static_cast<float>(1 << exponent) * 0x1p-25F;
    return (bits >> 15 & 1) != 0 ? -size : size;
  }

  static double real_of(uint64_t bits, size_t bytes) {
    if (bytes == 2) return half_of(bits);
    return bytes == 4 ? std::bit_cast<float>(static_cast<uint32_t>(bits)) : std::bit_cast<double>(bits);
  }

  Status write_real(std::floating_point auto number) {
    if (!std::isfinite(number)) return write("null");
    const std::string digits = fmt::to_string(number);
    return write(digits.find_first_of(".e") == digits.npos ? digits + ".0" : digits);
  }

  Status read_text(uint64_t size) {
    TRY(const BytesView letters, take(size));
    TRY_STATUS(write("\""));
    for (const char letter : letters) {
      const bool is_plain = static_cast<uint8_t>(letter) >= ' ' && letter != '"' && letter != '\\';
      TRY_STATUS(is_plain ? write({&letter, 1}) : write(fmt::format("\\u{:04x}", int{letter})));
    }
    return write("\"");
  }

  Status read_members(Head head, size_t depth) {
    const bool is_map = head.major == Major::map;
    if (depth == depth_max) return malformed();
    TRY_STATUS(write(is_map ? "{" : "["));
    for (uint64_t i = 0; i < head.argument; ++i) {
      if (i > 0) TRY_STATUS(write(","));
      if (is_map) {
        TRY(const Head name, read_head());
        if (name.major != Major::text) return malformed();
        TRY_STATUS(read_text(name.argument));
        TRY_STATUS(write(":"));
      }
      TRY_STATUS(read_item(depth + 1));
    }
    return write(is_map ? "}" : "]");
  }

  /// The tag's bits are 010fsell: whether the numbers are floats, signed and little-endian, and their size. RedisJSON
  /// writes only little-endian ones, and has a tag of its own for the upper halves of 32-bit floats.
  Status read_typed_array(uint64_t tag) {
    constexpr uint64_t first_tag = 64, last_tag = 86, upper_halves_tag = 0x10000;
    const bool is_upper_half = tag == upper_halves_tag, is_real = (tag & 16) != 0, is_signed = (tag & 8) != 0;
    if (!is_upper_half && (tag < first_tag || tag > last_tag)) return malformed();
    const size_t size = (is_real || is_upper_half ? size_t{2} : size_t{1}) << (tag & 3);
    if (size > 1 && !is_upper_half && (tag & 4) == 0) return malformed();
    TRY(const Head content, read_head());
    if (content.major != Major::bytes || content.argument % size != 0) return malformed();
    TRY_STATUS(write("["));
    for (uint64_t i = 0; i < content.argument / size; ++i) {
      if (i > 0) TRY_STATUS(write(","));
      TRY(const BytesView element, take(size));
      const int64_t number = signed_little_endian(element);
      const uint64_t bits = static_cast<uint64_t>(number) & UINT64_MAX >> (64 - 8 * size);
      if (is_upper_half)
        TRY_STATUS(write_real(static_cast<float>(real_of(bits << 16, 4))));
      else if (is_real)
        TRY_STATUS(size == 8 ? write_real(real_of(bits, size)) : write_real(static_cast<float>(real_of(bits, size))));
      else
        TRY_STATUS(write(is_signed ? std::to_string(number) : std::to_string(bits)));
    }
    return write("]");
  }

  Status read_simple(Head head) {
    constexpr uint64_t first_word = 20;
    constexpr BytesView words[] = {"false", "true", "null"};
    if (head.argument_bytes > 1) return write_real(real_of(head.argument, head.argument_bytes));
    if (head.argument < first_word || head.argument >= first_word + std::size(words)) return malformed();
    return write(words[head.argument - first_word]);
  }

  Status read_item(size_t depth) {
    TRY(const Head head, read_head());
    switch (head.major) {
      case Major::positive:
        return write(std::to_string(head.argument));
      case Major::negative:
        if (!std::in_range<int64_t>(head.argument)) return malformed();
        return write(std::to_string(-1 - static_cast<int64_t>(head.argument)));
      case Major::text:
        return read_text(head.argument);
      case Major::array:
      case Major::map:
        return read_members(head, depth);
      case Major::tag:
        return read_typed_array(head.argument);
      case Major::simple:
        return read_simple(head);
      default:
        return malformed();
    }
  }

  BytesView rest_;
  const uint64_t bytes_max_;
  Bytes text_;
};

}  // namespace

Result<Bytes> json_of_cbor(BytesView cbor, uint64_t bytes_max) { return CborReader(cbor, bytes_max).read_all(); }

}  // namespace asterism::rdb
