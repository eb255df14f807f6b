// Matches Lua's patterns by backtracking. Unlike Lua's own matcher it charges each step and bounds its recursion.
#pragma once

#include <array>
#include <optional>

#include "services/keys/script/lua_api.h"

namespace asterism::keys::script {

/// Raises Lua's errors for a malformed pattern. Positions count from 0.
class Matcher {
 public:
  /// Captures and repeated items that a match may pass.
  static constexpr int depth_max = 1000;

  /// The caller has removed a leading `^` that is an anchor.
  Matcher(lua_State* lua, BytesView subject, BytesView pattern) : lua_(lua), subject_(subject), pattern_(pattern) {}

  /// The end of a match that begins at `start`.
  std::optional<size_t> match_at(size_t start);

  // These describe the last match.

  int capture_count() const { return capture_count_; }
  /// Capture 0 of a pattern without captures is the whole match.
  void push_capture(int index) const;
  /// Pushes the captures, or the whole match if there are none, and returns their number.
  int push_captures() const;
  BytesView whole() const { return whole_; }

 private:
  using End = std::optional<size_t>;
  struct Capture {
    enum Kind { open, closed, position } kind;
    size_t start;
    size_t size;
  };

  // `at` is a position in the subject, `item` one in the pattern.

  End match(size_t at, size_t item);
  End match_items(size_t at, size_t item);
  End match_repeated(size_t at, size_t item, size_t suffix);
  End open_capture(size_t at, size_t item);
  End close_capture(size_t at, size_t item);
  End match_balanced(size_t at, size_t item) const;
  End match_earlier_capture(size_t at, int index) const;
  bool is_frontier(size_t at, BytesView set) const;
  bool class_matches(size_t at, size_t item, size_t item_end) const;
  size_t end_of_class(size_t item) const;
  char pattern_at(size_t item) const { return item < pattern_.size() ? pattern_[item] : '\0'; }

  lua_State* lua_;
  BytesView subject_;
  BytesView pattern_;
  BytesView whole_;
  int depth_ = 0;
  int capture_count_ = 0;
  std::array<Capture, LUA_MAXCAPTURES> captures_;
};

}  // namespace asterism::keys::script
