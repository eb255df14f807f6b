#include "services/content/ipld/dag_cbor.h"

#include <cmath>

#include "engine/base/work.h"

namespace asterism::content {

namespace {

/// The first bytes of an item (RFC 8949, section 3).
struct CborHead {
  enum class Major : uint8_t { positive, negative, bytes, text, array, map, tag, simple };
  /// Values of `info`.
  static constexpr uint8_t is_false = 20, is_true = 21, is_null = 22, is_undefined = 23, bits8 = 24, bits16 = 25,
                           bits32 = 26, bits64 = 27, indefinite = 31;

  Major major = Major::positive;
  uint8_t info = 0;
  uint64_t argument = 0;
};
using Major = CborHead::Major;

constexpr uint64_t link_tag = 42;
constexpr char cbor_break = '\xff';

std::unexpected<Error> malformed_cbor(std::string_view why) {
  return fail(ErrorCode::corrupt, "invalid CBOR: {}", why);
}

CborHead read_head(ByteReader& in) {
  const uint8_t first = in.u8();
  CborHead head{.major = static_cast<Major>(first >> 5), .info = static_cast<uint8_t>(first & 31)};
  if (head.info < CborHead::bits8)
    head.argument = head.info;
  else if (head.info <= CborHead::bits64)
    for (const char byte : in.raw(size_t{1} << (head.info - CborHead::bits8)))
      head.argument = head.argument << 8 | static_cast<uint8_t>(byte);
  else if (head.info != CborHead::indefinite || head.major < Major::bytes || head.major > Major::map)
    in.fail();
  return head;
}

/// Reads what follows a tag.
Result<Cid> read_tagged_link(ByteReader& in, const CborHead& tag) {
  if (tag.argument != link_tag) return malformed_cbor("only tag 42 is allowed");
  const CborHead head = read_head(in);
  const BytesView bytes = in.raw(head.argument);
  if (head.major != Major::bytes || !bytes.starts_with('\0')) return malformed_cbor("a link lacks its zero byte");
  Result<Cid> cid = Cid::decode(bytes.substr(1));
  if (!cid) return malformed_cbor("a link is no CID");
  return cid;
}

double half_to_double(uint64_t bits) {
  const int exponent = static_cast<int>(bits >> 10 & 31);
  const auto fraction = static_cast<double>(bits & 1023);
  if (exponent == 31) return INFINITY;
  const double magnitude = exponent == 0 ? std::ldexp(fraction, -24) : std::ldexp(fraction + 1024, exponent - 25);
  return (bits & 0x8000) != 0 ? -magnitude : magnitude;
}

Result<Node> simple_value(const CborHead& head) {
  if (head.info == CborHead::is_false || head.info == CborHead::is_true)
    return Node::boolean(head.info == CborHead::is_true);
  if (head.info == CborHead::is_null || head.info == CborHead::is_undefined) return Node();
  if (head.info < CborHead::bits16) return malformed_cbor("a simple value is unknown");
  double value = std::bit_cast<double>(head.argument);
  if (head.info == CborHead::bits16) value = half_to_double(head.argument);
  if (head.info == CborHead::bits32) value = std::bit_cast<float>(static_cast<uint32_t>(head.argument));
  if (!std::isfinite(value)) return malformed_cbor("a float is not finite");
  return Node::floating(value);
}

class CborDecoder {
 public:
  CborDecoder(BytesView block, bool is_dag) : in_(block), is_dag_(is_dag) {}

  Result<Node> document() {
    TRY(Node node, value(0));
    if (in_.failed()) return malformed_cbor("it ends early");
    if (!in_.at_end()) return malformed_cbor("bytes follow the value");
    return node;
  }

 private:
  Result<Node> value(size_t depth) {
    if (depth > Node::depth_max) return fail(ErrorCode::too_large, "CBOR is nested deeper than {}", Node::depth_max);
    TRY(const CborHead head, next_head());
    switch (head.major) {
      case Major::positive:
        return Node::unsigned_integer(head.argument);
      case Major::negative:
        if (head.argument > INT64_MAX) return malformed_cbor("a negative integer has more than 64 bits");
        return Node::integer(-1 - static_cast<int64_t>(head.argument));
      case Major::bytes:
        return Node::bytes(string(head));
      case Major::text:
        return Node::string(string(head));
      case Major::array:
        return list(head, depth);
      case Major::map:
        return map(head, depth);
      case Major::tag: {
        if (!is_dag_) return malformed_cbor("the codec cbor has no tags");
        TRY(Cid cid, read_tagged_link(in_, head));
        return Node::link(std::move(cid));
      }
      case Major::simple:
        break;
    }
    return simple_value(head);
  }

  Result<CborHead> next_head() {
    const CborHead head = read_head(in_);
    if (in_.failed()) return malformed_cbor("an item is cut off or of no known type");
    if (is_dag_ && head.info == CborHead::indefinite) return malformed_cbor("a length is indefinite");
    return head;
  }

  Bytes string(const CborHead& head) {
    if (head.info != CborHead::indefinite) return Bytes(in_.raw(head.argument));
    Bytes joined;
    while (!in_.failed() && !take_break()) {
      const CborHead part = read_head(in_);
      if (part.major != head.major || part.info == CborHead::indefinite) in_.fail();
      joined.append(in_.raw(part.argument));
    }
    return joined;
  }

  Result<Node> list(const CborHead& head, size_t depth) {
    TRY_STATUS(count_values(head.argument));
    Node::List values;
    values.reserve(head.argument);
    while (has_more(head, values.size())) {
      if (head.info == CborHead::indefinite) TRY_STATUS(count_values(1));
      TRY(Node element, value(depth + 1));
      values.push_back(std::move(element));
    }
    return Node::list(std::move(values));
  }

  Result<Node> map(const CborHead& head, size_t depth) {
    TRY_STATUS(count_values(head.argument));
    Node::Map fields;
    fields.reserve(head.argument);
    while (has_more(head, fields.size())) {
      if (head.info == CborHead::indefinite) TRY_STATUS(count_values(1));
      TRY(const CborHead key_head, next_head());
      if (key_head.major != Major::text) return malformed_cbor("a key is no string");
      std::string key = string(key_head);
      TRY(Node element, value(depth + 1));
      fields.push_back({.key = std::move(key), .value = std::move(element)});
    }
    const std::vector<const Node::Field*> ordered = ordered_fields(fields, KeyOrder::by_length_then_bytes);
    for (size_t i = 1; i < ordered.size(); ++i)
      if (ordered[i - 1]->key == ordered[i]->key) return malformed_cbor("a key is repeated");
    return Node::map(std::move(fields));
  }

  /// Called before memory is reserved for the values.
  Status count_values(uint64_t count) {
    if (count > in_.remaining()) return malformed_cbor("it ends early");
    values_ += count;
    if (values_ > Node::values_max) return fail(ErrorCode::too_large, "CBOR has more than {} values", Node::values_max);
    return {};
  }

  bool has_more(const CborHead& head, size_t taken) {
    spend_work(1);
    return head.info == CborHead::indefinite ? !take_break() : taken < head.argument;
  }

  bool take_break() {
    if (!in_.rest().starts_with(cbor_break)) return false;
    in_.u8();
    return true;
  }

  ByteReader in_;
  bool is_dag_;
  size_t values_ = 1;
};

class CborEncoder {
 public:
  explicit CborEncoder(KeyOrder order) : order_(order) {}

  void write(const Node& node) {
    switch (node.kind()) {
      case Node::Kind::null:
        return first_byte(Major::simple, CborHead::is_null);
      case Node::Kind::boolean:
        return first_byte(Major::simple, *node.as_boolean() ? CborHead::is_true : CborHead::is_false);
      case Node::Kind::integer:
        if (const std::optional<uint64_t> positive = node.as_unsigned()) return head(Major::positive, *positive);
        return head(Major::negative, static_cast<uint64_t>(-1 - *node.as_integer()));
      case Node::Kind::floating:
        first_byte(Major::simple, CborHead::bits64);
        return ByteWriter(out_).u64_be(std::bit_cast<uint64_t>(*node.as_floating()));
      case Node::Kind::string:
        return string(Major::text, *node.as_string());
      case Node::Kind::bytes:
        return string(Major::bytes, *node.as_bytes());
      case Node::Kind::link:
        wrote_link_ = true;
        head(Major::tag, link_tag);
        return string(Major::bytes, '\0' + node.as_link()->bytes());
      case Node::Kind::list:
        head(Major::array, node.as_list()->size());
        for (const Node& element : *node.as_list()) write(element);
        return;
      case Node::Kind::map:
        head(Major::map, node.as_map()->size());
        for (const Node::Field* field : ordered_fields(*node.as_map(), order_)) {
          string(Major::text, field->key);
          write(field->value);
        }
    }
  }

  bool wrote_link() const { return wrote_link_; }
  Bytes take() { return std::move(out_); }

 private:
  void first_byte(Major major, uint64_t info) { out_ += static_cast<char>(static_cast<uint64_t>(major) << 5 | info); }

  void head(Major major, uint64_t argument) {
    if (argument < CborHead::bits8) return first_byte(major, argument);
    const size_t width = std::bit_ceil(static_cast<size_t>(std::bit_width(argument) + 7) / 8);
    first_byte(major, CborHead::bits8 + std::countr_zero(width));
    for (size_t left = width; left > 0; --left) out_ += static_cast<char>(argument >> (left - 1) * 8);
  }

  void string(Major major, BytesView bytes) {
    head(major, bytes.size());
    out_ += bytes;
  }

  KeyOrder order_;
  Bytes out_;
  bool wrote_link_ = false;
};

}  // namespace

Bytes encode_dag_cbor(const Node& node) {
  CborEncoder encoder(KeyOrder::by_length_then_bytes);
  encoder.write(node);
  return encoder.take();
}

Result<Bytes> encode_cbor(const Node& node) {
  CborEncoder encoder(KeyOrder::unchanged);
  encoder.write(node);
  if (encoder.wrote_link()) return fail(ErrorCode::invalid_argument, "the codec cbor has no links: use dag-cbor");
  return encoder.take();
}

Result<Node> decode_dag_cbor(BytesView block) { return CborDecoder(block, true).document(); }
Result<Node> decode_cbor(BytesView block) { return CborDecoder(block, false).document(); }

Result<std::vector<Cid>> links_of_dag_cbor(BytesView block) {
  ByteReader in(block);
  std::vector<Cid> links;
  for (uint64_t items_left = 1; items_left > 0; --items_left) {
    const CborHead head = read_head(in);
    if (head.info == CborHead::indefinite) return malformed_cbor("a length is indefinite");
    if (head.major == Major::bytes || head.major == Major::text) {
      in.raw(head.argument);
    } else if (head.major == Major::array || head.major == Major::map) {
      if (head.argument > in.remaining()) return malformed_cbor("it ends early");
      items_left += head.major == Major::map ? 2 * head.argument : head.argument;
    } else if (head.major == Major::tag) {
      TRY(Cid cid, read_tagged_link(in, head));
      links.push_back(std::move(cid));
    }
    if (in.failed()) return malformed_cbor("an item is cut off or of no known type");
  }
  if (!in.at_end()) return malformed_cbor("bytes follow the value");
  return links;
}

}  // namespace asterism::content
