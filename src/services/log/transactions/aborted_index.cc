// A page is its `stable` as a varint, and a list. A list is its length and, for each transaction, its producer, its
// first offset and the distance to its marker, all as varints.
#include "services/log/transactions/aborted_index.h"

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism::log {

void AbortedIndex::add(int64_t producer, uint64_t first_offset, uint64_t marker_offset) {
  ASSERT(first_offset < marker_offset && (latest_.empty() || latest_.back().marker < marker_offset));
  latest_.push_back({.producer = producer, .first = first_offset, .marker = marker_offset});
}

void AbortedIndex::forget_before(uint64_t offset) {
  std::erase_if(pages_, [&](const Page& page) { return page.end <= offset; });
  std::erase_if(latest_, [&](const Aborted& aborted) { return aborted.marker < offset; });
}

void AbortedIndex::encode_page(uint64_t stable, ByteWriter& out) const {
  out.varint(stable);
  encode_list(latest_, out);
}

Status AbortedIndex::add_page(group::LogIndex index, BytesView bytes) {
  ByteReader in(bytes);
  const uint64_t stable = in.varint();
  TRY(const List listed, decode_list(in));
  // An earlier page has all of them, or their records are gone.
  if (listed.empty() || latest_.empty() || listed.back().marker < latest_.front().marker) return {};
  pages_.push_back({.index = index,
                    .first = std::ranges::min(listed, {}, &Aborted::first).first,
                    .begin = latest_.front().marker,
                    .end = listed.back().marker + 1,
                    .stable = stable});
  std::erase_if(latest_, [&](const Aborted& aborted) { return aborted.marker < pages_.back().end; });
  return {};
}

std::vector<AbortedIndex::Page> AbortedIndex::find(uint64_t from, uint64_t to,
                                                   std::vector<kafka::AbortedTransaction>& into) const {
  std::vector<Page> wanted;
  for (auto page = std::ranges::upper_bound(pages_, from, {}, &Page::end); page != pages_.end(); ++page) {
    if (page->first < to) wanted.push_back(*page);
    if (page->stable >= to) return wanted;
  }
  add_overlapping(latest_, from, to, into);
  return wanted;
}

Status AbortedIndex::find_in(const Page& page, BytesView bytes, uint64_t from, uint64_t to,
                             std::vector<kafka::AbortedTransaction>& into) {
  ByteReader in(bytes);
  in.varint();
  TRY(const List listed, decode_list(in));
  add_overlapping(listed, std::max(from, page.begin), to, into);
  return {};
}

void AbortedIndex::add_overlapping(const List& list, uint64_t from, uint64_t to,
                                   std::vector<kafka::AbortedTransaction>& into) {
  for (auto each = std::ranges::lower_bound(list, from, {}, &Aborted::marker); each != list.end(); ++each)
    if (each->first < to)
      into.push_back({.producer_id = each->producer, .first_offset = static_cast<int64_t>(each->first)});
}

void AbortedIndex::encode_list(const List& list, ByteWriter& out) {
  out.varint(list.size());
  for (const Aborted& aborted : list) {
    out.varint(static_cast<uint64_t>(aborted.producer));
    out.varint(aborted.first);
    out.varint(aborted.marker - aborted.first);
  }
}

Result<AbortedIndex::List> AbortedIndex::decode_list(ByteReader& in) {
  List list;
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    Aborted& aborted = list.emplace_back();
    aborted.producer = static_cast<int64_t>(in.varint());
    aborted.first = in.varint();
    aborted.marker = aborted.first + in.varint();
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed list of aborted transactions");
  return list;
}

void AbortedIndex::encode(ByteWriter& out) const {
  out.varint(pages_.size());
  for (const Page& page : pages_)
    for (const uint64_t number : {page.index.value, page.first, page.begin, page.end, page.stable}) out.varint(number);
  encode_list(latest_, out);
}

Status AbortedIndex::decode(ByteReader& in) {
  pages_.clear();
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left)
    pages_.push_back({.index = group::LogIndex{in.varint()},
                      .first = in.varint(),
                      .begin = in.varint(),
                      .end = in.varint(),
                      .stable = in.varint()});
  TRY(latest_, decode_list(in));
  return {};
}

}  // namespace asterism::log
