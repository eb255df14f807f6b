// The members of one Redis key: a B+ tree whose inner pages count the entries below them. So an entry is found by its
// key or by its rank in logarithmic time, and with point reads alone, which pass no tombstones of the store. Pure.
#pragma once

#include "services/keys/store/draft.h"
#include "services/keys/store/page.h"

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
  /// The thread keeps some of its decoded pages for the next command.
  ~Tree();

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

  uint64_t size() const { return root_.page.count(); }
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
  struct Node {
    Page page{};
    bool is_changed = false;
  };
  struct Step {
    Node* node;
    size_t index;
  };
  /// From the root to a place in a leaf.
  struct Path {
    std::vector<Step> steps{};
    bool is_found = false;

    Page& leaf() const { return steps.back().node->page; }
    Page::Entry entry() const { return leaf().at(steps.back().index); }
  };

  uint64_t new_page_number();
  Result<Bytes> read(uint64_t page);
  Result<Node*> node(uint64_t number);
  Status write_pages();
  Result<Path> begin_path();
  Result<Path> path_to_key(BytesView key);
  Result<Path> path_to_rank(uint64_t rank);
  Result<Bytes> value_of(const Page::Entry& entry);
  Status free_value(Page::Entry& entry);
  Status set_large_value(Page::Entry& entry, BytesView value);
  Status set_value(Page::Entry& entry, BytesView value);
  Status insert_at(Path& path, BytesView key, BytesView value);
  Status replace_at(Path& path, BytesView value);
  Status erase_at(Path& path, size_t count);
  Status free_page(uint64_t number);
  void split_upwards(Path& path);
  Page::Entry split(Page& page, size_t changed_index);

  Draft* draft_;
  uint64_t* counter_;
  uint64_t number_ = 0, pages_made_ = 0;
  Node root_;
  std::map<uint64_t, Node> nodes_;  // those that were read or made
};

}  // namespace asterism::keys
