#include "services/applications/process/relays.h"

namespace asterism::applications {

namespace {

constexpr size_t relayed_in_a_turn = 64;

Term relayed_term(const Signal& signal) {
  return Term::tuple({Term::atom("$signal"), Term::integer(static_cast<int64_t>(signal.kind)), signal.from, signal.to,
                      signal.value, signal.reference});
}

Signal relayed_signal(const Term& term) {
  return {.kind = static_cast<Signal::Kind>(term[1].number()),
          .from = term[2],
          .to = term[3],
          .value = term[4],
          .reference = term[5]};
}

}  // namespace

class Relays::Route final : public Process {
 public:
  Route(Relays& relays, std::string node, std::vector<std::string> members)
      : relays_(relays), node_(std::move(node)), members_(std::move(members)) {}

 private:
  bool run(Processes& node) override {
    if (reference_ == Term()) ask_next_member(node);
    if (gate_ == Term()) wait_for_gate(node);
    for (size_t i = 0; i < relayed_in_a_turn && gate_ != Term() && !mailbox().empty() && !exiting(); ++i) {
      const Message message = mailbox().take();
      if (message.value.is_tagged("DOWN", 5))
        end(node);
      else
        node.route({Signal::Kind::message, pid(), gate_, message.value}, message.charge.account());
    }
    return gate_ != Term() && !mailbox().empty();
  }

  void ask_next_member(Processes& node) {
    if (members_.empty()) return end(node);
    const Term there = Term::tuple({Term::atom(gate_module), Term::atom(members_.back())});
    members_.pop_back();
    reference_ = node.request_spawn(*this, there, Term::tuple({Term::atom(node_), Term(), pid(), Term()}));
  }

  void wait_for_gate(Processes& node) {
    while (gate_ == Term() && !exiting()) {
      const size_t next = mailbox().index_after(seen_);
      if (next == mailbox().messages().size()) return;
      seen_ = mailbox().messages()[next].number;
      if (mailbox().messages()[next].value.is_tagged("$signal", 6)) continue;
      const Term answer = mailbox().take(next).value;
      if (answer[0] == reference_ && answer[1].is(Term::Kind::pid)) {
        gate_ = answer[1];
        node.monitor(*this, gate_);
      } else {
        ask_next_member(node);
      }
    }
  }

  void end(Processes& node) {
    relays_.routes_.erase(node_);
    node.exit(*this, Term::atom("noconnection"));
    node.node_down(node_);
  }

  Relays& relays_;
  const std::string node_;
  std::vector<std::string> members_;  // not asked yet
  Term reference_, gate_;
  uint64_t seen_ = 0;
};

/// A link is held as a monitor, because two processes may be linked to the same one.
class Relays::Gate final : public Process {
 public:
  Gate(Relays& relays, std::string node, Term route)
      : relays_(relays), node_(std::move(node)), route_(std::move(route)) {}

 private:
  /// A link or a monitor is known by the pair of its pids, or by its reference.
  static Term tie_of(const Signal& signal) {
    return signal.reference.is(Term::Kind::reference) ? signal.reference : Term::tuple({signal.from, signal.to});
  }

  bool run(Processes& node) override {
    if (route_monitor_ == Term()) route_monitor_ = node.monitor(*this, route_);
    for (size_t i = 0; i < relayed_in_a_turn && !mailbox().empty() && !exiting(); ++i) {
      const Message message = mailbox().take();
      if (message.value.is_tagged("$signal", 6)) pass_on(node, relayed_signal(message.value), message.charge.account());
      if (message.value.is_tagged("DOWN", 5)) take_down(node, message.value[1], message.value[4]);
    }
    return !mailbox().empty();
  }

  void pass_on(Processes& node, Signal signal, const Processes::From& account) {
    using enum Signal::Kind;
    if (signal.kind == link || signal.kind == monitor) {
      const auto [place, is_new] = monitors_.try_emplace(tie_of(signal));
      if (!is_new) return;
      place->second = node.monitor(*this, signal.to);
      held_[place->second] = std::move(signal);
      return;
    }
    if (signal.kind == unlink || signal.kind == demonitor || signal.kind == link_exit) release(node, tie_of(signal));
    if (signal.kind == message) node.route({message, pid(), signal.to, signal.value}, account);
    if (signal.kind == exit || signal.kind == link_exit) node.route({exit, pid(), signal.to, signal.value}, account);
    if (signal.kind == spawn) {
      const Term outcome = Term::tuple({Term::integer(0), Term::atom("noconnection")});
      node.route({spawned, {}, signal.from, outcome, signal.reference}, nullptr);
    }
  }

  void release(Processes& node, const Term& tie) {
    const auto own = monitors_.extract(tie);
    if (!own) return;
    node.demonitor(*this, own.mapped());
    held_.erase(own.mapped());
  }

  void take_down(Processes& node, const Term& reference, const Term& reason) {
    using enum Signal::Kind;
    if (reference == route_monitor_) {
      for (const auto& [own, tie] : held_)
        if (tie.kind == link) node.route({exit, pid(), tie.to, Term::atom("noconnection")}, nullptr);
      return node.exit(*this, reason);
    }
    const auto found = held_.find(reference);
    if (found == held_.end()) return;
    const Signal tie = found->second;
    release(node, tie_of(tie));
    const Term& watched = tie.to.is(Term::Kind::tuple) ? tie.to[0] : tie.to;
    node.route({tie.kind == link ? link_exit : down, watched, tie.from, reason, tie.reference}, nullptr);
  }

  void exited(const Term&) override { relays_.gates_.erase({node_, number()}); }

  Relays& relays_;
  const std::string node_;
  const Term route_;
  Term route_monitor_;
  std::map<Term, Term> monitors_;  // the gate's own reference for each tie
  std::map<Term, Signal> held_;    // the signal that has made the tie, by that reference
};

void Relays::open_route(const std::string& node, std::vector<std::string> members) {
  if (const auto found = routes_.find(node); found != routes_.end() && processes_.find(found->second)) return;
  routes_[node] = processes_.spawn(std::make_unique<Route>(*this, node, std::move(members)), processes_.own()).number();
}

bool Relays::forward(const Signal& signal, const Processes::From& account) {
  const auto found = routes_.find(node_of(signal.to));
  const Process* route = found != routes_.end() ? processes_.find(found->second) : nullptr;
  if (route == nullptr) return false;
  processes_.deliver({Signal::Kind::message, {}, route->pid(), relayed_term(signal)}, account);
  return true;
}

Process* Relays::open_gate(const Signal& request) {
  const std::string node(node_asked_for(request));
  Process& gate = processes_.spawn(std::make_unique<Gate>(*this, node, request.from), processes_.own());
  gates_.emplace(node, gate.number());
  return &gate;
}

void Relays::close_gates(const std::string& node) {
  for (auto each = gates_.lower_bound({node, 0}); each != gates_.end() && each->first == node; ++each)
    if (Process* gate = processes_.find(each->second)) processes_.exit(*gate, Term::atom("noconnection"));
}

}  // namespace asterism::applications
