// The signals between processes, and their form between nodes: Erlang's control messages. Pure.
#pragma once

#include "services/applications/erlang/external.h"

namespace asterism::applications {

struct Signal {
  enum class Kind : uint8_t {
    message,
    link,
    unlink,       // `value` is the id that the acknowledgement repeats
    unlink_done,  // the acknowledgement
    link_exit,    // a linked process has exited; `value` is the reason, as in the next
    exit,         // exit/2
    monitor,
    demonitor,
    down,     // `from` is the pid or the name that was monitored, `value` the reason
    spawn,    // `to` is {Module, Node}; `value` is {Function, Arguments, GroupLeader, Options}
    spawned,  // `value` is {Flags, Pid or the atom of an error}
  };
  static constexpr int64_t spawned_with_link = 1, spawned_with_monitor = 2;

  Kind kind = Kind::message;
  /// A pid. Messages from other nodes may lack it.
  Term from{};
  /// A pid, an alias, a name on this node, or {Name, Node}. Decoded signals lack the node of a name.
  Term to{};
  Term value{};
  /// Of a monitor or a spawn request.
  Term reference{};
};

/// The node of a pid, an alias or {Name, Node}; empty for anything else.
BytesView node_of(const Term& address);

/// Appends the content of a frame: the byte 112, the control message, and its payload if it has one.
void encode_signal(const Signal& signal, Bytes& out);
/// None for a control message that needs no action. Errors: corrupt, too_large, unsupported.
Result<std::optional<Signal>> decode_signal(BytesView frame, TermLimits limits);
/// From the first bytes of a frame whose payload is too large: the signal that tells its sender, if that waits for an
/// answer. Errors: those of decode_signal() for the control message.
Result<std::optional<Signal>> refusal_of(BytesView frame, std::string_view why);
/// The signal that answers a call of gen_server from {Pid, Tag}; none if `caller` has another form.
std::optional<Signal> reply_signal(const Term& from, const Term& caller, Term value);

}  // namespace asterism::applications
