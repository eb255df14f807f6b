// What a session keeps from the beginning of a transaction to its end.
#pragma once

#include <set>

#include "services/streams/session/settings.h"
#include "services/streams/session/write_buffer.h"

namespace asterism::streams::session {

class Transaction {
 public:
  enum class State : uint8_t {
    implicit,  // it ends with its text, or at Session::finish()
    block,     // from BEGIN on
    failed,    // a block after an error
  };

  /// The session's settings must outlive it.
  Transaction(Context& context, Settings& settings)
      : began(context.executor.clock().wall_now()),
        changes(context),
        held_for_iceberg(&context.memory),
        settings_(settings),
        settings_before_(settings),
        held_(&context.memory),
        held_for_draft_(&context.memory) {
    settings.begin_transaction();
  }

  /// Errors: program_limit_exceeded, out_of_memory.
  SqlStatus add_savepoint(const std::string& name, const std::shared_ptr<Draft>& draft);
  /// Errors of both: invalid_savepoint_specification.
  SqlStatus release_savepoint(const std::string& name);
  /// Yields whether changes of relations were committed since the savepoint, which is not undone.
  SqlResult<bool> roll_back_to(const std::string& name, std::shared_ptr<Draft>& draft);
  /// Errors: out_of_memory.
  SqlStatus hold_draft(const Draft& draft) { return hold(held_for_draft_, draft.bytes()); }
  bool has_savepoints() const { return !savepoints_.empty(); }
  bool has_rows() const { return !changes.empty() || iceberg_changes != nullptr; }
  void restore_settings() { settings_ = settings_before_; }

  State state = State::implicit;
  const WallTime began;
  WriteBuffer changes;
  /// Instead of those: the changes of one Iceberg table.
  std::shared_ptr<iceberg::TableWrite> iceberg_changes;
  MemoryShare::Hold held_for_iceberg;
  bool has_defined = false;        // it has changed relations, in its draft or at once
  std::set<RelationId> redefined;  // the relations that it has altered or dropped
  uint64_t definitions_committed = 0;
  size_t lookups_left = transaction_lookups_max;
  bool has_synced = false;  // it has called Database::sync()

 private:
  struct Savepoint {
    std::string name;
    size_t mark = 0;
    uint64_t definitions_committed = 0;
    std::weak_ptr<Draft> draft;
    size_t draft_mark = 0;
    Settings settings;
  };

  SqlResult<size_t> find_savepoint(const std::string& name) const;
  void keep_savepoints(size_t count);

  Settings& settings_;
  const Settings settings_before_;
  std::vector<Savepoint> savepoints_;
  MemoryShare::Hold held_, held_for_draft_;
};

}  // namespace asterism::streams::session
