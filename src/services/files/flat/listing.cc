#include "services/files/flat/listing.h"

#include <algorithm>
#include <ranges>

#include "engine/base/assert.h"

namespace asterism::flat {

namespace {

using Listed = ObjectAnswer::Listed;

class GroupListing {
 public:
  GroupListing(const OrderedMap& map, uint64_t bucket, const ObjectQuestion::List& wanted, Answer& out)
      : map_(map), bucket_(bucket), wanted_(wanted), out_(out) {}

  Status run() {
    if (wanted_.prefix().contains('\0')) return {};
    TRY(next_, first_key());
    const Bytes end = stored(wanted_.prefix()) + past_all_keys;
    // A common prefix ends one scan, and the next begins behind it.
    while (!next_.empty() && next_ < end) {
      const Bytes from = std::exchange(next_, {});
      TRY_STATUS(map_.scan(from, end, [this](BytesView key, BytesView value) { return visit(key, value); }));
      TRY_STATUS(status_);
    }
    return mark_noncurrent();
  }

 private:
  Bytes stored(BytesView key) const { return names::key_of(wanted_.with_versions() ? 'V' : 'C', bucket_, key); }

  Result<Bytes> first_key() const {
    Bytes first = stored(wanted_.prefix());
    const Bytes& after = wanted_.after();
    if (after.empty()) return first;
    if (const BytesView common = common_prefix_of(wanted_, after); !common.empty())
      return stored(common) + past_all_keys;
    if (!wanted_.with_versions() || !wanted_.has_after_version()) return std::max(first, stored(after) + '\1');
    uint64_t number = wanted_.after_version();
    if (number == null_version) {
      TRY(const KeyHead head, read_head(map_, bucket_, after));
      // Where it was deleted, its place is unknown: no version of the key is left out.
      number = head.null_number() != 0 ? head.null_number() : UINT64_MAX;
    }
    return std::max(first, version_key(bucket_, after, number) + '\0');
  }

  bool visit(BytesView stored_key, BytesView value) {
    auto& page = *out_.mutable_object()->mutable_listed();
    if (static_cast<size_t>(page.size()) >= std::min<size_t>(wanted_.max(), Names::page_entries_max)) {
      out_.set_more(true);
      return false;
    }
    const BytesView key = wanted_.with_versions() ? key_of_version(stored_key) : stored_key.substr(names::name_begin);
    Listed& listed = *page.Add();
    if (const BytesView common = common_prefix_of(wanted_, key); !common.empty()) {
      listed.set_key(Bytes(common));
      listed.set_is_prefix(true);
      next_ = stored(common) + past_all_keys;
      return false;
    }
    listed.set_key(Bytes(key));
    status_ = wanted_.with_versions() ? describe_version(stored_key, value, listed)
                                      : describe_head(stored_key, value, listed);
    return status_.has_value();
  }

  static Status describe_head(BytesView stored_key, BytesView value, Listed& listed) {
    TRY(const KeyHead head, decode_record<KeyHead>(stored_key, value));
    listed.set_etag(head.etag());
    listed.set_bytes(head.bytes());
    listed.set_modified_us(head.modified_us());
    listed.set_number(head.latest());
    listed.set_is_null(head.latest() == head.null_number());
    return {};
  }

  static Status describe_version(BytesView stored_key, BytesView value, Listed& listed) {
    TRY(const ObjectVersion version, decode_record<ObjectVersion>(stored_key, value));
    listed.set_etag(Bytes(etag_of(version)));
    listed.set_bytes(version.bytes());
    listed.set_modified_us(version.modified_us());
    listed.set_number(version.number());
    listed.set_is_null(version.is_null());
    listed.set_is_marker(version.is_marker());
    return {};
  }

  Status mark_noncurrent() {
    if (!wanted_.with_versions()) return {};
    const Listed* before = nullptr;
    for (Listed& listed : *out_.mutable_object()->mutable_listed()) {
      if (before != nullptr) listed.set_is_noncurrent(before->key() == listed.key());
      if (before == nullptr && listed.key() == wanted_.after()) {
        TRY(const KeyHead head, read_head(map_, bucket_, listed.key()));
        listed.set_is_noncurrent(head.latest() != listed.number());
      }
      before = &listed;
    }
    return {};
  }

  const OrderedMap& map_;
  const uint64_t bucket_;
  const ObjectQuestion::List& wanted_;
  Answer& out_;
  Bytes next_;  // where the next scan begins; empty: there is none
  Status status_;
};

bool comes_before(const Listed* one, const Listed* other) {
  return one->key() != other->key() ? one->key() < other->key() : one->number() > other->number();
}

}  // namespace

BytesView common_prefix_of(const ObjectQuestion::List& wanted, BytesView key) {
  if (wanted.delimiter().empty() || !key.starts_with(wanted.prefix())) return {};
  const size_t at = key.find(wanted.delimiter(), wanted.prefix().size());
  return at == key.npos ? BytesView() : key.substr(0, at + wanted.delimiter().size());
}

Status list_keys(const OrderedMap& map, uint64_t bucket, const ObjectQuestion::List& wanted, Answer& out) {
  return GroupListing(map, bucket, wanted, out).run();
}

PageMerger::PageMerger(ObjectQuestion::List wanted, size_t groups)
    : max_(std::min<uint32_t>(wanted.max(), Names::page_entries_max)), question_(std::move(wanted)) {
  // With these, few pages need a second round.
  constexpr size_t spare_keys = 8;
  question_.set_max(static_cast<uint32_t>(std::min<size_t>(max_, max_ * 3 / 2 / groups + spare_keys)));
}

void PageMerger::add_round(std::vector<Answer> answers) {
  ASSERT(!is_done_);
  std::vector<Listed*> all;
  // Up to it the round has everything. Null: no group has more.
  const Listed* horizon = nullptr;
  bool more = false;
  for (Answer& answer : answers) {
    auto& listed = *answer.mutable_object()->mutable_listed();
    for (Listed& each : listed) all.push_back(&each);
    more |= answer.more();
    if (answer.more() && !listed.empty() && (horizon == nullptr || comes_before(all.back(), horizon)))
      horizon = all.back();
  }
  std::ranges::sort(all, comes_before);
  const auto is_same = [](const Listed* one, const Listed* other) { return !comes_before(one, other); };
  all.erase(std::unique(all.begin(), all.end(), is_same), all.end());
  const auto known_end = horizon != nullptr ? std::ranges::upper_bound(all, horizon, comes_before) : all.end();

  auto& page = *page_.mutable_object()->mutable_listed();
  auto next = all.begin();
  for (; next != known_end && static_cast<uint32_t>(page.size()) < max_; ++next) *page.Add() = std::move(**next);
  page_.set_more(more || next != all.end());
  is_done_ = !page_.more() || static_cast<uint32_t>(page.size()) == max_;
  if (is_done_) return;
  const Listed& last = *page.rbegin();
  question_.set_after(last.key());
  question_.set_after_version(last.number());
  question_.set_max(std::min(2 * question_.max(), max_ - static_cast<uint32_t>(page.size())));
}

Answer merge_pages(std::vector<Answer> pages, uint32_t max) {
  std::map<Bytes, Listed*> by_key;
  Answer merged;
  for (Answer& page : pages) {
    for (Listed& listed : *page.mutable_object()->mutable_listed()) by_key[listed.key()] = &listed;
    if (page.more()) merged.set_more(true);
  }
  if (by_key.size() > max) merged.set_more(true);
  for (const auto& [key, listed] : by_key | std::views::take(max))
    *merged.mutable_object()->add_listed() = std::move(*listed);
  return merged;
}

Answer merge_uploads(std::vector<Answer> answers, uint32_t max) {
  std::vector<files::proto::Upload*> all;
  Answer page;
  for (Answer& answer : answers) {
    for (auto& upload : *answer.mutable_object()->mutable_uploads()) all.push_back(&upload);
    if (answer.more()) page.set_more(true);
  }
  std::ranges::sort(all, {}, [](const auto* upload) { return std::tie(upload->key(), upload->id()); });
  if (all.size() > max) page.set_more(true);
  all.resize(std::min<size_t>(all.size(), max));
  for (auto* upload : all) *page.mutable_object()->add_uploads() = std::move(*upload);
  return page;
}

}  // namespace asterism::flat
