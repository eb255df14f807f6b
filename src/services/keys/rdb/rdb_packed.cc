#include "services/keys/rdb/rdb_packed.h"

#include "engine/base/work.h"
#include "services/keys/rdb/rdb_format.h"
#include "services/keys/rdb/rdb_input.h"

namespace asterism::rdb {

namespace {

constexpr uint8_t end_of_packed = 0xff, long_size_follows = 0xfe;
/// In the header's 16 bits: there are too many elements to count.
constexpr size_t uncounted = 0xffff;

Bytes packed_integer(ByteReader& in, size_t size) { return std::to_string(signed_little_endian(in.raw(size))); }

std::unexpected<Error> too_many_elements() {
  return fail(ErrorCode::too_large, "a packed value has more than {} elements", packed_elements_max);
}

/// Reads elements up to the end mark, which must be the last byte. `next` gets an element's first byte.
Result<Elements> unpack_to_end(ByteReader& in, size_t count, const std::function<Bytes(uint8_t)>& next) {
  Elements elements;
  for (uint8_t first = in.u8(); first != end_of_packed && !in.failed(); first = in.u8()) {
    if (elements.size() == packed_elements_max) return too_many_elements();
    elements.push_back(next(first));
    spend_work(1);
  }
  if (in.failed() || !in.at_end()) return damaged("a packed value is malformed");
  if (count != uncounted && count != elements.size()) return damaged("a packed value has a wrong count");
  return elements;
}

Bytes listpack_element(ByteReader& in, uint8_t first) {
  if (first < 0x80) return std::to_string(first);
  if (first < 0xc0) return Bytes(in.raw(first & 0x3fu));
  if (first < 0xe0) {
    const int number = (first & 0x1f) << 8 | in.u8();
    return std::to_string(number < 4096 ? number : number - 8192);
  }
  if (first < 0xf0) return Bytes(in.raw((first & 0x0fu) << 8 | in.u8()));
  if (first == 0xf0) return Bytes(in.raw(in.u32_le()));
  if (first <= 0xf3) return packed_integer(in, first - 0xf1u + 2);
  if (first == 0xf4) return packed_integer(in, 8);
  in.fail();
  return {};
}

Bytes ziplist_element(ByteReader& in) {
  const uint8_t first = in.u8();
  if (first < 0x40) return Bytes(in.raw(first));
  if (first < 0x80) return Bytes(in.raw((first & 0x3fu) << 8 | in.u8()));
  if (first == 0x80) return Bytes(in.raw(in.u32_be()));
  if (first == 0xfe) return packed_integer(in, 1);
  if (first == 0xc0) return packed_integer(in, 2);
  if (first == 0xf0) return packed_integer(in, 3);
  if (first == 0xd0) return packed_integer(in, 4);
  if (first == 0xe0) return packed_integer(in, 8);
  if (first >= 0xf1 && first <= 0xfd) return std::to_string(first - 0xf1);
  in.fail();
  return {};
}

}  // namespace

Result<Elements> unpack_listpack(BytesView packed) {
  ByteReader in(packed);
  if (in.u32_le() != packed.size()) return damaged("a listpack has a wrong size");
  const size_t count = in.u16_le();
  return unpack_to_end(in, count, [&](uint8_t first) {
    const size_t before = in.remaining() + 1;
    Bytes element = listpack_element(in, first);
    in.raw(listpack_trailer_bytes(before - in.remaining()));
    return element;
  });
}

Result<Elements> unpack_ziplist(BytesView packed) {
  ByteReader in(packed);
  if (in.u32_le() != packed.size()) return damaged("a ziplist has a wrong size");
  in.u32_le();  // where the last element begins
  const size_t count = in.u16_le();
  return unpack_to_end(in, count, [&](uint8_t previous_size) {
    if (previous_size == long_size_follows) in.u32_le();
    return ziplist_element(in);
  });
}

Result<Elements> unpack_intset(BytesView packed) {
  ByteReader in(packed);
  const uint64_t width = in.u32_le();
  const uint64_t count = in.u32_le();
  if (in.failed() || (width != 2 && width != 4 && width != 8) || width * count != in.remaining())
    return damaged("an intset has a wrong size");
  if (count > packed_elements_max) return too_many_elements();
  Elements elements;
  while (!in.at_end()) elements.push_back(packed_integer(in, width));
  return elements;
}

Result<Elements> unpack_zipmap(BytesView packed) {
  ByteReader in(packed);
  in.u8();  // the number of pairs, if they are few
  bool is_value = true;
  return unpack_to_end(in, uncounted, [&](uint8_t first) {
    is_value = !is_value;
    const uint32_t size = first == long_size_follows ? in.u32_le() : first;
    const uint8_t unused = is_value ? in.u8() : 0;
    Bytes element(in.raw(size));
    in.raw(unused);
    return element;
  });
}

}  // namespace asterism::rdb
