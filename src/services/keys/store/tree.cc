#include "services/keys/store/tree.h"

#include <algorithm>
#include <array>

#include "engine/base/assert.h"
#include "engine/base/large_bytes.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

namespace {

constexpr size_t cached_pages_max = 1024;
constexpr uint64_t step_work = 4;
constexpr size_t usual_height_max = 4;

/// The records of a long value, which have consecutive numbers. In a leaf's entry the bits of `page` from
/// `count_shift` on say how many follow the first.
struct ValueRecords {
  static constexpr size_t bytes_each = 1 << 20;
  static constexpr unsigned count_shift = 48;

  uint64_t first = 0, count = 0;

  static ValueRecords in(uint64_t page) {
    return {.first = page % (uint64_t{1} << count_shift), .count = page == 0 ? 0 : 1 + (page >> count_shift)};
  }
  uint64_t page() const { return first | (count - 1) << count_shift; }
};

bool is_too_large(const Page& page) {
  // Each half of an inner page needs two children, or the tree would grow in height only.
  if (page.size() < (page.is_leaf() ? 2 : 4)) return false;
  return page.content_bytes() > Tree::page_bytes_max || page.size() > Tree::page_entries_max;
}

/// Returns the entry.
Page::Entry add_to_count(Page& inner, size_t index, int64_t count) {
  Page::Entry entry = inner.at(index);
  entry.key = {};
  entry.count += count;
  inner.replace(index, entry);
  return entry;
}

/// Where the thread keeps a page for the next command on its tree. The root has the number 0.
Page& kept_page(uint64_t tree, uint64_t number) {
  thread_local std::array<Page, 128> pages;
  return pages[(tree * 31 + number) % pages.size()];
}

/// Comparing the bytes takes a fraction of the time of decoding them, and so no kept page can be out of date.
Result<Page> decode_page(uint64_t tree, uint64_t number, Bytes bytes) {
  Page& kept = kept_page(tree, number);
  if (kept.size() > 0 && kept.bytes() == bytes) return std::exchange(kept, Page());
  return Page::decode(std::move(bytes));
}

void keep_page(uint64_t tree, uint64_t number, Page& page) {
  const bool is_small = page.bytes().capacity() <= 4 * Tree::page_bytes_max;
  if (page.size() > 0 && is_small) std::swap(kept_page(tree, number), page);
}

}  // namespace

Tree::~Tree() {
  if (number_ == 0) return;  // its only page is small
  keep_page(number_, 0, root_.page);
  // One short path is that to the end of a list. Other leaves are seldom used twice in a row.
  for (auto& [number, node] : nodes_)
    if (!node.page.is_leaf() || nodes_.size() <= 2) keep_page(number_, number, node.page);
}

Status Tree::load(BytesView saved) {
  nodes_.clear();
  ByteReader in(saved);
  number_ = in.varint();
  pages_made_ = in.varint();
  TRY(root_.page, decode_page(number_, 0, Bytes(in.rest())));
  return {};
}

Status Tree::write_pages() {
  for (auto& [number, node] : nodes_)
    if (std::exchange(node.is_changed, false))
      TRY_STATUS(draft_->put(layout::page(number_, number), node.page.bytes()));
  return {};
}

Status Tree::save(Bytes& out) {
  out.reserve(out.size() + 2 * varint_bytes_max + root_.page.bytes().size());
  ByteWriter(out).varint(number_);
  ByteWriter(out).varint(pages_made_);
  out += root_.page.bytes();
  return write_pages();
}

Status Tree::copy_pages() {
  if (number_ == 0) return {};
  std::vector<Item> copies;
  const Bytes from = layout::pages(std::exchange(number_, ++*counter_));
  Status held;
  TRY_STATUS(draft_->scan(from, after_prefix(from), [&](BytesView key, BytesView value) {
    copies.push_back({layout::page(number_, layout::number_in(key, 1)), Bytes(value)});
    return (held = draft_->budget.hold(value.size())).has_value();
  }));
  TRY_STATUS(held);
  for (Item& copy : copies) TRY_STATUS(draft_->put(std::move(copy.key), std::move(copy.value)));
  return {};
}

uint64_t Tree::new_page_number() {
  if (number_ == 0) number_ = ++*counter_;
  return ++pages_made_;
}

Result<Bytes> Tree::read(uint64_t page) {
  TRY(std::optional<Bytes> bytes, draft_->get(layout::page(number_, page)));
  if (!bytes) return fail(ErrorCode::corrupt, "page {} of tree {} is missing", page, number_);
  return std::move(*bytes);
}

Result<Tree::Node*> Tree::node(uint64_t number) {
  if (const auto cached = nodes_.find(number); cached != nodes_.end()) return &cached->second;
  TRY(Bytes bytes, read(number));
  // Only long keys make a page so large that the bound on the cached pages is not enough.
  if (bytes.size() > 4 * page_bytes_max) TRY_STATUS(draft_->budget.hold(bytes.size()));
  TRY(Page decoded, decode_page(number_, number, std::move(bytes)));
  return &nodes_.try_emplace(number, std::move(decoded)).first->second;
}

/// Ends all other paths.
Result<Tree::Path> Tree::begin_path() {
  if (nodes_.size() > cached_pages_max) {
    TRY_STATUS(write_pages());
    nodes_.clear();
  }
  TRY_STATUS(draft_->budget.spend(step_work));
  Path path;
  path.steps.reserve(usual_height_max);
  return path;
}

Result<Tree::Path> Tree::path_to_key(BytesView key) {
  TRY(Path path, begin_path());
  Node* at = &root_;
  while (!at->page.is_leaf()) {
    path.steps.push_back({at, at->page.child_for(key)});
    TRY(at, node(at->page.at(path.steps.back().index).page));
  }
  const size_t place = at->page.place_of(key);
  path.steps.push_back({at, place});
  path.is_found = place < at->page.size() && at->page.key(place) == key;
  return path;
}

/// The rank may be the size.
Result<Tree::Path> Tree::path_to_rank(uint64_t rank) {
  TRY(Path path, begin_path());
  Node* at = &root_;
  while (!at->page.is_leaf()) {
    const Page::Child child = at->page.child_with_rank(rank);
    rank -= child.entries_before;
    path.steps.push_back({at, child.index});
    TRY(at, node(at->page.at(child.index).page));
  }
  ASSERT(rank <= at->page.size());
  path.steps.push_back({at, rank});
  path.is_found = rank < at->page.size();
  return path;
}

Result<Bytes> Tree::value_of(const Page::Entry& entry) {
  if (entry.page == 0) return Bytes(entry.value);
  const ValueRecords records = ValueRecords::in(entry.page);
  if (records.count == 1) return read(records.first);
  Bytes value;
  value.reserve(records.count * ValueRecords::bytes_each);
  for (uint64_t i = 0; i < records.count; ++i) {
    TRY(const Bytes piece, read(records.first + i));
    value += piece;
  }
  return value;
}

Result<Tree::Item> Tree::at(uint64_t rank) {
  TRY(const Path path, path_to_rank(rank));
  ASSERT(path.is_found);
  TRY(Bytes value, value_of(path.entry()));
  TRY_STATUS(draft_->budget.spend_on_bytes(path.entry().key.size()));
  return Item{Bytes(path.entry().key), std::move(value)};
}

Status Tree::visit(uint64_t from, uint64_t to, const Visit& visit, Direction direction) {
  const bool is_forward = direction == Direction::forward;
  while (from < to) {
    TRY(const Path path, path_to_rank(is_forward ? from : to - 1));
    ASSERT(path.is_found);
    const Page& leaf = path.leaf();
    const size_t first = path.steps.back().index;
    const uint64_t count = std::min(to - from, is_forward ? leaf.size() - first : first + 1);
    for (size_t i = 0; i < count; ++i) {
      const Page::Entry entry = leaf.at(is_forward ? first + i : first - i);
      TRY_STATUS(draft_->budget.spend(1));
      Bytes long_value;
      if (entry.page != 0) {
        TRY(long_value, value_of(entry));
      }
      if (!visit(entry.key, entry.page != 0 ? long_value : entry.value)) return {};
    }
    is_forward ? from += count : to -= count;
  }
  return {};
}

Result<std::vector<Tree::Item>> Tree::gather(uint64_t from, uint64_t to, Direction direction) {
  std::vector<Item> items;
  // Growing would move all of them without giving way.
  items.reserve(std::min(to - std::min(from, to), held_bytes_max / sizeof(Item)));
  Status held;
  const auto add = [&](BytesView key, BytesView value) {
    items.push_back({Bytes(key), copy_in_slices(value)});
    return (held = draft_->budget.hold(key.size() + value.size())).has_value();
  };
  TRY_STATUS(visit(from, to, add, direction));
  TRY_STATUS(held);
  return items;
}

Result<uint64_t> Tree::rank_of(BytesView key) {
  TRY(const Path path, path_to_key(key));
  uint64_t rank = 0;
  for (const auto [node, index] : path.steps) rank += node->page.entries_before(index);
  return rank;
}

Result<std::optional<Bytes>> Tree::get(BytesView key) {
  TRY(const Path path, path_to_key(key));
  if (!path.is_found) return std::nullopt;
  return value_of(path.entry());
}

Status Tree::free_value(Page::Entry& entry) {
  const ValueRecords records = ValueRecords::in(std::exchange(entry.page, 0));
  for (uint64_t i = 0; i < records.count; ++i)
    TRY_STATUS(draft_->put(layout::page(number_, records.first + i), std::nullopt));
  return {};
}

Status Tree::set_large_value(Page::Entry& entry, BytesView value) {
  TRY_STATUS(free_value(entry));
  ValueRecords records{.first = pages_made_ + 1};
  for (size_t offset = 0; offset < value.size(); offset += ValueRecords::bytes_each, ++records.count) {
    const uint64_t number = new_page_number();
    TRY_STATUS(draft_->put(layout::page(number_, number), Bytes(value.substr(offset, ValueRecords::bytes_each))));
  }
  entry.page = records.page();
  entry.value = {};
  return {};
}

/// The entry then views the value.
Status Tree::set_value(Page::Entry& entry, BytesView value) {
  if (value.size() > inline_value_bytes_max) {
    if (value.size() > ValueRecords::bytes_each && draft_->budget.is_large) return set_large_value(entry, value);
    if (ValueRecords::in(entry.page).count > 1) TRY_STATUS(free_value(entry));
    if (entry.page == 0) entry.page = new_page_number();
    entry.value = {};
    return draft_->put(layout::page(number_, entry.page), Bytes(value));
  }
  entry.value = value;
  return entry.page == 0 ? Status() : free_value(entry);
}

/// Moves the upper part of the page to a new one, and returns the entry for that.
Page::Entry Tree::split(Page& page, size_t changed_index) {
  size_t first_moved = page.size() / 2;
  // Entries that are added at one end leave full leaves behind.
  if (page.is_leaf() && changed_index + 1 == page.size()) first_moved = changed_index;
  if (page.is_leaf() && changed_index == 0) first_moved = 1;
  const uint64_t number = new_page_number();
  const Page& upper = (nodes_[number] = {.page = page.split(first_moved), .is_changed = true}).page;

  BytesView bound = upper.key(0);
  if (page.is_leaf()) {
    const auto common = std::ranges::mismatch(bound, page.key(page.size() - 1)).in1 - bound.begin();
    bound = bound.substr(0, static_cast<size_t>(common) + 1);
  }
  return {.key = bound, .page = number, .count = upper.count()};
}

void Tree::split_upwards(Path& path) {
  for (size_t level = path.steps.size() - 1; is_too_large(path.steps[level].node->page); --level) {
    const Page::Entry upper = split(path.steps[level].node->page, path.steps[level].index);
    if (level == 0) {
      const Page::Entry lower{.page = new_page_number(), .count = root_.page.count()};
      nodes_[lower.page] = {.page = std::exchange(root_.page, Page(false)), .is_changed = true};
      root_.page.insert(0, lower);
      root_.page.insert(1, upper);
      return;
    }
    const auto [parent, index] = path.steps[level - 1];
    add_to_count(parent->page, index, -static_cast<int64_t>(upper.count));
    parent->page.insert(index + 1, upper);
    parent->is_changed = true;
  }
}

Status Tree::insert_at(Path& path, BytesView key, BytesView value) {
  // A page must fit into a message between nodes. The number leaves room for what is stored before a name.
  if (key.size() > request_bytes_max + 1024 && draft_->budget.is_large)
    return fail(ErrorCode::too_large, "a field's name or a member of a set has at most {} MiB; nothing was changed",
                request_bytes_max >> 20);
  Page::Entry entry{.key = key};
  TRY_STATUS(set_value(entry, value));
  for (const auto [node, index] : path.steps) {
    node->is_changed = true;
    if (node->page.is_leaf())
      node->page.insert(index, entry);
    else
      add_to_count(node->page, index, +1);
  }
  split_upwards(path);
  return draft_->budget.spend_on_bytes(key.size());
}

Status Tree::replace_at(Path& path, BytesView value) {
  ASSERT(path.is_found);
  Page::Entry entry{.page = path.entry().page};
  TRY_STATUS(set_value(entry, value));
  path.leaf().replace(path.steps.back().index, entry);
  path.steps.back().node->is_changed = true;
  split_upwards(path);
  return {};
}

Status Tree::insert(uint64_t rank, BytesView value) {
  TRY(Path path, path_to_rank(rank));
  return insert_at(path, {}, value);
}

Status Tree::replace(uint64_t rank, BytesView value) {
  TRY(Path path, path_to_rank(rank));
  return replace_at(path, value);
}

Result<bool> Tree::put(BytesView key, BytesView value) {
  TRY(Path path, path_to_key(key));
  TRY_STATUS(path.is_found ? replace_at(path, value) : insert_at(path, key, value));
  return !path.is_found;
}

Status Tree::free_page(uint64_t number) {
  nodes_.erase(number);
  return draft_->put(layout::page(number_, number), std::nullopt);
}

/// Erases entries of one leaf, and the pages that become empty. Others are not merged: each has an entry at least.
Status Tree::erase_at(Path& path, size_t count) {
  const auto [leaf, index] = path.steps.back();
  for (size_t erased = index; erased < index + count; ++erased) {
    Page::Entry entry = leaf->page.at(erased);
    TRY_STATUS(set_value(entry, {}));
  }
  leaf->page.erase(index, count);
  leaf->is_changed = true;

  for (auto step = path.steps.rbegin() + 1; step != path.steps.rend(); ++step) {
    step->node->is_changed = true;
    const Page::Entry child = add_to_count(step->node->page, step->index, -static_cast<int64_t>(count));
    if (child.count > 0) continue;
    TRY_STATUS(free_page(child.page));
    step->node->page.erase(step->index, 1);
  }
  while (!root_.page.is_leaf() && root_.page.size() == 1) {
    const uint64_t only_child = root_.page.at(0).page;
    TRY(Node* const child, node(only_child));
    root_.page = std::move(child->page);
    TRY_STATUS(free_page(only_child));
  }
  return {};
}

Status Tree::erase(uint64_t from, uint64_t to) {
  while (from < to) {
    TRY(Path path, path_to_rank(from));
    ASSERT(path.is_found);
    const size_t count = std::min(to - from, path.leaf().size() - path.steps.back().index);
    TRY_STATUS(erase_at(path, count));
    to -= count;
  }
  return {};
}

Result<bool> Tree::remove(BytesView key) {
  TRY(Path path, path_to_key(key));
  if (path.is_found) TRY_STATUS(erase_at(path, 1));
  return path.is_found;
}

}  // namespace asterism::keys
