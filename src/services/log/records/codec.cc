#include "services/log/records/codec.h"

#include <numeric>

#include "engine/base/utf8.h"

namespace asterism::kafka {

std::string Uuid::to_string() const {
  constexpr char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  const auto number = static_cast<unsigned __int128>(high) << 64 | low;
  std::string text;
  for (int shift = 122; shift >= 2; shift -= 6) text += digits[static_cast<size_t>(number >> shift) & 63];
  text += digits[static_cast<size_t>(number << 4) & 63];
  return text;
}

size_t Records::size() const {
  return std::accumulate(pieces.begin(), pieces.end(), size_of(shared),
                         [](size_t sum, BytesView piece) { return sum + piece.size(); });
}

void Encoder::put_length(int64_t length) {
  if (flexible_)
    out_.varint(static_cast<uint64_t>(length + 1));
  else
    out_.u32_be(static_cast<uint32_t>(length));
}

void Encoder::put(const Uuid& value) {
  out_.u64_be(value.high);
  out_.u64_be(value.low);
}

void Encoder::put(const std::string& value) {
  const BytesView text = cut_utf8(value, text_bytes_);
  if (flexible_)
    out_.varint(text.size() + 1);
  else
    out_.u16_be(static_cast<uint16_t>(text.size()));
  out_.raw(text);
}

void Encoder::put(const std::optional<std::string>& value) {
  if (value) return put(*value);
  if (flexible_)
    out_.u8(0);
  else
    out_.u16_be(UINT16_MAX);
}

void Encoder::put(const Blob& value) {
  put_length(static_cast<int64_t>(value.bytes.size()));
  out_.raw(value.bytes);
}

void Encoder::put(const Records& value) {
  put_length(static_cast<int64_t>(value.size()));
  for (BytesView piece : value.pieces) out_.raw(piece);
  for (const Buffer& piece : value.shared) sharing_ != nullptr ? sharing_->add(piece) : out_.raw(piece);
}

void Decoder::get(Uuid& value) {
  value.high = in_.u64_be();
  value.low = in_.u64_be();
}

int64_t Decoder::get_length() {
  if (flexible_) return static_cast<int64_t>(std::min<uint64_t>(in_.varint(), INT32_MAX)) - 1;
  return static_cast<int32_t>(in_.u32_be());
}

int64_t Decoder::get_array_length() {
  const int64_t length = get_length();
  if (length <= 0) return length;
  elements_ += static_cast<uint64_t>(length);
  // Each element takes a byte at least.
  if (static_cast<uint64_t>(length) > in_.remaining() || elements_ > elements_max) in_.fail();
  return in_.failed() ? 0 : length;
}

std::optional<BytesView> Decoder::get_text() {
  const int64_t length = flexible_ ? get_length() : static_cast<int16_t>(in_.u16_be());
  if (length < 0) return std::nullopt;
  if (static_cast<uint64_t>(length) > text_bytes_) in_.fail();
  return in_.raw(static_cast<uint64_t>(length));
}

void Decoder::get(std::string& value) {
  const auto text = get_text();
  if (!text) return in_.fail();
  value = *text;
}

void Decoder::get(std::optional<std::string>& value) {
  const auto text = get_text();
  value = text ? std::optional<std::string>(*text) : std::nullopt;
}

void Decoder::get(Blob& value) {
  const int64_t length = get_length();
  if (length > 0) value.bytes = in_.raw(static_cast<uint64_t>(length));
}

void Decoder::get(Records& value) {
  const int64_t length = get_length();
  value.pieces.clear();
  if (length > 0) value.pieces.push_back(in_.raw(static_cast<uint64_t>(length)));
}

}  // namespace asterism::kafka
