#include "services/content/peers/dht_client.h"

#include <set>

namespace asterism::content {

Task<Result<std::vector<std::shared_ptr<RemotePeer>>>> DhtClient::look_up(DhtMessage request,
                                                                          DhtLookup::OnAnswer on_answer) {
  std::vector<std::shared_ptr<RemotePeer>> nearest;
  if (std::ranges::any_of(host_.peers(), [](const auto& each) { return serves_dht(*each.second); })) {
    const Semaphore::Permit turn = co_await turns_.acquire();
    ++counters_.dht_lookups;
    DhtLookup lookup(ports_.executor, ports_.random, host_, std::move(request), std::move(on_answer));
    nearest = co_await lookup.run();
  }
  if (host_.is_stopped()) co_return fail(ErrorCode::closed, "this node stops");
  co_return nearest;
}

Task<Result<size_t>> DhtClient::tell_nearest(DhtMessage request) {
  const DhtMessage search{.type = DhtMessage::Type::find_node, .key = request.key};
  CO_TRY(const auto nearest, co_await look_up(search, [](const RemotePeer&, const DhtMessage&) {}));
  size_t told = 0;
  const auto tell = [&](RemotePeer& peer) -> Task<void> {
    if (co_await ask_dht(peer, request)) ++told;
  };
  TaskGroup requests(ports_.executor);
  for (const std::shared_ptr<RemotePeer>& peer : nearest) requests.spawn(tell(*peer));
  co_await requests.join();
  co_return told;
}

Task<Result<size_t>> DhtClient::provide(Cid cid) {
  const PeerAddress own{.id = host_.id(), .addresses = host_.addresses()};
  co_return co_await tell_nearest(
      {.type = DhtMessage::Type::add_provider, .key = cid.hash.bytes(), .providers = {own}});
}

Task<Status> DhtClient::find_providers(Cid cid, std::function<void(DialTarget)> found) {
  std::set<PeerId> skipped{host_.id()};
  for (const PeerAddress& sibling : local_.siblings()) skipped.insert(sibling.id);
  const size_t skipped_max = skipped.size() + dht_bucket_size;
  const auto offer = [&](DialTarget provider) {
    // A later answer may name it with an address.
    if (provider.addresses.empty() && host_.find(*provider.id) == nullptr) return;
    if (skipped.size() < skipped_max && skipped.insert(*provider.id).second) found(std::move(provider));
  };
  const DhtMessage request{.type = DhtMessage::Type::get_providers, .key = cid.hash.bytes()};
  for (const PeerAddress& stored : server_.stored_providers(request.key))
    offer({.id = stored.id, .addresses = stored.addresses});
  CO_TRY_STATUS(co_await look_up(request, [&](const RemotePeer& sender, const DhtMessage& answer) {
    for (const PeerAddress& told : answer.providers) offer(sender.follow(told));
  }));
  co_return Status();
}

Task<Result<size_t>> DhtClient::put_record(PeerId name, Bytes record) {
  return tell_nearest({.type = DhtMessage::Type::put_value, .key = record_key(name), .value = std::move(record)});
}

Task<Result<Bytes>> DhtClient::get_record(PeerId name) {
  BestRecord best(local_, name);
  best.offer(server_.stored_record(name));
  const DhtMessage request{.type = DhtMessage::Type::get_value, .key = record_key(name)};
  CO_TRY_STATUS(
      co_await look_up(request, [&](const RemotePeer&, const DhtMessage& answer) { best.offer(answer.value); }));
  if (!best.record()) co_return fail(ErrorCode::not_found, "no peer has a valid record of {}", name.text());
  co_return *best.record();
}

}  // namespace asterism::content
