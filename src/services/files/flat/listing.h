// A page of a flat bucket's keys or versions: each group's own, and the merge of them all. Pure.
#pragma once

#include "services/files/flat/records.h"

namespace asterism::flat {

/// Empty if the key has no delimiter behind the prefix.
BytesView common_prefix_of(const ObjectQuestion::List& wanted, BytesView key);

/// Lists this group's part of the page. The cost depends only on the entries that are returned.
Status list_keys(const OrderedMap& map, uint64_t bucket, const ObjectQuestion::List& wanted, Answer& out);

/// Builds a page from rounds, in each of which every group answers the same question. A group is asked for little more
/// than its share of the page, and for twice as much in each further round.
class PageMerger {
 public:
  PageMerger(ObjectQuestion::List wanted, size_t groups);

  bool is_done() const { return is_done_; }
  const ObjectQuestion::List& question() const { return question_; }
  void add_round(std::vector<Answer> answers);
  Answer finish() { return std::move(page_); }

 private:
  const uint32_t max_;
  ObjectQuestion::List question_;
  Answer page_;
  bool is_done_ = false;
};

/// Returns the first `max` entries of whole pages that answer the same question. A key in several pages counts once.
Answer merge_pages(std::vector<Answer> pages, uint32_t max);
/// The first `max` of the uploads that all groups have listed.
Answer merge_uploads(std::vector<Answer> answers, uint32_t max);

}  // namespace asterism::flat
