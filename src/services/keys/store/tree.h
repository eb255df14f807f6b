// The members of one Redis key: a B+ tree whose inner pages count the entries below them. So an entry is found by its
// key or by its rank in logarithmic time, and with point reads alone, which pass no tombstones of the store. Pure.
#pragma once

#include <forward_list>

#include "services/keys/store/draft.h"

namespace asterism::keys {

/// A tree is either ordered by its keys, or a list whose keys are all empty. Changes reach the draft by save(). Ranks
/// count from 0 and must lie within the tree. Errors of all calls: those of the draft; corrupt.
class Tree {
 public:
  static constexpr size_t page_bytes_max = 2048, page_entries_max = 128;
  /// A longer value lies in a record of its own, so that it is written once.
  static constexpr size_t inline_value_bytes_max = 256;

  struct Item {
    Bytes key, value;
  };
  enum class Direction : uint8_t { forward, backward };
  /// Says whether to go on. It must not use the tree.
  using Visit = std::function<bool(BytesView key, BytesView value)>;

  /// An empty one. `counter` gives it a number when it outgrows its root. Both must outlive it.
  Tree(Draft& draft, uint64_t& counter) : draft_(&draft), counter_(&counter) {}
  Tree(Tree&&) = default;
  Tree& operator=(Tree&&) = default;

  /// Takes what save() has written.
  Status load(BytesView saved);
  /// Writes the changed pages, and appends the root to `out`, for the key's record.
  Status save(Bytes& out);
  /// The number under which its pages lie. 0: it has none.
  uint64_t number() const { return number_; }
  /// How many pages and long values it has ever had.
  uint64_t pages_made() const { return pages_made_; }
  /// Gives it another number, with copies of its pages. It must have no unsaved changes.
  Status copy_pages();

  uint64_t size() const;
  Result<Item> at(uint64_t rank);
  /// The entries with ranks in [from, to).
  Status visit(uint64_t from, uint64_t to, const Visit& visit, Direction direction = Direction::forward);
  /// The same entries, held against the budget.
  Result<std::vector<Item>> gather(uint64_t from, uint64_t to, Direction direction = Direction::forward);
  Status erase(uint64_t from, uint64_t to);
  Status replace(uint64_t rank, BytesView value);

  // Of a list.

  Status insert(uint64_t rank, BytesView value);

  // Of an ordered tree.

  /// The number of entries before the key.
  Result<uint64_t> rank_of(BytesView key);
  Result<std::optional<Bytes>> get(BytesView key);
  /// Whether the key is new.
  Result<bool> put(BytesView key, BytesView value);
  /// Whether the key was there.
  Result<bool> remove(BytesView key);

 private:
  struct Entry {
    BytesView key;       // in an inner page: no key of the child is lower; unused in its first entry
    BytesView value{};   // in a leaf, if `page` is 0
    uint64_t page = 0;   // the child, or the record of a long value
    uint64_t count = 1;  // of the entries below
  };
  struct Page {
    bool is_leaf = true, is_changed = false;
    std::vector<Entry> entries{};
  };
  struct Step {
    Page* page;
    size_t index;
  };
  /// From the root to a place in a leaf.
  struct Path {
    std::vector<Step> steps{};
    uint64_t rank = 0;
    bool is_found = false;

    Entry& entry() const { return steps.back().page->entries[steps.back().index]; }
  };

  static void encode(const Page& page, Bytes& out);
  static Result<Page> decode(BytesView bytes);
  static uint64_t count_in(const Page& page);
  static bool is_too_large(const Page& page);

  BytesView keep(Bytes bytes) { return kept_.emplace_front(std::move(bytes)); }
  uint64_t new_page_number();
  Result<Bytes> read(uint64_t page);
  Result<Page*> page(uint64_t number);
  Status write_pages();
  Status begin_step();
  Result<Path> path_to_key(BytesView key);
  Result<Path> path_to_rank(uint64_t rank);
  Result<Bytes> value_of(const Entry& entry);
  Status set_value(Entry& entry, BytesView value);
  Status insert_at(Path& path, BytesView key, BytesView value);
  Status replace_at(Path& path, BytesView value);
  Status erase_at(Path& path, size_t count);
  void split_upwards(Path& path);
  Entry split(Page& page, size_t changed_index);

  Draft* draft_;
  uint64_t* counter_;
  uint64_t number_ = 0, pages_made_ = 0;
  Page root_;
  std::map<uint64_t, Page> pages_;  // those that were read or made
  std::forward_list<Bytes> kept_;   // what the entries of all these pages view
};

}  // namespace asterism::keys
