// Two services speak PostgreSQL's protocol, on different ports, and their users mix those up.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace asterism::postgres_wire {

/// Neighbours::database_feeds derives from it.
class MissingRelationHints {
 public:
  /// Gets a relation's name as PostgreSQL's error has it. Yields the hint for a relation of the other service, and else
  /// an empty text.
  using FindHint = std::function<std::string(std::string_view relation)>;

  /// The other service sets it when it starts, and resets it when it stops.
  FindHint find_hint;

 protected:
  ~MissingRelationHints() = default;
};

}  // namespace asterism::postgres_wire
