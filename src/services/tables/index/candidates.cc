#include "services/tables/index/candidates.h"

namespace asterism::tables {

constexpr size_t entry_slice_steps = 2560, scan_slice_steps = 1024;
/// While each slice of the scan finds so many rows, the entries are not read.
constexpr size_t dense_slice_rows = 64;
constexpr size_t max_candidate_bytes = 512 << 10;

bool IndexRequest::matches(std::span<const RowTerm> terms) const {
  return std::ranges::any_of(terms, [this](const RowTerm& each) {
    return each.expires_s > now_s && each.term >= lookup.from && each.term < lookup.to;
  });
}

void IndexRequest::encode(ByteWriter& out) const {
  lookup.index.encode(out);
  out.sized(lookup.from);
  out.sized(lookup.to);
  out.u32_le(row_limit);
  out.u64_le(static_cast<uint64_t>(now_s));
  out.varint(ranges.size());
  for (const Slice& range : ranges) {
    out.sized(range.from);
    out.sized(range.to);
  }
}

Result<IndexRequest> IndexRequest::decode(ByteReader& in) {
  IndexRequest request;
  request.lookup.index = IndexId::decode(in);
  request.lookup.from = in.sized();
  request.lookup.to = in.sized();
  request.row_limit = in.u32_le();
  request.now_s = static_cast<int64_t>(in.u64_le());
  BytesView last_end;
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const BytesView from = in.sized(), to = in.sized();
    if (from < last_end || from >= to) in.fail();
    request.ranges.push_back({.from = Bytes(from), .to = Bytes(to)});
    last_end = to;
  }
  if (in.failed() || request.ranges.empty() || request.row_limit == 0 || request.row_limit > max_rows)
    return fail(ErrorCode::corrupt, "a search of an index is malformed");
  return request;
}

void CandidateFinder::FirstKeys::add(BytesView key, BytesView term, size_t limit) {
  if (found.keys.emplace(key, term).second) bytes += key.size();
  while (found.keys.size() > limit || (found.keys.size() > 1 && bytes > max_candidate_bytes)) {
    found.next = std::move(found.keys.extract(std::prev(found.keys.end())).key());
    bytes -= found.next.size();
  }
}

CandidateFinder::CandidateFinder(const KeyValueStore& store, const TermMaker& maker, const IndexRequest& request,
                                 bool use_entries)
    : store_(store), maker_(maker), request_(request), prefix_(entries_prefix(maker.id())), ranges_(request.ranges) {
  // A page may begin within a partition, which is listed under its prefix.
  if (const auto first = split_key(request.ranges.front().from); first && maker.lists_partitions())
    ranges_.front().from = first->prefix;
  if (!use_entries) return;
  const IndexLookup& lookup = request.lookup;
  entries_.push_back(store.iterate({prefix_ + Bytes(wildcard_term), prefix_ + Bytes(terms_begin)}));
  if (lookup.from < lookup.to) entries_.push_back(store.iterate({prefix_ + lookup.from, prefix_ + lookup.to}));
  for (KeyValueStore::Iterator& entries : entries_) entries.seek_first();
}

/// The key itself if it lies in a range, else the start of the next range.
std::optional<BytesView> CandidateFinder::first_wanted(BytesView key) const {
  const auto range = std::ranges::upper_bound(ranges_, key, {}, [](const Slice& each) { return BytesView(each.to); });
  if (range == ranges_.end()) return std::nullopt;
  return std::max(key, BytesView(range->from));
}

Result<bool> CandidateFinder::work_slice() {
  while (!entries_.empty() && !dense_) {
    TRY(const bool at_end, read_entries(entries_.back()));
    if (!at_end) break;
    entries_.pop_back();
    entries_done_ = entries_.empty();
  }
  if (entries_done_) return true;
  const size_t found_before = scanned_.found.keys.size();
  TRY(const bool done, scan_rows());
  dense_ = scanned_.found.keys.size() >= found_before + dense_slice_rows;
  return done;
}

Result<bool> CandidateFinder::read_entries(KeyValueStore::Iterator& entries) {
  Bytes target;
  for (size_t steps = 0; entries.valid() && steps < entry_slice_steps;) {
    steps += steps_for_bytes(entries.key().size());
    TRY(const IndexEntry entry, IndexEntry::decode(entries.key(), entries.value()));
    const std::optional<BytesView> wanted = first_wanted(entry.listed);
    const bool term_has_more = wanted && listed_.wants(*wanted);
    if (term_has_more && *wanted == entry.listed) {
      listed_.add(entry.listed, entry.term, request_.row_limit);
      entries.next();
      continue;
    }
    target = prefix_;
    target += entry.term;
    if (term_has_more)
      target += *wanted;
    else
      target = after_prefix(target);
    skip_to(entries, target);
  }
  TRY_STATUS(entries.status());
  return !entries.valid();
}

Result<bool> CandidateFinder::scan_rows() {
  if (!rows_) {
    rows_.emplace(store_.iterate({ranges_.front().from, ranges_.back().to, false}));
    rows_->seek_first();
  }
  KeyValueStore::Iterator& rows = *rows_;
  Bytes& next = scanned_.found.next;
  next.clear();
  for (size_t steps = 0; rows.valid() && next.empty();) {
    if (const BytesView wanted = first_wanted(rows.key()).value(); wanted != rows.key()) {
      rows.seek(wanted);
      continue;
    }
    TRY(const KeyParts parts, split_key(rows.key()));
    const BytesView listed = maker_.lists_partitions() ? parts.prefix : rows.key();
    if (steps >= scan_slice_steps && listed > request_.ranges.front().from) {
      next = listed;
      return false;
    }
    steps += steps_for_bytes(rows.key().size() + rows.value().size());
    TRY(const std::vector<RowTerm> terms, maker_.terms_of(parts, rows.value()));
    if (request_.matches(terms)) scanned_.add(listed, {}, request_.row_limit);
    if (maker_.lists_partitions() && parts.place != Place::head)
      skip_to(rows, after_prefix(parts.prefix));
    else
      rows.next();
  }
  TRY_STATUS(rows.status());
  return true;
}

}  // namespace asterism::tables
