// A tree of blocks and the chain in it: the valid branch with most work. The rules define the meaning of blocks.
#pragma once

#include <algorithm>
#include <concepts>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <type_traits>
#include <vector>

#include "engine/base/assert.h"
#include "engine/base/result.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

template <class Block>
struct BlockNode {
  Hash id;
  Block block;
  const BlockNode* parent = nullptr;  // only the first block has none
  uint64_t height = 0;
  uint256 work{};                // of the branch up to here
  std::optional<Error> error{};  // why no chain may contain it
};

/// The rules of a coin, with the state that its blocks change.
template <class T>
concept ChainRules = requires(T rules, const typename T::Block& block, const BlockNode<typename T::Block>& parent,
                              const typename T::Undo& undo, uint64_t now_s) {
  { rules.id(block) } -> std::same_as<Hash>;
  { rules.parent(block) } -> std::same_as<Hash>;
  { rules.work(block) } -> std::same_as<uint256>;
  /// What needs no state. A block that fails is forgotten, since another body may have the same id.
  { rules.check(block, parent, now_s) } -> std::same_as<Status>;
  /// Applies the block to the state that `parent` left, or fails and changes nothing. A block that fails is invalid
  /// forever.
  { rules.connect(block, parent) } -> std::same_as<Result<typename T::Undo>>;
  /// Takes the last connected block back.
  { rules.disconnect(block, undo) } -> std::same_as<void>;
};

/// Keeps all blocks in memory, or what `rules.keep(id, block)` returns of a block that passed its check, where the
/// rules have that. Nodes stay where they are as long as the chain does.
template <ChainRules Rules>
class Chain {
 public:
  using Block = typename Rules::Block;
  using Node = BlockNode<Block>;

  static constexpr size_t waiting_max = 64;

  /// How to get from one block to another: first disconnect, then connect, each in this order.
  struct Steps {
    std::vector<const Node*> disconnect;
    std::vector<const Node*> connect;
  };
  struct Added {
    bool is_waiting = false;  // for its parent, which is unknown
    Steps steps;              // that the chain has taken
  };

  /// The state of the rules is the one after `first`, which is neither checked nor connected.
  Chain(Rules rules, Block first) : rules_(std::move(rules)) {
    const Hash id = rules_.id(first);
    const uint256 work = rules_.work(first);
    nodes_.push_back({.id = id, .block = std::move(first), .work = work});
    by_id_[id] = best_ = &nodes_.back();
    connected_.push_back({best_, {}});
  }
  Chain(const Chain&) = delete;
  Chain& operator=(const Chain&) = delete;

  /// Adds a block that an earlier process had, after its parent, without a check. `error`: no chain may contain it.
  void restore(Block block, std::optional<Error> error) {
    const Node* parent = find(rules_.parent(block));
    ASSERT(parent != nullptr);
    if (!error) error = parent->error;
    const uint256 work = parent->work + rules_.work(block);
    const Hash id = rules_.id(block);
    nodes_.push_back({.id = id,
                      .block = std::move(block),
                      .parent = parent,
                      .height = parent->height + 1,
                      .work = work,
                      .error = std::move(error)});
    by_id_[id] = &nodes_.back();
    if (!nodes_.back().error && work > best_->work) best_ = &nodes_.back();
  }
  /// Once, after the last restore(): the state of the rules is the one after `tip`, and what undoes its blocks is with
  /// them too. Goes on to the best block.
  Steps resume(const Hash& tip)
    requires std::is_empty_v<typename Rules::Undo>
  {
    const Node* node = find(tip);
    ASSERT(node != nullptr && connected_.size() == 1);
    connected_.resize(node->height + 1, connected_[0]);
    for (; node->parent != nullptr; node = node->parent) connected_[node->height].node = node;
    return activate();
  }

  /// An error says why the block is refused; the chain is as before then. Blocks that waited for this one follow it. Of
  /// too many waiting blocks the oldest is forgotten.
  Result<Added> add(Block block, uint64_t now_s) {
    const Hash id = rules_.id(block);
    if (find(id) != nullptr) return fail(ErrorCode::already_exists, "the block is known");
    if (find(rules_.parent(block)) == nullptr) {
      wait(id, std::move(block));
      return Added{.is_waiting = true, .steps = {}};
    }
    const size_t first_new = nodes_.size();
    TRY_STATUS(insert(id, std::move(block), now_s));
    for (size_t i = first_new; i < nodes_.size(); ++i) insert_children(nodes_[i].id, now_s);
    Steps steps = activate();
    if (nodes_[first_new].error) return fail(*nodes_[first_new].error);
    return Added{.is_waiting = false, .steps = std::move(steps)};
  }

  /// Leaves the branches that contain the block, for good.
  Result<Steps> invalidate(const Hash& id) {
    const Node* node = find(id);
    if (node == nullptr) return fail(ErrorCode::not_found, "the block is unknown");
    if (node->parent == nullptr) return fail(ErrorCode::invalid_argument, "the first block is always valid");
    mark_invalid(node, {ErrorCode::invalid_argument, "the block was marked invalid"});
    return activate();
  }

  /// Takes invalidate() back: the block, those before it and those after them may be in the chain again.
  Result<Steps> reconsider(const Hash& id) {
    const Node* node = find(id);
    if (node == nullptr) return fail(ErrorCode::not_found, "the block is unknown");
    std::set<const Node*> again;
    for (; node != nullptr && node->error; node = node->parent) again.insert(node);
    for (Node& each : nodes_) {
      if (!again.contains(&each) && !again.contains(each.parent)) continue;
      again.insert(&each);
      each.error.reset();
    }
    find_best();
    return activate();
  }

  const Node& tip() const { return *connected_.back().node; }
  /// Of all branches, each after its parent.
  const std::deque<Node>& nodes() const { return nodes_; }
  /// Of any branch; nullptr where it is unknown or waits for its parent.
  const Node* find(const Hash& id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : found->second;
  }
  /// The chain's block at this height; nullptr above the tip.
  const Node* at(uint64_t height) const { return height < connected_.size() ? connected_[height].node : nullptr; }

  /// Returns ids by which a peer finds the last block that it shares with this chain: the latest ten blocks, then ever
  /// fewer, and the first.
  std::vector<Hash> locator() const {
    constexpr size_t dense = 10;
    std::vector<Hash> ids;
    for (uint64_t height = tip().height, step = 1; height > 0; height -= std::min(height, step)) {
      ids.push_back(at(height)->id);
      if (ids.size() > dense) step *= 2;
    }
    ids.push_back(at(0)->id);
    return ids;
  }
  /// Returns the first block of a peer's locator that is in this chain, or else the chain's first block.
  const Node& last_common(const std::vector<Hash>& ids) const {
    for (const Hash& id : ids)
      if (const Node* node = find(id); node != nullptr && at(node->height) == node) return *node;
    return *at(0);
  }

  static Steps steps_between(const Node* from, const Node* to) {
    Steps steps;
    while (from != to) {
      const uint64_t from_height = from->height, to_height = to->height;
      if (from_height >= to_height) {
        steps.disconnect.push_back(from);
        from = from->parent;
      }
      if (to_height >= from_height) {
        steps.connect.push_back(to);
        to = to->parent;
      }
    }
    std::ranges::reverse(steps.connect);
    return steps;
  }

 private:
  struct Connected {
    const Node* node;
    typename Rules::Undo undo;
  };
  struct Waiting {
    Hash id;
    Block block;
  };

  void wait(const Hash& id, Block block) {
    const auto is_same = [&](const Waiting& other) { return other.id == id && other.block == block; };
    if (std::ranges::any_of(waiting_, is_same)) return;
    if (waiting_.size() == waiting_max) waiting_.pop_front();
    waiting_.push_back({id, std::move(block)});
  }

  Status insert(const Hash& id, Block block, uint64_t now_s) {
    const Node* parent = find(rules_.parent(block));
    ASSERT(parent != nullptr);
    if (parent->error) return fail(ErrorCode::invalid_argument, "the block's parent is invalid");
    TRY_STATUS(rules_.check(block, *parent, now_s));
    const uint256 work = parent->work + rules_.work(block);
    if constexpr (requires { rules_.keep(id, std::move(block)); }) block = rules_.keep(id, std::move(block));
    nodes_.push_back(
        {.id = id, .block = std::move(block), .parent = parent, .height = parent->height + 1, .work = work});
    by_id_[id] = &nodes_.back();
    if (work > best_->work) best_ = &nodes_.back();
    return {};
  }

  void insert_children(const Hash& parent, uint64_t now_s) {
    for (size_t i = 0; i < waiting_.size();) {
      if (rules_.parent(waiting_[i].block) != parent) {
        ++i;
        continue;
      }
      Waiting child = std::move(waiting_[i]);
      waiting_.erase(waiting_.begin() + static_cast<ptrdiff_t>(i));
      // No caller waits for this outcome: a child that is refused is forgotten.
      if (find(child.id) == nullptr) (void)insert(child.id, std::move(child.block), now_s);
    }
  }

  /// Makes the best branch the chain. Where a block turns out to be invalid, another branch is the best.
  Steps activate() {
    const Node* before = &tip();
    while (&tip() != best_) {
      const Steps steps = steps_between(&tip(), best_);
      for (const Node* node : steps.disconnect) {
        rules_.disconnect(node->block, connected_.back().undo);
        connected_.pop_back();
      }
      for (const Node* node : steps.connect) {
        auto undo = rules_.connect(node->block, *node->parent);
        if (!undo) {
          mark_invalid(node, undo.error());
          break;
        }
        connected_.push_back({node, std::move(*undo)});
      }
    }
    return steps_between(before, &tip());
  }

  void mark_invalid(const Node* invalid, const Error& error) {
    for (Node& node : nodes_) {
      if (&node == invalid) {
        node.error = error;
      } else if (!node.error && node.parent != nullptr && node.parent->error) {
        node.error = Error{ErrorCode::invalid_argument, "a block before it is invalid: " + error.message};
      }
    }
    find_best();
  }

  /// Nodes are in the order in which they came, so parents are before their children, and the first of equals wins.
  void find_best() {
    best_ = &nodes_.front();
    for (const Node& node : nodes_) {
      if (!node.error && node.work > best_->work) best_ = &node;
    }
  }

  Rules rules_;
  std::deque<Node> nodes_;
  std::map<Hash, const Node*> by_id_;
  std::vector<Connected> connected_;  // by height
  std::deque<Waiting> waiting_;
  const Node* best_ = nullptr;  // the first that came among the valid ones with most work
};

}  // namespace asterism::ledgers
