// The vocabulary of the Raft step machine: configurations and what must survive a crash.
// "Thesis" in this folder is D. Ongaro, "Consensus: Bridging Theory and Practice" (2014); numbers are its sections.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/base/result.h"
#include "engine/group/entry.h"

namespace asterism::raft {

using group::Entry, group::EntryKind, group::LogIndex, group::make_payload, group::Payload, group::Term;

/// A node's incarnation: raised each time a node starts over after losing its disk. Nodes absent from a list are in
/// incarnation 0. See recovery in config.h.
struct Incarnation {
  NodeId node;
  uint64_t life = 0;
  bool operator==(const Incarnation&) const = default;
};

/// What a node must find again after a crash besides its log. `commit` may be older than what was committed.
struct HardState {
  Term term;
  NodeId voted_for;
  LogIndex commit;
  bool recovering = false;
  std::vector<Incarnation> incarnations;  // sorted by node; almost always empty
  bool operator==(const HardState&) const = default;
};

struct Priority {
  NodeId node;
  uint8_t value = 0;
  bool operator==(const Priority&) const = default;
};

/// The members. All lists are sorted and free of duplicates. While voters_outgoing is not empty the configuration is
/// joint (4.3): decisions need a majority of both voter lists.
struct Configuration {
  std::vector<NodeId> voters{};
  std::vector<NodeId> voters_outgoing{};
  std::vector<NodeId> learners{};       // receive the log, do not count (4.2.1)
  std::vector<NodeId> learners_next{};  // still voters_outgoing; learners once the joint configuration is left
  std::vector<Priority> priorities{};   // absent means 0; a higher value is preferred as leader

  bool joint() const { return !voters_outgoing.empty(); }
  bool is_voter(NodeId node) const;    // of either list
  bool is_learner(NodeId node) const;  // and not a voter
  bool contains(NodeId node) const { return is_voter(node) || is_learner(node); }
  uint8_t priority_of(NodeId node) const;
  /// Every node once, sorted.
  std::vector<NodeId> members() const;
  bool operator==(const Configuration&) const = default;
};

/// What a snapshot of the state machine stands for: the log up to and including `index`.
struct SnapshotMeta {
  LogIndex index;
  Term term;
  Configuration configuration;
  bool operator==(const SnapshotMeta&) const = default;
};

}  // namespace asterism::raft
