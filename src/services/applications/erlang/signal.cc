#include "services/applications/erlang/signal.h"

#include "services/applications/erlang/external_tag.h"

namespace asterism::applications {

namespace {

constexpr uint8_t pass_through = 112;

enum ControlOperation : uint8_t {
  link_op = 1,
  send_op = 2,
  exit_op = 3,
  node_link_op = 5,
  reg_send_op = 6,
  group_leader_op = 7,
  exit2_op = 8,
  send_tt_op = 12,
  exit_tt_op = 13,
  reg_send_tt_op = 16,
  exit2_tt_op = 18,
  monitor_op = 19,
  demonitor_op = 20,
  monitor_exit_op = 21,
  spawn_request_op = 29,
  spawn_request_tt_op = 30,
  spawn_reply_op = 31,
  spawn_reply_tt_op = 32,
  alias_send_op = 33,
  alias_send_tt_op = 34,
  unlink_id_op = 35,
  unlink_id_ack_op = 36,
};

Term control_of(const Signal& signal) {
  using enum Signal::Kind;
  const auto& [kind, from, address, value, reference] = signal;
  const Term& to = address.is(Term::Kind::tuple) ? address[0] : address;
  const auto op = Term::integer;
  switch (kind) {
    case message:
      if (to.is(Term::Kind::atom)) return Term::tuple({op(reg_send_op), from, Term::atom(""), to});
      if (to.is(Term::Kind::reference)) return Term::tuple({op(alias_send_op), from, to});
      return Term::tuple({op(send_op), Term::atom(""), to});
    case link:
      return Term::tuple({op(link_op), from, to});
    case unlink:
      return Term::tuple({op(unlink_id_op), value, from, to});
    case unlink_done:
      return Term::tuple({op(unlink_id_ack_op), value, from, to});
    case link_exit:
      return Term::tuple({op(exit_op), from, to, value});
    case exit:
      return Term::tuple({op(exit2_op), from, to, value});
    case monitor:
      return Term::tuple({op(monitor_op), from, to, reference});
    case demonitor:
      return Term::tuple({op(demonitor_op), from, to, reference});
    case down:
      return Term::tuple({op(monitor_exit_op), from, to, reference, value});
    case spawned:
      return Term::tuple({op(spawn_reply_op), reference, to, value[0], value[1]});
    case spawn:
      break;
  }
  const Term function = Term::tuple({to, value[0], Term::integer(std::ssize(value[1].items()))});
  return Term::tuple({op(spawn_request_op), reference, from, value[2], function, value[3]});
}

/// Tokens of sequential traces are dropped.
std::optional<Signal> signal_of(const Term& c, const Term& payload) {
  using enum Signal::Kind;
  switch (c[0].number()) {
    case send_op:
    case send_tt_op:
      return Signal{message, {}, c[2], payload};
    case reg_send_op:
    case reg_send_tt_op:
      return Signal{message, c[1], c[3], payload};
    case alias_send_op:
    case alias_send_tt_op:
      return Signal{message, c[1], c[2], payload};
    case link_op:
      return Signal{link, c[1], c[2]};
    case unlink_id_op:
      return Signal{unlink, c[2], c[3], c[1]};
    case unlink_id_ack_op:
      return Signal{unlink_done, c[2], c[3], c[1]};
    case exit_op:
      return Signal{link_exit, c[1], c[2], c[3]};
    case exit_tt_op:
      return Signal{link_exit, c[1], c[2], c[4]};
    case exit2_op:
      return Signal{exit, c[1], c[2], c[3]};
    case exit2_tt_op:
      return Signal{exit, c[1], c[2], c[4]};
    case monitor_op:
      return Signal{monitor, c[1], c[2], {}, c[3]};
    case demonitor_op:
      return Signal{demonitor, c[1], c[2], {}, c[3]};
    case monitor_exit_op:
      return Signal{down, c[1], c[2], c[4], c[3]};
    case spawn_request_op:
    case spawn_request_tt_op:
      return Signal{spawn, c[2], c[4][0], Term::tuple({c[4][1], payload, c[3], c[5]}), c[1]};
    case spawn_reply_op:
    case spawn_reply_tt_op:
      return Signal{spawned, {}, c[2], Term::tuple({c[3], c[4]}), c[1]};
    default:
      return std::nullopt;
  }
}

bool is_well_formed(const Signal& signal) {
  using enum Signal::Kind;
  using Type = Term::Kind;
  const bool from_pid = signal.from.is(Type::pid), to_pid = signal.to.is(Type::pid), to_name = signal.to.is(Type::atom);
  const bool referred = signal.reference.is(Type::reference);
  switch (signal.kind) {
    case message:
      return to_pid || (from_pid && (to_name || signal.to.is(Type::reference)));
    case monitor:
    case demonitor:
      return from_pid && (to_pid || to_name) && referred;
    case down:
      return (from_pid || signal.from.is(Type::atom)) && to_pid && referred;
    case spawn:
      return from_pid && to_name && referred && signal.value[0].is(Type::atom);
    case spawned:
      return to_pid && referred;
    default:
      return from_pid && to_pid;
  }
}

/// {Pid, Tag}, if the payload begins as {'$gen_call', {Pid, Tag}, …} does.
Term gen_caller_in(BytesView payload) {
  ByteReader in(payload);
  if (in.u8() != version_magic || in.u8() != small_tuple_ext || in.u8() != 3) return {};
  // Read as a pair, the tuple ends before the request.
  Bytes pair(payload);
  pair[2] = 2;
  ByteReader pair_in(pair);
  const Term head = decode_term(pair_in, message_limits).value_or(Term());
  return head.is_tagged("$gen_call", 2) ? head[1] : Term();
}

}  // namespace

BytesView node_of(const Term& address) {
  if (address.is(Term::Kind::tuple)) return address[1].text();
  return address.is(Term::Kind::pid) || address.is(Term::Kind::reference) ? address.text() : BytesView();
}

void encode_signal(const Signal& signal, Bytes& out) {
  out.push_back(pass_through);
  encode_term(control_of(signal), out);
  if (signal.kind == Signal::Kind::message) encode_term(signal.value, out);
  if (signal.kind == Signal::Kind::spawn) encode_term(signal.value[1], out);
}

Result<std::optional<Signal>> decode_signal(BytesView frame, TermLimits limits) {
  ByteReader in(frame);
  if (in.u8() != pass_through) return fail(ErrorCode::corrupt, "a frame has a header that was not negotiated");
  TRY(const Term control, decode_term(in, limits));
  TRY(const Term payload, in.at_end() ? Term() : decode_term(in.rest(), limits));
  const int64_t operation = control[0].number();
  if (operation == node_link_op || operation == group_leader_op) return std::nullopt;
  auto signal = signal_of(control, payload);
  if (!signal) return fail(ErrorCode::unsupported, "the control message {} was not negotiated", operation);
  if (!is_well_formed(*signal)) return fail(ErrorCode::corrupt, "a malformed control message {}", operation);
  return signal;
}

Result<std::optional<Signal>> refusal_of(BytesView frame, std::string_view why) {
  ByteReader in(frame);
  in.u8();
  TRY_STATUS(decode_term(in, message_limits));
  TRY(const auto signal, decode_signal(frame.substr(0, frame.size() - in.remaining()), message_limits));
  if (!signal) return std::nullopt;
  if (signal->kind == Signal::Kind::spawn) {
    const Term outcome = Term::tuple({Term::integer(0), Term::atom("system_limit")});
    return Signal{Signal::Kind::spawned, {}, signal->from, outcome, signal->reference};
  }
  return reply_signal({}, gen_caller_in(in.rest()), Term::tuple({Term::atom("error"), Term::binary(Bytes(why))}));
}

std::optional<Signal> reply_signal(const Term& from, const Term& caller, Term value) {
  if (!caller.is(Term::Kind::tuple) || !caller[0].is(Term::Kind::pid)) return std::nullopt;
  const Term& tag = caller[1];
  const bool to_alias = tag.is(Term::Kind::improper_list) && tag[0].is_atom("alias") &&
                        tag[1].is(Term::Kind::reference) && node_of(tag[1]) == node_of(caller[0]);
  return Signal{Signal::Kind::message, from, to_alias ? tag[1] : caller[0], Term::tuple({tag, std::move(value)})};
}

}  // namespace asterism::applications
