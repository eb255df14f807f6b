#include "engine/runtime/real/text_decoder.h"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace asterism {
namespace {

// NOLINTNEXTLINE(performance-no-int-to-ptr): that is how iconv says it
const iconv_t failed = reinterpret_cast<iconv_t>(-1);
constexpr size_t looked_at_bytes = 1024, characters_a_zero = 32;

bool names_utf8(std::string name) {
  std::erase_if(name, [](char c) { return c == '-' || c == '_'; });
  std::ranges::transform(name, name.begin(),
                         [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c; });
  return name.empty() || name == "utf8";
}

}  // namespace

std::string marked_encoding(BytesView begin) {
  constexpr std::pair<BytesView, const char*> marks[] = {{BytesView("\xFF\xFE\0\0", 4), "UTF-32LE"},
                                                         {BytesView("\0\0\xFE\xFF", 4), "UTF-32BE"},
                                                         {BytesView("\xFF\xFE", 2), "UTF-16LE"},
                                                         {BytesView("\xFE\xFF", 2), "UTF-16BE"},
                                                         {BytesView("\xEF\xBB\xBF", 3), "UTF-8"}};
  for (const auto& [mark, name] : marks)
    if (begin.starts_with(mark)) return name;
  return "";
}

std::string unmarked_encoding(BytesView begin) {
  begin = begin.substr(0, looked_at_bytes);
  size_t zeros[2] = {0, 0};
  for (size_t i = 0; i < begin.size(); ++i) zeros[i % 2] += begin[i] == '\0' ? 1 : 0;
  // Delimiters, digits and line ends have a zero byte in UTF-16, whatever the language; text in UTF-8 has none.
  if (zeros[1] > begin.size() / characters_a_zero && zeros[0] == 0) return "UTF-16LE";
  if (zeros[0] > begin.size() / characters_a_zero && zeros[1] == 0) return "UTF-16BE";
  return "";
}

TextDecoder::TextDecoder(TextDecoder&& other) noexcept { *this = std::move(other); }

TextDecoder& TextDecoder::operator=(TextDecoder&& other) noexcept {
  std::swap(encoding_, other.encoding_);
  std::swap(converter_, other.converter_);
  std::swap(rest_, other.rest_);
  std::swap(offset_, other.offset_);
  return *this;
}

TextDecoder::~TextDecoder() {
  if (converter_ != nullptr) iconv_close(converter_);
}

Result<TextDecoder> TextDecoder::create(const std::string& encoding) {
  TextDecoder decoder;
  if (names_utf8(encoding)) return decoder;
  decoder.encoding_ = encoding;
  const iconv_t converter = encoding.contains('/') ? failed : iconv_open("UTF-8", encoding.c_str());
  if (converter == failed)
    return fail(ErrorCode::invalid_argument,
                "this machine knows no encoding {}: iconv --list shows those that it knows", encoding);
  decoder.converter_ = converter;
  return decoder;
}

Result<Bytes> TextDecoder::decode(Bytes piece, bool last) {
  if (is_utf8()) return piece;
  rest_ += piece;
  char* from = rest_.data();
  size_t left = rest_.size();
  Bytes text;
  size_t size = 0;
  while (left > 0) {
    // Three bytes are the most that one byte of another encoding becomes.
    text.resize(size + left * 3 + 16);
    char* to = text.data() + size;
    size_t room = text.size() - size;
    const size_t done = iconv(converter_, &from, &left, &to, &room);
    size = text.size() - room;
    if (done != static_cast<size_t>(-1) || errno == E2BIG) continue;
    if (errno == EINVAL && !last) break;
    return fail(ErrorCode::corrupt, "byte {} of the text, 0x{}, is no {}",
                offset_ + static_cast<uint64_t>(from - rest_.data()) + 1, to_hex(BytesView(from, 1)), encoding_);
  }
  text.resize(size);
  offset_ += static_cast<uint64_t>(from - rest_.data());
  rest_.erase(0, static_cast<size_t>(from - rest_.data()));
  return text;
}

Result<Bytes> MarkedDecoder::decode(Bytes piece, bool last) {
  const bool first = std::exchange(first_, false);
  if (first) {
    const std::string marked = marked_encoding(piece);
    TRY(decoder_, TextDecoder::create(marked.empty() ? otherwise_ : marked));
  }
  TRY(Bytes text, decoder_.decode(std::move(piece), last));
  if (first && text.starts_with(byte_order_mark)) text.erase(0, byte_order_mark.size());
  return text;
}

}  // namespace asterism
