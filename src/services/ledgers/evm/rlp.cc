#include "services/ledgers/evm/rlp.h"

namespace asterism::ledgers::rlp {
namespace {

constexpr uint8_t bytes_base = 0x80, list_base = 0xc0;
constexpr size_t short_max = 55;  // longer ones have the length of their length in the first byte

void write_header(Bytes& out, uint8_t base, size_t size) {
  if (size <= short_max) {
    out.push_back(static_cast<char>(base + size));
    return;
  }
  const Bytes length = to_short_bytes(size);
  out.push_back(static_cast<char>(base + short_max + length.size()));
  out.append(length);
}

}  // namespace

void write_bytes(Bytes& out, BytesView value) {
  if (value.size() != 1 || static_cast<uint8_t>(value[0]) >= bytes_base) write_header(out, bytes_base, value.size());
  out.append(value);
}

void write_number(Bytes& out, const uint256& value) { write_bytes(out, to_short_bytes(value)); }

void write_list(Bytes& out, BytesView items) {
  write_header(out, list_base, items.size());
  out.append(items);
}

BytesView Reader::content(uint8_t base) {
  const auto first = static_cast<uint8_t>(rest_[0]);
  rest_.remove_prefix(1);
  uint64_t size = first - base;
  if (size > short_max) {
    const size_t length_size = size - short_max;
    const BytesView length = rest_.substr(0, length_size);
    if (length.size() < length_size || length[0] == 0) return fail(), BytesView{};
    size = to_uint256(length).limbs[0];
    if (size <= short_max) return fail(), BytesView{};
    rest_.remove_prefix(length_size);
  }
  if (size > rest_.size()) return fail(), BytesView{};
  const BytesView value = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return value;
}

BytesView Reader::bytes() {
  if (rest_.empty() || next_is_list()) return fail(), BytesView{};
  if (static_cast<uint8_t>(rest_[0]) < bytes_base) {
    const BytesView value = rest_.substr(0, 1);
    rest_.remove_prefix(1);
    return value;
  }
  const BytesView value = content(bytes_base);
  const bool needless = value.size() == 1 && static_cast<uint8_t>(value[0]) < bytes_base;
  if (needless) fail();
  return needless ? BytesView{} : value;
}

uint256 Reader::number() {
  const BytesView value = bytes();
  if (value.size() > 32 || (!value.empty() && value[0] == 0)) return fail(), uint256{};
  return to_uint256(value);
}

uint64_t Reader::small_number() {
  const uint256 value = number();
  if (!value.fits_64_bits()) return fail(), 0;
  return value.limbs[0];
}

Reader Reader::list() {
  if (!next_is_list()) fail();
  Reader items(failed_ ? BytesView{} : content(list_base));
  items.failed_ = failed_;
  return items;
}

}  // namespace asterism::ledgers::rlp
