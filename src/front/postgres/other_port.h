// Two services speak PostgreSQL's protocol, on different ports, and their users mix those up.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace asterism::postgres_wire {

/// Neighbours::database_feeds derives from this class.
class MissingRelationHints {
 public:
  /// Takes a relation's name as it appears in PostgreSQL's error. Returns a hint if the relation belongs to the other
  /// service, and else an empty string.
  using FindHint = std::function<std::string(std::string_view relation)>;

  /// The other service sets this function when it starts, and resets it when it stops.
  FindHint find_hint;

 protected:
  ~MissingRelationHints() = default;
};

}  // namespace asterism::postgres_wire
