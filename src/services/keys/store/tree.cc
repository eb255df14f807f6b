#include "services/keys/store/tree.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

namespace {

constexpr size_t cached_pages_max = 1024;
constexpr uint64_t step_work = 4;

// Both write as ByteWriter does, and return the end.

char* put_number(char* at, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *at++ = static_cast<char>(number | 0x80);
  *at++ = static_cast<char>(number);
  return at;
}

char* put_sized(char* at, BytesView bytes) { return std::ranges::copy(bytes, put_number(at, bytes.size())).out; }

}  // namespace

// A page is the byte 1 for a leaf or 0, and its entries. Each has its sized key and its page as a varint; then its
// count in an inner page, or its sized value in a leaf unless that lies in a page.

void Tree::encode(const Page& page, Bytes& bytes) {
  size_t room = 1;
  for (const Entry& entry : page.entries) room += 3 * varint_bytes_max + entry.key.size() + entry.value.size();
  // Appending field by field would take most of a command's time.
  const size_t start = bytes.size();
  bytes.resize_and_overwrite(start + room, [&](char* data, size_t) {
    char* at = data + start;
    *at++ = static_cast<char>(page.is_leaf);
    for (const Entry& entry : page.entries) {
      at = put_number(put_sized(at, entry.key), entry.page);
      if (!page.is_leaf)
        at = put_number(at, entry.count);
      else if (entry.page == 0)
        at = put_sized(at, entry.value);
    }
    return static_cast<size_t>(at - data);
  });
}

Result<Tree::Page> Tree::decode(BytesView bytes) {
  ByteReader in(bytes);
  Page page{.is_leaf = in.u8() == 1};
  page.entries.reserve(std::min(page_entries_max, bytes.size() / 4) + 1);
  while (!in.at_end()) {
    Entry entry{.key = in.sized(), .page = in.varint()};
    if (!page.is_leaf)
      entry.count = in.varint();
    else if (entry.page == 0)
      entry.value = in.sized();
    page.entries.push_back(entry);
  }
  if (in.failed() || (!page.is_leaf && page.entries.empty()))
    return fail(ErrorCode::corrupt, "a page of a key is malformed");
  return page;
}

uint64_t Tree::count_in(const Page& page) {
  if (page.is_leaf) return page.entries.size();
  uint64_t count = 0;
  for (const Entry& entry : page.entries) count += entry.count;
  return count;
}

bool Tree::is_too_large(const Page& page) {
  // Each half of an inner page needs two children, or the tree would grow in height only.
  if (page.entries.size() < (page.is_leaf ? 2 : 4)) return false;
  size_t bytes = 0;
  for (const Entry& entry : page.entries) bytes += entry.key.size() + entry.value.size();
  return bytes > page_bytes_max || page.entries.size() > page_entries_max;
}

Status Tree::load(BytesView saved) {
  pages_.clear();
  kept_.clear();
  ByteReader in(keep(Bytes(saved)));
  number_ = in.varint();
  pages_made_ = in.varint();
  TRY(root_, decode(in.rest()));
  return {};
}

Status Tree::write_pages() {
  for (auto& [number, page] : pages_) {
    if (!std::exchange(page.is_changed, false)) continue;
    Bytes bytes;
    encode(page, bytes);
    TRY_STATUS(draft_->put(layout::page(number_, number), std::move(bytes)));
  }
  return {};
}

Status Tree::save(Bytes& out) {
  ByteWriter(out).varint(number_);
  ByteWriter(out).varint(pages_made_);
  encode(root_, out);
  return write_pages();
}

Status Tree::copy_pages() {
  if (number_ == 0) return {};
  std::vector<Item> copies;
  const Bytes from = layout::pages(std::exchange(number_, ++*counter_));
  Status held;
  TRY_STATUS(draft_->scan(from, end_of(from), [&](BytesView key, BytesView value) {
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

Result<Tree::Page*> Tree::page(uint64_t number) {
  if (const auto cached = pages_.find(number); cached != pages_.end()) return &cached->second;
  TRY(Bytes bytes, read(number));
  // Only long keys make a page so large that the bound on the cached pages is not enough.
  if (bytes.size() > 4 * page_bytes_max) TRY_STATUS(draft_->budget.hold(bytes.size()));
  TRY(Page decoded, decode(keep(std::move(bytes))));
  return &(pages_[number] = std::move(decoded));
}

/// Ends all paths.
Status Tree::begin_step() {
  if (pages_.size() > cached_pages_max) {
    Bytes saved;
    TRY_STATUS(save(saved));
    TRY_STATUS(load(saved));
  }
  return draft_->budget.spend(step_work);
}

uint64_t Tree::size() const { return count_in(root_); }

Result<Tree::Path> Tree::path_to_key(BytesView key) {
  TRY_STATUS(begin_step());
  Path path;
  Page* at = &root_;
  while (!at->is_leaf) {
    const auto child = std::ranges::upper_bound(at->entries.begin() + 1, at->entries.end(), key, {}, &Entry::key) - 1;
    for (auto before = at->entries.begin(); before != child; ++before) path.rank += before->count;
    path.steps.push_back({at, static_cast<size_t>(child - at->entries.begin())});
    TRY(at, page(child->page));
  }
  const auto place = std::ranges::lower_bound(at->entries, key, {}, &Entry::key);
  path.steps.push_back({at, static_cast<size_t>(place - at->entries.begin())});
  path.rank += path.steps.back().index;
  path.is_found = place != at->entries.end() && place->key == key;
  return path;
}

/// The rank may be the size.
Result<Tree::Path> Tree::path_to_rank(uint64_t rank) {
  TRY_STATUS(begin_step());
  Path path{.rank = rank};
  Page* at = &root_;
  while (!at->is_leaf) {
    size_t index = 0;
    while (index + 1 < at->entries.size() && rank >= at->entries[index].count) rank -= at->entries[index++].count;
    path.steps.push_back({at, index});
    TRY(at, page(at->entries[index].page));
  }
  ASSERT(rank <= at->entries.size());
  path.steps.push_back({at, rank});
  path.is_found = rank < at->entries.size();
  return path;
}

Result<Bytes> Tree::value_of(const Entry& entry) { return entry.page == 0 ? Bytes(entry.value) : read(entry.page); }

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
    const auto [leaf, first] = path.steps.back();
    const uint64_t count = std::min(to - from, is_forward ? leaf->entries.size() - first : first + 1);
    for (size_t i = 0; i < count; ++i) {
      const Entry& entry = leaf->entries[is_forward ? first + i : first - i];
      TRY_STATUS(draft_->budget.spend(1));
      Bytes long_value;
      if (entry.page != 0) {
        TRY(long_value, read(entry.page));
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
    items.push_back({Bytes(key), Bytes(value)});
    return (held = draft_->budget.hold(key.size() + value.size())).has_value();
  };
  TRY_STATUS(visit(from, to, add, direction));
  TRY_STATUS(held);
  return items;
}

Result<uint64_t> Tree::rank_of(BytesView key) {
  TRY(const Path path, path_to_key(key));
  return path.rank;
}

Result<std::optional<Bytes>> Tree::get(BytesView key) {
  TRY(const Path path, path_to_key(key));
  if (!path.is_found) return std::nullopt;
  return value_of(path.entry());
}

Status Tree::set_value(Entry& entry, BytesView value) {
  if (value.size() > inline_value_bytes_max) {
    if (entry.page == 0) entry.page = new_page_number();
    entry.value = {};
    return draft_->put(layout::page(number_, entry.page), Bytes(value));
  }
  entry.value = value.empty() ? BytesView() : keep(Bytes(value));
  return entry.page == 0 ? Status() : draft_->put(layout::page(number_, std::exchange(entry.page, 0)), std::nullopt);
}

/// Moves the upper part of the page to a new one, and returns the entry for that.
Tree::Entry Tree::split(Page& page, size_t changed_index) {
  size_t first_moved = page.entries.size() / 2;
  // Entries that are added at one end leave full leaves behind.
  if (page.is_leaf && changed_index + 1 == page.entries.size()) first_moved = changed_index;
  if (page.is_leaf && changed_index == 0) first_moved = 1;
  const uint64_t number = new_page_number();
  Page& upper = pages_[number] = {.is_leaf = page.is_leaf, .is_changed = true};
  upper.entries.assign(page.entries.begin() + static_cast<ptrdiff_t>(first_moved), page.entries.end());
  page.entries.resize(first_moved);

  BytesView bound = upper.entries.front().key;
  if (page.is_leaf) {
    const auto common = std::ranges::mismatch(bound, page.entries.back().key).in1 - bound.begin();
    bound = bound.substr(0, static_cast<size_t>(common) + 1);
  }
  return {.key = bound, .page = number, .count = count_in(upper)};
}

void Tree::split_upwards(Path& path) {
  for (size_t level = path.steps.size() - 1; is_too_large(*path.steps[level].page); --level) {
    const Entry upper = split(*path.steps[level].page, path.steps[level].index);
    if (level == 0) {
      const Entry lower{.key = {}, .page = new_page_number(), .count = count_in(root_)};
      root_.is_changed = true;
      pages_[lower.page] = std::exchange(root_, {.is_leaf = false, .entries = {lower, upper}});
      return;
    }
    const auto [parent, index] = path.steps[level - 1];
    parent->entries[index].count -= upper.count;
    parent->entries.insert(parent->entries.begin() + static_cast<ptrdiff_t>(index) + 1, upper);
    parent->is_changed = true;
  }
}

Status Tree::insert_at(Path& path, BytesView key, BytesView value) {
  Entry entry{.key = key.empty() ? BytesView() : keep(Bytes(key))};
  TRY_STATUS(set_value(entry, value));
  for (const auto [page, index] : path.steps) {
    page->is_changed = true;
    if (page->is_leaf)
      page->entries.insert(page->entries.begin() + static_cast<ptrdiff_t>(index), entry);
    else
      ++page->entries[index].count;
  }
  split_upwards(path);
  return draft_->budget.spend_on_bytes(key.size());
}

Status Tree::replace_at(Path& path, BytesView value) {
  ASSERT(path.is_found);
  TRY_STATUS(set_value(path.entry(), value));
  path.steps.back().page->is_changed = true;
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

/// Erases entries of one leaf, and the pages that become empty. Others are not merged: each has an entry at least.
Status Tree::erase_at(Path& path, size_t count) {
  const auto [leaf, index] = path.steps.back();
  const auto erased = std::span(leaf->entries).subspan(index, count);
  for (Entry& entry : erased) TRY_STATUS(set_value(entry, {}));
  const auto first = leaf->entries.begin() + static_cast<ptrdiff_t>(index);
  leaf->entries.erase(first, first + static_cast<ptrdiff_t>(count));
  leaf->is_changed = true;

  const auto free_page = [this](uint64_t number) {
    pages_.erase(number);
    return draft_->put(layout::page(number_, number), std::nullopt);
  };
  for (auto step = path.steps.rbegin() + 1; step != path.steps.rend(); ++step) {
    const auto child = step->page->entries.begin() + static_cast<ptrdiff_t>(step->index);
    step->page->is_changed = true;
    child->count -= count;
    if (child->count > 0) continue;
    TRY_STATUS(free_page(child->page));
    step->page->entries.erase(child);
  }
  while (!root_.is_leaf && root_.entries.size() == 1) {
    const uint64_t only_child = root_.entries[0].page;
    TRY(Page* const child, page(only_child));
    root_ = std::move(*child);
    TRY_STATUS(free_page(only_child));
  }
  return {};
}

Status Tree::erase(uint64_t from, uint64_t to) {
  while (from < to) {
    TRY(Path path, path_to_rank(from));
    ASSERT(path.is_found);
    const size_t count = std::min(to - from, path.steps.back().page->entries.size() - path.steps.back().index);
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
