// A page is the byte 1 for a leaf or 0, and its entries. Each has its sized key, and its tail: its page as a varint,
// and then its count in an inner page, or its sized value in a leaf unless that lies in a page.
#include "services/keys/store/page.h"

#include <algorithm>
#include <span>
#include <utility>

namespace asterism::keys {

namespace {

/// As ByteReader, whose calls would take most of a command's time. The bytes are followed by a zero, as in any string.
struct PageReader {
  const char* at;
  const char* const end;

  /// Afterwards `at` lies behind `end` if the number does.
  [[gnu::always_inline]] uint64_t number() {
    if (at >= end) [[unlikely]]
      return fail();
    uint64_t number = static_cast<uint8_t>(*at++);
    if (number < 0x80) [[likely]]
      return number;
    number &= 0x7f;
    for (unsigned shift = 7; shift < 64; shift += 7) {
      const auto byte = static_cast<uint8_t>(*at++);
      number |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return number;
    }
    return fail();
  }
  BytesView sized() {
    const uint64_t size = number();
    if (std::cmp_greater(size, end - at)) [[unlikely]]
      return {end, fail()};
    return {std::exchange(at, at + size), size};
  }
  Page::Entry entry(bool is_leaf) {
    Page::Entry entry{.key = sized(), .page = number()};
    if (!is_leaf)
      entry.count = number();
    else if (entry.page == 0)
      entry.value = sized();
    return entry;
  }
  uint64_t fail() {
    at = end + 1;
    return 0;
  }
};

PageReader reader_at(const Bytes& bytes, size_t start) {
  return {.at = bytes.data() + start, .end = bytes.data() + bytes.size()};
}

size_t number_bytes(uint64_t number) { return (std::bit_width(number | 1) + 6) / 7; }
size_t sized_bytes(BytesView bytes) { return number_bytes(bytes.size()) + bytes.size(); }

// Both write as ByteWriter does, and return the end.

char* put_number(char* at, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *at++ = static_cast<char>(number | 0x80);
  *at++ = static_cast<char>(number);
  return at;
}

char* put_sized(char* at, BytesView bytes) {
  at = put_number(at, bytes.size());
  return at + bytes.copy(at, bytes.size());
}

}  // namespace

Result<Page> Page::decode(Bytes bytes) {
  constexpr size_t entry_bytes_usual_min = 4, entries_usual_max = 128;
  const auto malformed = [] { return fail(ErrorCode::corrupt, "a page of a key is malformed"); };
  if (bytes.empty()) return malformed();
  Page page;
  page.bytes_ = std::move(bytes);
  const bool is_leaf = page.is_leaf();
  std::vector<uint32_t> starts;
  starts.reserve(std::min(entries_usual_max, page.bytes_.size() / entry_bytes_usual_min) + 1);
  uint64_t count = 0, content_bytes = 0;
  const char* const begin = page.bytes_.data();
  PageReader in = reader_at(page.bytes_, 1);
  while (in.at < in.end) {
    starts.push_back(static_cast<uint32_t>(in.at - begin));
    const Entry entry = in.entry(is_leaf);
    count += entry.count;
    content_bytes += entry.key.size() + entry.value.size();
  }
  if (in.at != in.end || (!is_leaf && starts.empty())) return malformed();
  page.starts_ = std::move(starts);
  page.count_ = count;
  page.content_bytes_ = content_bytes;
  return page;
}

Page::Entry Page::at(size_t index) const { return reader_at(bytes_, starts_[index]).entry(is_leaf()); }

BytesView Page::key(size_t index) const { return reader_at(bytes_, starts_[index]).sized(); }

size_t Page::place_of(BytesView wanted) const {
  const auto key_at = [this](uint32_t start) { return reader_at(bytes_, start).sized(); };
  return static_cast<size_t>(std::ranges::lower_bound(starts_, wanted, {}, key_at) - starts_.begin());
}

size_t Page::child_for(BytesView wanted) const {
  const auto key_at = [this](uint32_t start) { return reader_at(bytes_, start).sized(); };
  const auto second = starts_.begin() + 1;
  return static_cast<size_t>(std::ranges::upper_bound(second, starts_.end(), wanted, {}, key_at) - second);
}

/// From the nearer end, since lists are used at their ends.
Page::Child Page::child_with_rank(uint64_t rank) const {
  const bool is_forward = rank < count_ / 2;
  Child child{.index = is_forward ? 0 : size(), .entries_before = is_forward ? 0 : count_};
  if (is_forward) {
    for (uint64_t count = 0; child.entries_before + (count = at(child.index).count) <= rank; ++child.index)
      child.entries_before += count;
  } else {
    do child.entries_before -= at(--child.index).count;
    while (child.entries_before > rank);
  }
  return child;
}

uint64_t Page::entries_before(size_t index) const {
  if (is_leaf()) return index;
  uint64_t entries = 0;
  for (size_t before = 0; before < index; ++before) entries += at(before).count;
  return entries;
}

size_t Page::tail_bytes(const Entry& entry) const {
  if (!is_leaf()) return number_bytes(entry.page) + number_bytes(entry.count);
  return number_bytes(entry.page) + (entry.page == 0 ? sized_bytes(entry.value) : 0);
}

void Page::write_tail(char* at, const Entry& entry) const {
  at = put_number(at, entry.page);
  if (!is_leaf())
    put_number(at, entry.count);
  else if (entry.page == 0)
    put_sized(at, entry.value);
}

/// Returns where the new bytes go. The entries from `next_index` on lie behind them.
char* Page::resize_part(size_t start, size_t old_bytes, size_t new_bytes, size_t next_index) {
  if (new_bytes != old_bytes) {
    bytes_.replace(start, old_bytes, new_bytes, '\0');
    const auto shift = static_cast<uint32_t>(new_bytes - old_bytes);
    for (uint32_t& later : std::span(starts_).subspan(next_index)) later += shift;
  }
  return bytes_.data() + start;
}

void Page::insert(size_t index, const Entry& entry) {
  const size_t start = start_of(index);
  char* const at = resize_part(start, 0, sized_bytes(entry.key) + tail_bytes(entry), index);
  write_tail(put_sized(at, entry.key), entry);
  starts_.insert(starts_.begin() + static_cast<ptrdiff_t>(index), static_cast<uint32_t>(start));
  count_ += entry.count;
  content_bytes_ += entry.key.size() + entry.value.size();
}

void Page::replace(size_t index, const Entry& entry) {
  const Entry before = at(index);
  count_ += entry.count - before.count;
  content_bytes_ += entry.value.size() - before.value.size();
  const auto start = static_cast<size_t>(before.key.end() - bytes_.data());
  write_tail(resize_part(start, start_of(index + 1) - start, tail_bytes(entry), index + 1), entry);
}

void Page::erase(size_t index, size_t count) {
  for (size_t erased = index; erased < index + count; ++erased) {
    const Entry entry = at(erased);
    count_ -= entry.count;
    content_bytes_ -= entry.key.size() + entry.value.size();
  }
  const size_t start = start_of(index);
  resize_part(start, start_of(index + count) - start, 0, index + count);
  const auto first = starts_.begin() + static_cast<ptrdiff_t>(index);
  starts_.erase(first, first + static_cast<ptrdiff_t>(count));
}

Page Page::split(size_t index) {
  Page upper = *decode(bytes_[0] + bytes_.substr(start_of(index)));
  bytes_.resize(start_of(index));
  starts_.resize(index);
  count_ -= upper.count_;
  content_bytes_ -= upper.content_bytes_;
  return upper;
}

}  // namespace asterism::keys
