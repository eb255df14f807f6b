// Where a torrent finds peers and pieces: trackers, the DHT, and web seeds (BEP 19).
#include "engine/base/retry.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/timeout.h"
#include "services/swarms/peer/dht.h"
#include "services/swarms/peer/torrent.h"
#include "services/swarms/peer/tracker_client.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

constexpr Duration first_retry = 2s, announce_interval_min = 5s, announce_interval_max = 1h, dht_interval = 10min;
constexpr Duration web_seed_idle = 250ms, web_seed_retry_max = 5min;
constexpr size_t error_page_bytes_max = 64 << 10;

void Torrent::start_sources() {
  add_peers(link().peers, true);
  if (options_.more_peers && !options_.complete) add_peers(options_.more_peers(), true);
  for (const Bytes& swarm : link().swarms()) {
    // A private torrent uses one tracker at a time (BEP 27).
    if (!is_private())
      for (const std::string& url : link().trackers) tasks_.spawn(use_trackers({url}, swarm));
    else if (!link().trackers.empty())
      tasks_.spawn(use_trackers(link().trackers, swarm));
    if (context_.dht != nullptr) tasks_.spawn(use_dht(swarm));
  }
}

Announce Torrent::announce(Bytes swarm, Announce::Event event) const {
  return {.swarm = std::move(swarm),
          .peer_id = context_.peer_id,
          .uploaded = uploaded_.bytes,
          .downloaded = downloaded_.bytes,
          .left = have_.empty() ? block_bytes : bytes_ - done_ + left_out_bytes_,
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

Task<Status> Torrent::completion_announced() {
  while (complete_ && !failure_ && !leeching_at_.empty()) co_await tracker_answered_.wait();
  co_return Status();
}

Task<Result<Announced>> Torrent::announce_once(std::string url, Announcing& state) {
  const std::pair key(url, state.swarm);
  const Address tracker = address_of_url(url).value_or(Address());
  Announce sent = announce(state.swarm, Announce::Event::none);
  // Files that were there from the start are no completed download (BEP 3).
  if (state.was_leecher && sent.left == 0 && downloaded_.bytes > 0) sent.event = Announce::Event::completed;
  if (!announced_.contains(key)) sent.event = Announce::Event::started;
  const bool will_complete = sent.left > 0 && !complete_ && !options_.wants_metainfo_only;
  if (will_complete) leeching_at_.insert(key);
  const auto answer = co_await announce_to(context_, url, sent);
  if (!answer || !will_complete) leeching_at_.erase(key);
  tracker_answered_.wake_all();
  if (!answer) {
    const std::string named = tracker.host.empty() ? url.substr(0, url.find(':')) + "://…" : tracker.to_string();
    source_problems_[url] = fmt::format("tracker {}: {}", named, problem_words(answer.error()));
    co_return answer;
  }
  source_problems_.erase(url);
  announced_.insert(key);
  state.was_leecher = will_complete;
  const bool has_moved = !state.tracker.empty() && state.tracker != url;
  state.tracker = url;
  // Only a private torrent moves on. A hybrid one does so for each of its two swarms, and drops its peers once.
  if (has_moved && std::exchange(moved_to_tracker_, url) != url) forget_peers();
  std::vector<Address> found;
  expand_all(answer->peers, endpoint_v4_bytes, found);
  expand_all(answer->peers6, endpoint_v6_bytes, found);
  add_peers(found, is_this_machine(tracker.host));
  co_return answer;
}

/// Announces to one of the trackers, and to the next one when that fails.
Task<void> Torrent::use_trackers(std::vector<std::string> urls, Bytes swarm) {
  Announcing state{.swarm = std::move(swarm), .hurry = first_retry};
  Backoff retries(first_retry, announce_interval_max);
  for (size_t failures = 0; !failure_;) {
    const auto answer = co_await announce_once(urls[failures % urls.size()], state);
    if (!answer) {
      const bool all_were_tried = ++failures % urls.size() == 0;
      if (all_were_tried) co_await sleep_for(retries.next());
      continue;
    }
    retries.reset();
    // The completion came while the announce was in flight.
    if (state.was_leecher && complete_) continue;
    const auto seconds = [](uint32_t count) { return std::min<Duration>(1s * count, announce_interval_max); };
    const Duration least = seconds(answer->min_interval_s);
    state.hurry = std::max(state.hurry, least);
    co_await pause(std::max({seconds(answer->interval_s), least, announce_interval_min}), state.hurry);
  }
}

Task<void> Torrent::use_dht(Bytes swarm) {
  Backoff retries(first_retry, dht_interval);
  for (Duration hurry = first_retry; !failure_ && !is_private();) {
    // A link may turn out to be private, so it is not announced before its metadata is known.
    const bool announces = metainfo() && context_.dht->is_reachable();
    add_peers(co_await context_.dht->search(swarm, announces ? context_.listens_at.port : uint16_t{0}), true);
    const bool joined = context_.dht->contacts() > 0 && metainfo();
    co_await pause(joined ? dht_interval : retries.next(), hurry);
  }
}

Task<Status> Torrent::fetch_from_web(WebClient& web, std::string url, Partial& partial) {
  for (const Span& span : metainfo()->spans(partial.piece)) {
    const TorrentFile& file = metainfo()->files[span.file];
    std::string place = url;
    if (file.path != metainfo()->link.name && !place.ends_with('/')) place += '/';
    if (place.ends_with('/')) place += file.web_path;
    while (!download_->may_request(span.bytes)) co_await sleep_for(web_seed_idle);
    WebRequest request{.url = std::move(place), .bytes_max = span.bytes + error_page_bytes_max};
    request.headers.emplace_back("Range", fmt::format("bytes={}-{}", span.in_file, span.in_file + span.bytes - 1));
    const auto answer = co_await web.get(std::move(request));
    const bool is_more = answer ? answer->status / 100 == 2 && answer->body.size() > span.bytes
                                : answer.error().code == ErrorCode::too_large;
    if (is_more && span.bytes != file.bytes)
      co_return fail(ErrorCode::unavailable, "it does not serve ranges of {}", file.path);
    if (is_more) co_return fail(ErrorCode::unavailable, "its {} is longer than the torrent's", file.path);
    if (!answer) co_return fail(answer.error());
    const HttpResponse& got = *answer;
    if (got.status != 206 && (got.status != 200 || span.bytes != file.bytes))
      co_return fail(ErrorCode::unavailable, "it answered a range of {} with status {}", file.path, got.status);
    if (got.body.size() != span.bytes)
      co_return fail(ErrorCode::unavailable, "it sent {} bytes for a range of {} bytes of {}", got.body.size(),
                     span.bytes, file.path);
    got.body.copy(partial.data.data() + span.in_piece, span.bytes);
    count_download(span.bytes);
  }
  co_return Status();
}

Task<void> Torrent::use_web_seed(std::string url) {
  const std::vector<bool> all(have_.size(), true);
  const std::string server = address_of_url(url).value_or(Address()).to_string();
  WebClient web(context_.ports);
  Backoff retries(first_retry, web_seed_retry_max);
  while (download_->remaining() > 0 && !failure_ && !is_banned(url)) {
    std::unique_ptr<Partial> partial = download_->take(all, true);
    if (!partial) {
      co_await sleep_for(web_seed_idle);
      continue;
    }
    // Blocks that a peer has left in it are replaced, so that a wrong piece is the server's.
    std::ranges::fill(partial->data, '\0');
    partial->sources.clear();
    if (const Status fetched = co_await fetch_from_web(web, url, *partial); !fetched) {
      download_->give_back(std::move(partial));
      source_problems_[url] = fmt::format("web seed {}: {}", server, problem_words(fetched.error()));
      co_await sleep_for(retries.next());
      continue;
    }
    if (!is_banned(url)) source_problems_.erase(url);
    retries.reset();
    partial->sources = {url};
    download_->deliver(std::move(partial));
  }
}

}  // namespace asterism::swarms
