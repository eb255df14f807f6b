// Where a torrent finds peers and pieces: trackers, the DHT, and web seeds (BEP 19).
#include "ports/loopback.h"
#include "runtime/timeout.h"
#include "swarm/peer/dht.h"
#include "swarm/peer/torrent.h"
#include "swarm/peer/tracker_client.h"
#include "swarm/wire/endpoint.h"

namespace asterism::swarm {

constexpr Duration first_retry = 2s, announce_interval_min = 5s, announce_interval_max = 1h, dht_interval = 10min;
constexpr Duration web_seed_idle = 250ms, web_seed_retry_max = 5min;

void Torrent::start_sources() {
  add_peers(link().peers, true);
  if (options_.more_peers && !options_.complete) add_peers(options_.more_peers(), true);
  for (const Bytes& swarm : link().swarms()) {
    for (const std::string& url : link().trackers) tasks_.spawn(use_tracker(url, swarm));
    if (context_.dht != nullptr) tasks_.spawn(use_dht(swarm));
  }
}

Announce Torrent::announce(Bytes swarm, Announce::Event event) const {
  return {.swarm = std::move(swarm),
          .peer_id = context_.peer_id,
          .port = context_.listens_at.port,
          .uploaded = uploaded_.bytes,
          .downloaded = downloaded_.bytes,
          .left = have_.empty() ? block_bytes : bytes_ - done_,
          .event = event};
}

std::vector<std::pair<std::string, Announce>> Torrent::farewells() const {
  std::vector<std::pair<std::string, Announce>> all;
  for (const auto& [url, swarm] : announced_) all.emplace_back(url, announce(swarm, Announce::Event::stopped));
  return all;
}

/// Waits for the interval or the torrent's completion. Without peers it waits for `hurry` only, which it doubles.
Task<void> Torrent::pause(Duration interval, Duration& hurry) {
  const Instant until = context_.now() + interval;
  if (complete_) co_return co_await sleep_until(until);
  while (!complete_ && !failure_ && context_.now() < until) {
    (void)co_await with_deadline(std::min(until, context_.now() + hurry), woken(completed_));
    if (!peers_.empty()) continue;
    hurry = std::min(2 * hurry, interval);
    break;
  }
}

Task<void> Torrent::use_tracker(std::string url, Bytes swarm) {
  const Address tracker = address_of_url(url).value_or(Address());
  bool was_leecher = false;
  for (Duration hurry = first_retry, retry = first_retry; !failure_;) {
    Announce sent = announce(swarm, Announce::Event::none);
    if (was_leecher && sent.left == 0) sent.event = Announce::Event::completed;
    if (!announced_.contains({url, swarm})) sent.event = Announce::Event::started;
    const auto answer = co_await announce_to(context_, url, sent);
    if (!answer) {
      source_problems_[url] = fmt::format("tracker {}: {}", tracker.to_string(), answer.error().message);
      co_await sleep_for(std::exchange(retry, std::min(2 * retry, announce_interval_max)));
      continue;
    }
    source_problems_.erase(url);
    announced_.emplace(url, swarm);
    was_leecher = sent.left > 0;
    retry = first_retry;
    std::vector<Address> found;
    expand_all(answer->peers, endpoint_v4_bytes, found);
    expand_all(answer->peers6, endpoint_v6_bytes, found);
    add_peers(found, is_loopback(tracker.host) || tracker.host == "localhost");
    if (was_leecher && complete_) continue;
    const Duration interval = std::chrono::seconds(answer->interval_s);
    co_await pause(std::clamp(interval, announce_interval_min, announce_interval_max), hurry);
  }
}

Task<void> Torrent::use_dht(Bytes swarm) {
  for (Duration hurry = first_retry, retry = first_retry; !failure_ && !is_private();) {
    // A link may turn out to be private, so it is not announced before its metadata is known.
    const bool announces = metainfo() && context_.dht->is_reachable();
    add_peers(co_await context_.dht->search(swarm, announces ? context_.listens_at.port : 0), true);
    const bool joined = context_.dht->contacts() > 0 && metainfo();
    co_await pause(joined ? dht_interval : std::exchange(retry, std::min(2 * retry, dht_interval)), hurry);
  }
}

Task<Status> Torrent::fetch_from_web(std::string url, Partial& partial) {
  for (const Span& span : metainfo()->spans(partial.piece)) {
    const TorrentFile& file = metainfo()->files[span.file];
    std::string place = url;
    if (file.path != metainfo()->link.name && !place.ends_with('/')) place += '/';
    if (place.ends_with('/')) place += percent_encode(file.path, "/");
    while (!download_->may_request(span.bytes)) co_await sleep_for(web_seed_idle);
    HttpHeaders range{{"Range", fmt::format("bytes={}-{}", span.in_file, span.in_file + span.bytes - 1)}};
    CO_TRY(const HttpResponse got, co_await fetch_url(context_.ports, place, "", std::move(range), span.bytes + 4096));
    if ((got.status != 206 && (got.status != 200 || span.bytes != file.bytes)) || got.body.size() != span.bytes)
      co_return fail(ErrorCode::unavailable, "it answered a range with status {}", got.status);
    got.body.copy(partial.data.data() + span.in_piece, span.bytes);
    count_download(span.bytes);
  }
  co_return Status();
}

Task<void> Torrent::use_web_seed(std::string url) {
  const std::vector<bool> all(have_.size(), true);
  for (Duration retry = first_retry; download_->remaining() > 0 && !failure_ && !is_banned(url);) {
    std::unique_ptr<Partial> partial = download_->take(all, true);
    if (!partial) {
      co_await sleep_for(web_seed_idle);
      continue;
    }
    // Blocks that a peer has left in it are replaced, so that a wrong piece is the server's.
    std::ranges::fill(partial->data, '\0');
    partial->sources.clear();
    if (const Status fetched = co_await fetch_from_web(url, *partial); !fetched) {
      download_->give_back(std::move(partial));
      source_problems_[url] = "web seed: " + fetched.error().message;
      co_await sleep_for(std::exchange(retry, std::min(2 * retry, web_seed_retry_max)));
      continue;
    }
    source_problems_.erase(url);
    retry = first_retry;
    partial->sources = {url};
    download_->deliver(std::move(partial));
  }
}

}  // namespace asterism::swarm
