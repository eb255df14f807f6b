// A regular expression for names of queues and exchanges. Pure.
#pragma once

#include <memory>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace re2 {
class RE2;
}

namespace asterism::queues {

/// It has RE2's syntax, so a match takes linear time. It may also begin with negative lookaheads, as in
/// `^(?!amq\.).*`. One that is default-constructed matches nothing.
class Pattern {
 public:
  static constexpr size_t bytes_max = 1024;
  static constexpr int instructions_max = 1000;

  /// Errors: invalid_argument.
  static Result<Pattern> compile(BytesView text);
  /// Anywhere in the name, unless the expression is anchored.
  bool matches(BytesView name) const;

 private:
  std::shared_ptr<const re2::RE2> wanted_, excluded_;
};

}  // namespace asterism::queues
