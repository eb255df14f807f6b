#include "services/applications/process/distribution.h"

#include "engine/ports/loopback.h"
#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "services/applications/process/servers.h"

namespace asterism::applications {

constexpr Duration setup_limit = 7s;  // Erlang's net_setuptime
/// The peer's net_ticktime is unknown. Ticks are frequent enough for a short one. With a long one the peer is silent,
/// so it is probed after half of the limit.
constexpr Duration tick_every = 1s, peer_silence_limit = 60s;

/// The signals in frames that were made for this node.
static std::vector<Signal> signals_in(BytesView frames, const std::string& node) {
  std::vector<Signal> signals;
  for (ByteReader in(frames); !in.at_end();) {
    auto signal = decode_signal(in.raw(in.u32_be()), envelope_limits).value_or(std::nullopt);
    if (!signal) continue;
    if (signal->to.is(Term::Kind::atom)) signal->to = Term::tuple({signal->to, Term::atom(node)});
    signals.push_back(std::move(*signal));
  }
  return signals;
}

Distribution::Distribution(Executor& executor, Network& network, Random& random, Processes& processes, Options options,
                           Log log)
    : executor_(executor),
      network_(network),
      random_(random),
      processes_(processes),
      options_(std::move(options)),
      log_(std::move(log)),
      tasks_(executor) {}

std::vector<std::string> Distribution::peers() const {
  std::vector<std::string> names;
  for (const auto& [name, peer] : peers_)
    if (peer->wire) names.push_back(name);
  return names;
}

bool Distribution::is_connected(std::string_view node) const {
  const auto found = peers_.find(node);
  return found != peers_.end() && found->second->wire && !found->second->broken;
}

Handshake::Own Distribution::own() const {
  return {std::string(processes_.node()), options_.cookie, processes_.creation(),
          static_cast<uint32_t>(random_.next())};
}

Distribution::Peer* Distribution::open(const std::string& name) {
  if (const auto found = peers_.find(name); found != peers_.end()) return found->second.get();
  if (peers_.size() >= peers_max) return nullptr;
  const auto& peer = peers_[name] = std::make_shared<Peer>(name);
  tasks_.spawn(keep(peer));
  return peer.get();
}

/// Its task ends soon.
void Distribution::abandon(Peer& peer) {
  peer.broken = true;
  peer.news.wake_all();
  if (peer.wire) peer.wire->stream().close();
}

void Distribution::forward(const Signal& signal) {
  const std::string name(node_of(signal.to));
  Peer* peer = open(name);
  if (peer == nullptr) {
    if (unreachable_.empty()) tasks_.spawn(drop_unreachable());
    unreachable_.insert(name);
    return;
  }
  // Without a connection the signals are relayed.
  if (peer->broken && peer->wire) return;
  Bytes& out = peer->unsent;
  const size_t begin = out.size();
  out.append(Wire::frame_header_bytes, '\0');
  encode_signal(signal, out);
  store_big_endian<uint32_t>(out.data() + begin, out.size() - begin - Wire::frame_header_bytes);
  peer->charge = Charge(unsent_, out.size());
  if (unsent_->bytes > unsent_bytes_max && out.size() > unsent_share_bytes) abandon(*peer);
  peer->news.wake_all();
}

Task<void> Distribution::drop_unreachable() {
  for (const std::string& name : std::exchange(unreachable_, {})) processes_.node_down(name);
  co_return;
}

Task<Status> Distribution::shake_hands(Wire& wire, Handshake& handshake) {
  const bool accepted = handshake.peer().empty();
  for (Status step;;) {
    if (Bytes output = handshake.output(); !output.empty())
      CO_TRY_STATUS(co_await write(wire.stream(), std::move(output)));
    if (!step || handshake.done()) co_return step;
    CO_TRY(const Bytes packet, co_await wire.packet());
    step = handshake.take(packet);
    if (!step || !accepted || handshake.done()) continue;
    if (options_.is_member(handshake.peer()))
      co_return fail(ErrorCode::unauthorized, "{} is the name of a member of the cluster", handshake.peer());
    // Of two simultaneous connections, that of the greater name is used.
    const auto known = peers_.find(handshake.peer());
    if (known != peers_.end() && known->second->dialling && processes_.node() > handshake.peer()) {
      handshake.prefer_own_connection();
      step = fail(ErrorCode::already_exists, "this node is connecting to {}", handshake.peer());
    }
  }
}

Task<void> Distribution::accept(std::unique_ptr<Stream> stream) {
  const Address from = stream->remote_address();
  auto wire = std::make_unique<Wire>(std::move(stream));
  Handshake handshake(own());
  if (const Status shaken = co_await with_timeout(setup_limit, shake_hands(*wire, handshake)); !shaken) {
    if (shaken.error().code == ErrorCode::unauthorized || shaken.error().code == ErrorCode::unsupported)
      log_.warning("an Erlang node at {} is refused: {}", from.host, shaken.error().message);
    co_return;
  }
  // A node that connects again has lost its earlier connection.
  const auto earlier = peers_.find(handshake.peer());
  if (earlier != peers_.end() && (earlier->second->wire || earlier->second->broken)) {
    abandon(*earlier->second);
    lose(*earlier->second);
  }
  Peer* peer = open(handshake.peer());
  if (peer == nullptr) co_return;
  peer->wire = std::move(wire);
  peer->news.wake_all();
}

Task<Result<std::unique_ptr<Wire>>> Distribution::dial(std::string name) {
  if (!is_node_name(name)) co_return fail(ErrorCode::invalid_argument, "it is no name of the form name@host");
  const size_t at = name.find('@');
  const std::string host = name.ends_with("@localhost") ? "127.0.0.1" : name.substr(at + 1);
  if (options_.reach == Reach::none || (options_.reach == Reach::loopback && !is_loopback(host)))
    co_return fail(ErrorCode::unauthorized, "it needs erlang_port, and beyond loopback a private erlang_cookie");
  CO_TRY(const uint16_t port, co_await look_up_port(network_, {host, options_.mapper_port}, name.substr(0, at)));
  CO_TRY(auto stream, co_await connect(network_, {host, port}));
  auto wire = std::make_unique<Wire>(std::move(stream));
  Handshake handshake(own(), name);
  CO_TRY_STATUS(co_await shake_hands(*wire, handshake));
  co_return wire;
}

Task<void> Distribution::try_to_connect(Peer& peer) {
  peer.dialling = true;
  auto wire = co_await with_timeout(setup_limit, dial(peer.name));
  peer.dialling = false;
  if (peer.wire) co_return;
  if (wire) {
    peer.wire = std::move(*wire);
    peer.news.wake_all();
    co_return;
  }
  if (wire.error().code == ErrorCode::already_exists) co_await sleep_for(setup_limit);
  if (peer.wire) co_return;
  log_.debug("no connection to an Erlang node: {}", wire.error().message);
  abandon(peer);
}

Task<void> Distribution::keep(std::shared_ptr<Peer> peer) {
  TaskGroup helpers(executor_);
  if (!peer->wire) helpers.spawn(try_to_connect(*peer));
  while (!peer->wire && !peer->broken) co_await peer->news.wait();
  helpers.cancel();
  peer->dialling = false;
  if (!peer->broken) {
    helpers.spawn(transmit(*peer));
    const Status ended = co_await receive(*peer);
    if (!ended && ended.error().code != ErrorCode::closed && ended.error().code != ErrorCode::io)
      log_.warning("the Erlang node {} is disconnected: {}", peer->name, ended.error().message);
  }
  if (const auto found = peers_.find(peer->name); found != peers_.end() && found->second == peer) lose(*peer);
}

/// Forgets the peer, which its task keeps alive.
void Distribution::lose(Peer& peer) {
  peers_.erase(peer.name);
  if (!peer.wire) return options_.relay(peer.name, signals_in(peer.unsent, peer.name));
  processes_.node_down(peer.name);
  options_.lost(peer.name);
}

Task<Status> Distribution::wait_for_bytes(Peer& peer) {
  Timer probe(executor_);
  probe.arm(executor_.now() + peer_silence_limit / 2, [this, &peer] {
    // No process has the name, so the peer's runtime answers with `noproc`.
    const Term nobody = Term::tuple({Term::atom("$asterism_probe"), Term::atom(peer.name)});
    const Term from = Term::pid(processes_.node(), processes_.creation(), 0);
    if (!peer.broken) forward({Signal::Kind::monitor, from, nobody, {}, processes_.make_reference()});
  });
  co_return co_await with_timeout(peer_silence_limit, peer.wire->fill_frame());
}

/// Drops a message that is too large, and tells its sender if that waits for an answer.
Status Distribution::refuse(Peer& peer, BytesView frame, const Error& error) {
  TRY(const auto refusal, refusal_of(frame, error.message));
  if (refusal && node_of(refusal->to) == peer.name)
    forward(*refusal);
  else
    log_.warning("a message of the Erlang node {} is dropped: {}", peer.name, error.message);
  return {};
}

/// The peer is not read meanwhile, which slows its senders. A cast of rpc takes a process until it is served, and would
/// be dropped unnoticed where there is none.
Task<Status> Distribution::wait_for_room(Peer& peer, Account& account, bool for_cast) {
  const Instant until = executor_.now() + Processes::stall_time;
  for (; !peer.broken; co_await sleep_for(Processes::backlog_poll)) {
    const Backlog backlog = processes_.backlog(account);
    if (backlog == Backlog::stalled) {
      processes_.discard(account);
      co_return fail(ErrorCode::overloaded, "none of its waiting messages was received for 10 s");
    }
    const bool lacks_processes = for_cast && processes_.own()->processes > Servers::processes_max / 2;
    if (backlog == Backlog::none && (!lacks_processes || executor_.now() >= until)) break;
  }
  co_return Status();
}

Task<Status> Distribution::receive(Peer& peer) {
  const auto account = std::make_shared<Account>("", ++connections_);
  while (!peer.broken) {
    const auto frame = peer.wire->take_frame();
    if (!frame) {
      CO_TRY(const Bytes beginning, co_await with_timeout(peer_silence_limit, peer.wire->skip_frame()));
      CO_TRY_STATUS(refuse(peer, beginning, frame.error()));
      continue;
    }
    if (!*frame) {
      CO_TRY_STATUS(co_await wait_for_bytes(peer));
      co_await yield_now();
      continue;
    }
    // A tick is never answered: C nodes answer each one themselves.
    if ((*frame)->empty()) continue;
    auto decoded = decode_signal(**frame, message_limits);
    if (!decoded && decoded.error().code == ErrorCode::too_large) {
      CO_TRY_STATUS(refuse(peer, **frame, decoded.error()));
      continue;
    }
    CO_TRY(auto signal, std::move(decoded));
    if (!signal) continue;
    if (signal->from.is(Term::Kind::pid) && node_of(signal->from) != peer.name)
      co_return fail(ErrorCode::corrupt, "it sent a signal of another node's process");
    const bool is_cast = signal->kind == Signal::Kind::spawn && signal->value[0].is_atom("execute_cast");
    processes_.deliver(std::move(*signal), account);
    if (is_cast || processes_.backlog(*account) != Backlog::none)
      CO_TRY_STATUS(co_await wait_for_room(peer, *account, is_cast));
  }
  co_return Status();
}

Task<void> Distribution::transmit(Peer& peer) {
  const auto filled = [](Peer& of) -> Task<Status> {
    while (of.unsent.empty()) co_await of.news.wait();
    co_return Status();
  };
  while (true) {
    if (!co_await with_timeout(tick_every, filled(peer))) peer.unsent.append(Wire::frame_header_bytes, '\0');
    const Charge charge = std::move(peer.charge);
    if (!co_await with_timeout(peer_silence_limit, write_all(peer.wire->stream(), std::exchange(peer.unsent, {}))))
      co_return abandon(peer);
  }
}

}  // namespace asterism::applications
