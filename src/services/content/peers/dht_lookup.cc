#include "services/content/peers/dht_lookup.h"

#include "engine/runtime/timeout.h"
#include "services/content/peers/dht_server.h"

namespace asterism::content {

namespace {

/// The limit of a query includes its dial.
constexpr Duration dht_request_limit = 3s, dht_query_limit = 5s, dht_lookup_limit = 20s;
constexpr size_t dht_targets_max = 512;

/// A locator is too short for addresses, so it is the beginning of the position.
overlay::Contact contact_of(const PeerId& id) {
  const overlay::Key position = dht_position(id.bytes());
  return {.key = position, .at = overlay::Locator(position.bytes(overlay::Key::bytes_max))};
}

Task<Result<DhtMessage>> exchange_dht_messages(RemotePeer& peer, const DhtMessage& request) {
  CO_TRY(const std::unique_ptr<MuxStream> stream, co_await peer.open({std::string(dht_protocol)}));
  CO_TRY_STATUS(co_await write_message(*stream, request.encode()));
  Bytes answer;
  if (request.type != DhtMessage::Type::add_provider) {
    CO_TRY(answer, co_await read_message(*stream, DhtMessage::bytes_max));
  }
  stream->finish();
  co_return DhtMessage::decode(answer);
}

}  // namespace

Task<Result<DhtMessage>> ask_dht(RemotePeer& peer, const DhtMessage& request) {
  co_return co_await with_timeout(dht_request_limit, exchange_dht_messages(peer, request));
}

DhtLookup::DhtLookup(Executor& executor, Random& random, PeerHost& host, DhtMessage request, OnAnswer on_answer)
    : executor_(executor),
      host_(host),
      request_(std::move(request)),
      on_answer_(std::move(on_answer)),
      kademlia_(dht_position(host.id().bytes()), random, dht_bucket_size) {}

overlay::Contact DhtLookup::remember(DialTarget target) {
  const overlay::Contact contact = contact_of(*target.id);
  DialTarget& known = targets_[Bytes(contact.at.bytes())];
  if (known.addresses.empty()) known = std::move(target);
  return contact;
}

Task<std::vector<std::shared_ptr<RemotePeer>>> DhtLookup::run() {
  for (const auto& [id, peer] : host_.peers())
    if (serves_dht(*peer)) kademlia_.met(remember({.id = id}), executor_.now());
  kademlia_.find(dht_position(request_.key), executor_.now());
  const Instant deadline = executor_.now() + dht_lookup_limit;
  std::vector<std::shared_ptr<RemotePeer>> nearest;
  TaskGroup queries(executor_);
  overlay::Kademlia::Output output = kademlia_.output();
  for (; output.found.empty(); output = kademlia_.output()) {
    for (const overlay::Kademlia::Query& each : output.queries) queries.spawn(query(each));
    if (!co_await with_deadline(deadline, woken(query_ended_))) co_return nearest;
  }
  for (const overlay::Contact& contact : output.found.front().nearest)
    if (auto peer = host_.find(*targets_.find(contact.at.bytes())->second.id)) nearest.push_back(std::move(peer));
  co_return nearest;
}

Task<void> DhtLookup::query(overlay::Kademlia::Query query) {
  const DialTarget target = targets_.find(query.to.bytes())->second;
  const auto closer = co_await with_timeout(dht_query_limit, ask(target));
  if (closer)
    kademlia_.answered(query.id, contact_of(*target.id), *closer, executor_.now());
  else
    kademlia_.unanswered(query.id, executor_.now());
  query_ended_.wake_all();
}

Task<Result<std::vector<overlay::Contact>>> DhtLookup::ask(DialTarget target) {
  CO_TRY(const std::shared_ptr<RemotePeer> peer, co_await host_.dial(std::move(target)));
  CO_TRY(const DhtMessage answer, co_await ask_dht(*peer, request_));
  on_answer_(*peer, answer);
  std::vector<overlay::Contact> closer;
  for (const PeerAddress& told : answer.closer) {
    DialTarget next = peer->follow(told);
    // It would fail for good, although a later answer may name it with an address.
    if (next.addresses.empty() && host_.find(told.id) == nullptr) continue;
    if (targets_.size() < dht_targets_max) closer.push_back(remember(std::move(next)));
  }
  co_return closer;
}

}  // namespace asterism::content
