// Reaches Erlang nodes that accept no connection, through a member to which they have connected.
//
// Erlang accepts links and monitors only from processes of the node at the other end of a connection. So a `Gate` on
// that member holds them for the processes of this node, whose signals a `Route` here sends to it as messages.
#pragma once

#include "services/applications/process/processes.h"

namespace asterism::applications {

/// Used by one core. `processes` must outlive it, and take no turn after it has ended.
class Relays {
 public:
  /// The module of the spawn request for a gate.
  static constexpr std::string_view gate_module = "$relay";

  explicit Relays(Processes& processes) : processes_(processes) {}

  /// Asks these members in turn for a connection to the node. Processes::node_down follows if none has one, and when
  /// that connection ends. Signals wait meanwhile.
  void open_route(const std::string& node, std::vector<std::string> members);
  /// False if the node of its address has no route.
  bool forward(const Signal& signal, const Processes::From& account);

  /// The Erlang node that a request for a gate names.
  static std::string_view node_asked_for(const Signal& request) { return request.value[0].text(); }
  /// For Processes::answer_spawn.
  Process* open_gate(const Signal& request);
  /// This member's connection to the node has ended.
  void close_gates(const std::string& node);

 private:
  class Route;
  class Gate;

  Processes& processes_;
  /// Processes by the Erlang node that they serve.
  std::map<std::string, uint64_t, std::less<>> routes_;
  std::set<std::pair<std::string, uint64_t>> gates_;
};

}  // namespace asterism::applications
