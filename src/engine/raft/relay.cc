// Committed entries that come from another replica than the leader. They are facts, so any replica may take them.
#include "engine/raft/machine.h"

namespace asterism::raft {

bool Raft::Machine::is_outsider() const {
  return !configuration().voters.empty() && !configuration().contains(config_.id);
}

void Raft::Machine::learn(const Relayed& relayed) {
  // A deposed leader must not be followed any more once its entries are replaced.
  if (relayed.term > hard_.term) become_follower(relayed.term, {});
  if (is_leader()) return;
  out_.diverged |= contradicts_committed(relayed.applied, relayed.applied_term) ||
                   contradicts_committed(relayed.before, relayed.before_term);
  if (out_.diverged) return;
  learn_entries(relayed);
  if (!is_outsider() || promotable() || survivors_) return wake();
  // No leader talks to an outsider, so it has nothing to time.
  become_follower(hard_.term, {});
  resting_ = true;
}

void Raft::Machine::learn_entries(const Relayed& relayed) {
  // What an earlier term knows to be committed, every later leader has. Only after a loss (Survivors) can it differ.
  const bool may_replace = relayed.term == hard_.term;
  if (relayed.snapshot && relayed.before > hard_.commit && !log_.matches(relayed.before, relayed.before_term)) {
    if (!may_replace && log_.last_term() > relayed.before_term) return;
    incoming_.reset();
    install_snapshot(*relayed.snapshot);
  }
  if (!log_.matches(relayed.before, relayed.before_term)) return;
  LogIndex last = relayed.before;
  for (const Entry& entry : relayed.entries) {
    if (!log_.matches(entry.index, entry.term)) {
      const bool replaces = entry.index <= log_.last_index();
      if (entry.index <= hard_.commit || (replaces && !may_replace)) break;
      if (replaces) {
        log_.truncate(entry.index);
        if (history_.truncate(entry.index)) configuration_appended();
      }
      log_.append(entry);
      note_appended(entry);
    }
    last = entry.index;
  }
  commit_to(last);
}

}  // namespace asterism::raft
