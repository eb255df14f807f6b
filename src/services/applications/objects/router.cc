#include "services/applications/objects/router.h"

#include "services/applications/erlang/signal.h"

namespace asterism::applications::objects {

namespace {

constexpr size_t routed_in_a_turn = 64;
/// process.call gives up after 5 s. Before that, it is told that its call will never begin.
constexpr Duration lua_wait_limit = 4s;

/// `arguments` begin with the key.
Result<Call> function_call(const std::string& application, const Term& function, std::span<const Term> arguments) {
  if (arguments.empty())
    return fail(ErrorCode::invalid_argument, "{} has objects: the first argument must be the key of one", application);
  TRY(Bytes key, key_from(arguments.front()));
  const Term others = Term::list({arguments.begin() + 1, arguments.end()});
  return Call{application, std::move(key), Term::tuple({Term::atom("call"), function, others})};
}

/// gen_server's request is {Function, Key, Arguments…}.
Result<Call> requested_call(const std::string& application, const Term& request) {
  const bool has_arguments = request.is(Term::Kind::tuple) && !request.items().empty();
  return function_call(application, request[0], has_arguments ? request.items().subspan(1) : std::span<const Term>());
}

Result<Call> http_call_of(const std::string& application, const Term& request) {
  const Term* segments = request.find("segments");
  if (segments == nullptr) return fail(ErrorCode::invalid_argument, "a request needs the segments of its path");
  TRY(Bytes key, key_from((*segments)[0]));
  return Call{application, std::move(key), Term::tuple({Term::atom("http"), request})};
}

/// Callers send a call again that was `unavailable`, so only one that has certainly not begun may say so.
const char* kind_of_failure(ErrorCode code) {
  if (code == ErrorCode::not_found) return "not_found";
  return code == ErrorCode::unavailable || code == ErrorCode::overloaded ? "unavailable" : "closed";
}

Term reply_to(bool is_own_call, const Result<Term>& outcome) {
  if (outcome) return is_own_call ? Term::tuple({Term::atom("ok"), *outcome}) : *outcome;
  const Term text = Term::binary(outcome.error().message);
  if (!is_own_call || outcome.error().code == ErrorCode::invalid_argument)
    return Term::tuple({Term::atom("error"), text});
  return Term::tuple({Term::atom("error"), text, Term::atom(kind_of_failure(outcome.error().code))});
}

}  // namespace

Result<Bytes> key_from(const Term& term) {
  if (term.is(Term::Kind::integer)) return std::to_string(term.number());
  const bool is_text = term.is(Term::Kind::binary) || (term.is(Term::Kind::atom) && !term.is_atom("nil"));
  if (is_text && term.text().size() <= key_bytes_max) return Bytes(term.text());
  return fail(ErrorCode::invalid_argument,
              "an object's key is an integer of 64 bits, or a string (in Erlang a binary or an atom) of at most 1 KiB");
}

bool Router::run(Processes& node) {
  for (size_t i = 0; i < routed_in_a_turn && !mailbox().empty(); ++i) take(node, mailbox().take());
  return !mailbox().empty();
}

Result<Call> Router::call_in(const Term& message) const {
  if (serves_http_) return http_call_of(application_, message[3][0]);
  if (message.is_tagged("$call", 4)) return function_call(application_, message[2], message[3].items());
  if (message.is_tagged("$gen_call", 3)) return requested_call(application_, message[2]);
  if (message.is_tagged("$gen_cast", 2)) return requested_call(application_, message[1]);
  if (!message.is(Term::Kind::tuple) || message.items().size() != 2)
    return fail(ErrorCode::invalid_argument, "{} has objects: a message must be {{Key, Message}}", application_);
  TRY(Bytes key, key_from(message[0]));
  return Call{application_, std::move(key), Term::tuple({Term::atom("info"), message[1]})};
}

void Router::take(Processes& node, Message message) {
  const Term& value = message.value;
  if (value.is_tagged("$spawn", 4) && value[1].is(Term::Kind::pid)) {
    parts_.log(application_, {ErrorCode::unsupported, "Erlang's spawn cannot reach an object: use rpc:cast"});
    return node.route({Signal::Kind::exit, pid(), value[1], Term::atom("kill")}, nullptr);
  }
  const bool is_own_call = value.is_tagged("$call", 4);
  const bool is_answered = is_own_call || value.is_tagged("$gen_call", 3);
  auto done = [&node, &parts = parts_, application = application_, self = pid(), is_own_call,
               caller = is_answered ? value[1] : Term()](const Result<Term>& outcome) {
    if (auto reply = reply_signal(self, caller, reply_to(is_own_call, outcome))) {
      node.route(std::move(*reply), nullptr);
    } else if (!outcome && outcome.error().code != ErrorCode::invalid_argument) {
      parts.log(application, outcome.error());  // the object has logged its own errors
    }
  };
  Result<Call> call = call_in(value);
  const std::shared_ptr<Account> sender = message.charge.account();
  if (!sender && parts_.uncharged->bytes > uncharged_bytes_max)
    call = fail(ErrorCode::overloaded, "too many calls of objects wait on this node");
  if (!call && !is_answered) return parts_.log(application_, call.error());
  if (!call && serves_http_ && call.error().code == ErrorCode::invalid_argument)
    return done(Term::list({Term::integer(414), Term::map({}), Term::binary(call.error().message + "\n")}));
  if (!call) return done(fail(call.error()));
  // Only process.call has an alias in the tag of such a call.
  const bool is_from_lua = is_own_call && !value[1][1].is(Term::Kind::reference);
  if (is_answered) call->expiry = node.now() + (is_from_lua ? lua_wait_limit : run_limit);
  parts_.dispatcher.add({.call = std::move(*call),
                         .is_from_object = sender && sender->application.contains('/'),
                         .charge = sender ? std::move(message.charge) : Charge(parts_.uncharged, message.bytes()),
                         .done = std::move(done)});
}

}  // namespace asterism::applications::objects
