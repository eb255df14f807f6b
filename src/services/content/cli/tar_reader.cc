#include "services/content/cli/tar_reader.h"

#include <charconv>
#include <utility>

namespace asterism {

namespace {

constexpr size_t tar_header_bytes = 512, tar_pax_bytes_max = 1 << 20;

BytesView take_tar_bytes(BytesView& input, uint64_t most) {
  const BytesView taken = input.substr(0, most);
  input.remove_prefix(taken.size());
  return taken;
}

BytesView tar_text(BytesView header, size_t offset, size_t size) {
  const BytesView field = header.substr(offset, size);
  return field.substr(0, field.find('\0'));
}

Result<uint64_t> tar_number(BytesView text, int base) {
  uint64_t number = 0;
  if (std::from_chars(text.begin(), text.end(), number, base).ec == std::errc()) return number;
  return fail(ErrorCode::corrupt, "the tar has a malformed number");
}

}  // namespace

Result<TarReader::Found> TarReader::take(BytesView& input) {
  if (content_ > 0) {
    const BytesView content = take_tar_bytes(input, content_);
    content_ -= content.size();
    if (!is_pax_) return Found{.content = content};
    held_ += content;
    if (content_ == 0) TRY_STATUS(read_pax(std::exchange(held_, {})));
  } else if (padding_ > 0) {
    padding_ -= take_tar_bytes(input, padding_).size();
  } else {
    held_ += take_tar_bytes(input, tar_header_bytes - held_.size());
    if (held_.size() == tar_header_bytes) return read_header(std::exchange(held_, {}));
  }
  return Found{};
}

Result<TarReader::Found> TarReader::read_header(BytesView header) {
  has_ended_ = header.find_first_not_of('\0') == BytesView::npos;
  if (has_ended_) return Found{};
  const char type = header[156];
  is_pax_ = type == 'x';
  TarEntry entry = is_pax_ ? TarEntry() : std::exchange(announced_, {});
  if (entry.bytes == 0) {
    TRY(entry.bytes, tar_number(tar_text(header, 124, 12), 8));
  }
  content_ = entry.bytes;
  padding_ = -entry.bytes % tar_header_bytes;
  if (is_pax_ && entry.bytes > tar_pax_bytes_max) return fail(ErrorCode::corrupt, "the tar has too long a header");
  if (is_pax_) return Found{};
  if (type != '0' && ((type != '5' && type != '2') || entry.bytes > 0))
    return fail(ErrorCode::corrupt, "the tar has an entry of an unknown kind");
  if (type == '5') entry.kind = TarEntry::Kind::directory;
  if (type == '2') entry.kind = TarEntry::Kind::symlink;
  if (entry.path.empty()) entry.path = tar_text(header, 0, 100);
  if (entry.target.empty()) entry.target = tar_text(header, 157, 100);
  return Found{.entry = std::move(entry)};
}

/// Each is "LENGTH KEY=VALUE\n".
Status TarReader::read_pax(BytesView records) {
  while (!records.empty()) {
    TRY(const uint64_t length, tar_number(records, 10));
    BytesView record = take_tar_bytes(records, length);
    if (!record.ends_with('\n')) return fail(ErrorCode::corrupt, "the tar has a malformed pax record");
    record.remove_suffix(1);
    const BytesView pair = record.substr(record.find(' ') + 1);
    const BytesView value = pair.substr(pair.find('=') + 1);
    if (pair.starts_with("path=")) announced_.path = value;
    if (pair.starts_with("linkpath=")) announced_.target = value;
    if (pair.starts_with("size=")) {
      TRY(announced_.bytes, tar_number(value, 10));
    }
  }
  return {};
}

}  // namespace asterism
