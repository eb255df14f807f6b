#include "services/content/peers/dht_server.h"

#include "engine/base/contains.h"
#include "engine/runtime/timeout.h"

namespace asterism::content {

constexpr Duration dht_stream_idle_limit = 60s;
static_assert(DhtMessage::bytes_max < MuxStream::unread_message_bytes_max);

bool serves_dht(const RemotePeer& peer) {
  return peer.is_connected() && contains(peer.identify.protocols, dht_protocol);
}

Task<Status> DhtServer::serve(RemotePeer& peer, MuxStream& stream) {
  while (true) {
    CO_TRY(Bytes bytes, co_await with_timeout(dht_stream_idle_limit, read_message(stream, DhtMessage::bytes_max)));
    ++counters_.requests;
    const Status served = co_await serve_request(peer, stream, std::move(bytes));
    counters_.errors += !served;
    CO_TRY_STATUS(served);
    // A stream may have thousands of requests waiting.
    co_await yield_now();
  }
}

Task<Status> DhtServer::serve_request(RemotePeer& peer, MuxStream& stream, Bytes bytes) {
  CO_TRY(const DhtMessage request, DhtMessage::decode(std::exchange(bytes, {})));
  DhtMessage answer{.type = request.type, .key = request.key};
  switch (request.type) {
    case DhtMessage::Type::add_provider:
      add_provider(peer, request);
      co_return Status();
    case DhtMessage::Type::put_value:
      CO_TRY_STATUS(co_await put_record(request));
      answer.value = request.value;
      break;
    case DhtMessage::Type::get_value:
      if (const Result<PeerId> name = name_of_record_key(request.key)) {
        CO_TRY(answer.value, co_await best_record(*name));
      }
      answer.closer = closer_peers(peer, request.key);
      break;
    case DhtMessage::Type::get_providers: {
      CO_TRY(answer.providers, co_await providers_for(peer, request.key));
      answer.closer = closer_peers(peer, request.key);
      break;
    }
    case DhtMessage::Type::find_node:
      answer.closer = closer_peers(peer, request.key);
      break;
    case DhtMessage::Type::ping:
      break;
  }
  const Bytes encoded = answer.encode();
  const Semaphore::Permit memory = co_await stream.reserve_to_send(encoded.size());
  co_return co_await write_message(stream, encoded);
}

std::vector<PeerAddress> DhtServer::closer_peers(const RemotePeer& asker, BytesView key) {
  const overlay::Key target = dht_position(key);
  std::map<overlay::Key, PeerAddress> by_distance;
  for (const PeerAddress& sibling : local_.siblings()) by_distance[dht_position(sibling.id.bytes()) ^ target] = sibling;
  for (const auto& [id, peer] : host_.peers()) {
    // A peer that does not serve the DHT is named only to one that looks for it.
    if (id == asker.id || !(serves_dht(*peer) || id.bytes() == key)) continue;
    const PeerAddress told{.id = id, .addresses = lan_addresses(peer->redial_target().addresses, asker.remote)};
    if (!told.addresses.empty()) by_distance[dht_position(id.bytes()) ^ target] = told;
  }
  std::vector<PeerAddress> nearest;
  for (auto& [distance, peer] : by_distance)
    if (nearest.size() < dht_bucket_size) nearest.push_back(std::move(peer));
  return nearest;
}

Task<Result<std::vector<PeerAddress>>> DhtServer::providers_for(const RemotePeer& asker, BytesView key) {
  ByteReader in(key);
  const Cid cid{.hash = Multihash::read(in)};
  std::vector<PeerAddress> providers;
  if (!in.failed() && in.at_end() && !cid.hash.is_identity()) {
    CO_TRY(const auto sizes, co_await local_.sizes({cid}));
    if (sizes.at(0)) {
      providers = local_.siblings();
      providers.insert(providers.begin(), {.id = host_.id(), .addresses = host_.addresses()});
    }
  }
  for (PeerAddress& provider : stored_providers(key)) {
    provider.addresses = lan_addresses(provider.addresses, asker.remote);
    providers.push_back(std::move(provider));
  }
  if (providers.size() > DhtMessage::peers_max) providers.resize(DhtMessage::peers_max);
  co_return providers;
}

void DhtServer::add_provider(const RemotePeer& sender, const DhtMessage& request) {
  // A peer announces only itself.
  const auto told = std::ranges::find(request.providers, sender.id, &PeerAddress::id);
  if (told == request.providers.end()) return;
  const DhtMessage stored{.providers = {{.id = sender.id, .addresses = sender.follow(*told).addresses}}};
  providers_.put(sha256(request.key) + sender.id.bytes(), stored.encode(), executor_.now());
}

std::vector<PeerAddress> DhtServer::stored_providers(BytesView multihash) {
  std::vector<PeerAddress> providers;
  for (const Bytes& stored : providers_.find(sha256(multihash), dht_bucket_size, executor_.now()))
    providers.push_back(DhtMessage::decode(stored).value().providers.at(0));
  return providers;
}

std::optional<Bytes> DhtServer::stored_record(const PeerId& name) {
  std::vector<Bytes> found = records_.find(sha256(name.bytes()), 1, executor_.now());
  if (found.empty()) return std::nullopt;
  return std::move(found.front());
}

Task<Result<std::optional<Bytes>>> DhtServer::best_record(PeerId name) {
  CO_TRY(const std::optional<Bytes> own, co_await local_.record(name));
  BestRecord best(local_, name);
  best.offer(own);
  best.offer(stored_record(name));
  co_return best.record();
}

Task<Status> DhtServer::put_record(const DhtMessage& request) {
  CO_TRY(const PeerId name, name_of_record_key(request.key));
  if (!request.value) co_return fail(ErrorCode::invalid_argument, "PUT_VALUE has no record");
  CO_TRY_STATUS(local_.check_record(name, *request.value));
  CO_TRY(const std::optional<Bytes> known, co_await best_record(name));
  BestRecord best(local_, name);
  best.offer(request.value);
  best.offer(known);
  if (best.record() != request.value)
    co_return fail(ErrorCode::invalid_argument, "a newer record of {} is stored", name.text());
  records_.put(sha256(name.bytes()), *request.value, executor_.now());
  co_return Status();
}

void BestRecord::offer(const std::optional<Bytes>& record) {
  if (!record || record == record_) return;
  const Result<uint64_t> sequence = local_.check_record(name_, *record);
  if (!sequence || (record_ && *sequence <= sequence_)) return;
  record_ = record;
  sequence_ = *sequence;
}

}  // namespace asterism::content
