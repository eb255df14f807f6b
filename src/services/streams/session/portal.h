// Prepared statements, and portals: statements with their parameters' values, which run once.
#pragma once

#include "services/streams/session/binding.h"
#include "services/streams/session/rows.h"

namespace asterism::streams::session {

struct Prepared {
  explicit Prepared(Context& context) : held(&context.memory) {}

  std::shared_ptr<const Script> script;
  Parameters parameters;  // without values
  /// As the client declared them, or as binding decided.
  std::vector<uint32_t> parameter_oids;
  std::optional<Columns> columns;  // none if it yields no rows
  MemoryShare::Hold held;
};

/// A cursor is a portal too.
struct Portal {
  enum class State : uint8_t {
    ready,
    running,  // it stays so after an error or a cancellation, and cannot go on then
    suspended,
    done,
  };
  explicit Portal(Context& context) : held(&context.memory) {}
  ~Portal() {
    rows.reset();  // they refer to the binding
    if (binding != nullptr) release_binding(*script, std::move(binding));
  }

  bool is_write() const { return std::holds_alternative<statement::Write>(binding->statement); }
  bool is_feed() const { return rows != nullptr && rows->is_feed(); }

  std::shared_ptr<const Script> script;
  std::shared_ptr<const Binding> binding;
  std::optional<Columns> columns;  // none if it yields no rows
  /// The client may know the columns' types, so binding again must not change them.
  bool is_described = false;
  /// By column; the session does not read it.
  std::vector<bool> is_binary;
  /// A cursor that was declared outside a transaction block lasts until it is closed.
  bool outlives_transaction = false;

  State state = State::ready;
  std::unique_ptr<RowSource> rows;
  std::string tag;
  bool tag_counts_rows = false;  // the number of rows that were sent follows the tag
  MemoryShare::Hold held;
};

}  // namespace asterism::streams::session
