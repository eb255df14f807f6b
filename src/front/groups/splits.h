// Which of a set's groups split, and which group owns a key after the splits (docs/internals/group-splits.md). Pure.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>

namespace asterism::group_set {

/// Linear hashing. Every key has a **place**. The groups that split have **indexes** from 0 to their **count**, and are
/// added in that order. A group's **depth** says how often its share was halved: it owns each place for which place %
/// modulus(depth) is its index.
struct Splits {
  static constexpr uint32_t depth_max = 4;
  /// In a set that also has groups for nodes, the numbers of added groups lie above this value.
  static constexpr uint32_t behind_nodes = 1'000'000;

  uint32_t roots = 0;       // the count before any split; 0: the set never grows
  uint32_t first_root = 0;  // the number of the first root group
  uint32_t added_base = 0;  // the number of an added group, less its index

  uint32_t modulus(uint32_t depth) const { return roots << depth; }
  /// Returns the number of places, which is also the highest count of groups.
  uint32_t places() const { return modulus(depth_max); }

  uint32_t number_of(uint32_t index) const { return index + (index < roots ? first_root : added_base); }
  /// Returns the index of the group `number`, or none if that group never splits.
  std::optional<uint32_t> index_of(uint32_t number) const {
    if (number - first_root < roots) return number - first_root;
    if (number - added_base >= roots && number - added_base < places()) return number - added_base;
    return std::nullopt;
  }

  uint32_t first_depth_of(uint32_t index) const { return static_cast<uint32_t>(std::bit_width(index / roots)); }
  uint32_t parent_of(uint32_t index) const { return index - modulus(first_depth_of(index) - 1); }
  /// Returns the index of the group that takes half of the places when group `index` splits at `depth`.
  uint32_t child_of(uint32_t index, uint32_t depth) const { return index + modulus(depth); }
  uint32_t depth_of(uint32_t index, uint32_t count) const {
    uint32_t depth = first_depth_of(index);
    while (child_of(index, depth) < count) ++depth;
    return depth;
  }
  uint32_t owner_of(uint32_t place, uint32_t count) const {
    uint32_t depth = first_depth_of(count - 1);
    if (place % modulus(depth) >= count) --depth;
    return place % modulus(depth);
  }

  /// Returns how many groups `nodes` nodes need: the roots, or with more nodes than roots two to four groups per node.
  uint32_t count_for(size_t nodes) const {
    uint32_t count = roots;
    while (nodes > roots && count < 2 * nodes && count < places()) count *= 2;
    return count;
  }
};

/// Where a command or a query goes if its group splits, either before the call or while the call is in flight.
struct Target {
  enum class AtSplit : uint8_t { follow, fail, copy };

  /// The request stays with this group.
  Target(uint32_t number) : group(number) {}  // NOLINT(google-explicit-constructor)
  /// The request follows `place`, which belongs or has belonged to `group`.
  static Target following(uint32_t group, uint32_t place) { return {group, place, 0, AtSplit::follow}; }
  /// The request fails with `wrong_epoch` if the group has split since GroupSet::count() was `known`. It then has had
  /// no effect, and count() has risen.
  static Target unsplit(uint32_t group, uint32_t known) { return {group, {}, known, AtSplit::fail}; }
  /// The command also goes to all groups that have split off `group` since count() was `known`, unless their state
  /// already includes it. The outcome is the first error, or else the outcome in `group` itself.
  static Target with_children(uint32_t group, uint32_t known) { return {group, {}, known, AtSplit::copy}; }

  uint32_t group;
  std::optional<uint32_t> place{};
  uint32_t known = 0;
  AtSplit at_split = AtSplit::follow;

 private:
  Target(uint32_t number, std::optional<uint32_t> followed, uint32_t count, AtSplit rule)
      : group(number), place(followed), known(count), at_split(rule) {}
};

}  // namespace asterism::group_set
