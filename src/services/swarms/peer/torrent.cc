#include "services/swarms/peer/torrent.h"

#include <fmt/ranges.h>

#include "engine/runtime/timeout.h"
#include "front/http/http_message.h"
#include "services/swarms/peer/tracker_client.h"

namespace asterism::swarms {

constexpr Duration tend_every = 250ms, try_again_after = 500ms, trouble_shown_for = 5s, look_every = 1s;
constexpr Duration stalled_after = 5s;
constexpr int strikes_to_ban = 3;
constexpr size_t problems_shown_max = 3;

/// Selects the file with this path, or the files below it. False if there is none.
static bool select_path(const Metainfo& metainfo, std::string path, std::vector<bool>& selected) {
  if (!path.ends_with('/')) path += '/';
  bool found = false;
  for (size_t i = 0; i < selected.size(); ++i)
    if ((metainfo.files[i].path + "/").starts_with(path)) selected[i] = found = true;
  return found;
}

Result<std::vector<bool>> select_files(const Metainfo& metainfo, const std::vector<std::string>& only) {
  std::vector<bool> selected(metainfo.files.size(), only.empty());
  for (const std::string& given : only) {
    const std::string path = given.starts_with("./") ? given.substr(2) : given;
    const bool is_within = !given.empty() && select_path(metainfo, metainfo.link.name + "/" + path, selected);
    if (!is_within && !select_path(metainfo, path, selected))
      return fail(ErrorCode::invalid_argument, "the torrent has no file or directory {}", given);
  }
  return selected;
}

Torrent::Torrent(PeerContext& context, TorrentOptions options)
    : context_(context), options_(std::move(options)), tasks_(context.ports.executor) {
  tasks_.spawn(run());
  tasks_.spawn(tend());
}

Task<Result<std::vector<bool>>> Torrent::find_missing() {
  std::vector<bool> missing(metainfo()->pieces());
  done_ = 0;
  if (options_.complete)
    CO_TRY_STATUS(co_await content_->find_borders());
  else
    CO_TRY_STATUS(co_await content_->open());
  for (uint32_t piece = 0; piece < missing.size(); ++piece) {
    if (piece % 4096 == 4095) co_await yield_now();
    if (!content_->is_wanted(piece)) continue;
    if (!options_.complete) {
      CO_TRY(const bool there, co_await content_->check(piece));
      missing[piece] = !there;
    }
    if (!missing[piece]) done_ += content_->selected_bytes(piece);
  }
  co_return missing;
}

Task<Status> Torrent::prepare() {
  CO_TRY(const std::vector<bool> selected, select_files(*metainfo(), options_.only));
  for (size_t i = 0; i < selected.size(); ++i) (selected[i] ? bytes_ : left_out_bytes_) += metainfo()->files[i].bytes;
  const ContentOptions of_content{.selected = selected,
                                  .stamps = options_.stamps,
                                  .keeps_borders = options_.keeps_borders,
                                  .repairs = options_.repairs};
  content_ = std::make_unique<Content>(context_, *options_.store, metainfo(), of_content);
  auto missing = co_await find_missing();
  for (; !missing; missing = co_await find_missing()) {
    report(missing.error());
    if (failure_) co_return fail(*failure_);
    co_await sleep_for(try_again_after);
  }
  for (uint32_t piece = 0; piece < missing->size(); ++piece)
    have_.push_back(!(*missing)[piece] && content_->is_whole(piece));
  if (done_ < bytes_) {
    Download::Events events{[this](uint32_t piece) { piece_stored(piece); },
                            [this](const std::set<std::string>& sources) {
                              ++context_.counters.wrong_pieces;
                              blame(sources, sources.size() == 1 ? strikes_to_ban : 1);
                            },
                            [this](const Error& error) { report(error); }};
    download_ = std::make_unique<Download>(context_, *content_, metainfo(), std::move(*missing), options_.download_rate,
                                           std::move(events));
    for (const std::string& url : link().web_seeds) tasks_.spawn(use_web_seed(url));
  }
  for (Peer* peer : peers_) peer->begin_pieces(true);
  co_return Status();
}

Task<void> Torrent::run() {
  // A magnet link needs peers first; otherwise they are sought when it is known what is missing.
  const bool is_link = !metainfo();
  if (is_link) start_sources();
  while (!metainfo()) co_await changed_.wait();
  if (options_.wants_metainfo_only) {
    complete_ = true;
    co_return completed_.wake_all();
  }
  if (const Status prepared = co_await prepare(); !prepared) co_return report(prepared.error());
  if (!is_link) start_sources();
  while (download_ && download_->remaining() > 0) co_await changed_.wait();
  while (!failure_ && !complete_) {
    const Status published = co_await content_->publish();
    complete_ = published.has_value();
    if (complete_) break;
    report(published.error());
    co_await sleep_for(try_again_after);
  }
  completed_.wake_all();
}

Task<Status> Torrent::completion() {
  while (!complete_ && !failure_) co_await completed_.wait();
  co_return failure_ ? Status(fail(*failure_)) : Status();
}

Task<Status> Torrent::failure() {
  while (!failure_) co_await completed_.wait();
  co_return fail(*failure_);
}

Task<Status> Torrent::verify_files() {
  ASSERT(failure_);
  if (!content_) co_return fail(*failure_);
  co_return co_await content_->verify_files();
}

void Torrent::learn(Metainfo learned) {
  options_.metainfo = std::make_shared<const Metainfo>(std::move(learned));
  changed_.wake_all();
}

void Torrent::report(const Error& error) {
  if (may_pass(error)) {
    trouble_ = error.message;
    trouble_until_ = context_.now() + trouble_shown_for;
    return;
  }
  if (failure_) return;
  failure_ = error;
  context_.ports.log.warning("torrent {} has stopped: {}", to_hex(link().id()), percent_encode(error.message, " /:,'"));
  for (Peer* peer : peers_) peer->close({ErrorCode::closed, "the torrent has stopped"});
  completed_.wake_all();
}

void Torrent::piece_stored(uint32_t piece) {
  have_[piece] = content_->is_whole(piece);
  done_ += content_->selected_bytes(piece);
  for (Peer* peer : peers_) peer->piece_stored(piece);
  changed_.wake_all();
}

bool Torrent::is_banned(const std::string& name) const {
  const auto found = strikes_.find(name);
  return found != strikes_.end() && found->second >= strikes_to_ban;
}

void Torrent::blame(const std::set<std::string>& sources, int strikes) {
  for (const std::string& source : sources) {
    if (strikes_.size() >= banned_max && !strikes_.contains(source))
      strikes_.erase(std::next(strikes_.begin(), static_cast<ptrdiff_t>(context_.ports.random.below(strikes_.size()))));
    strikes_[source] += strikes;
    const bool is_web_seed = std::ranges::count(link().web_seeds, source) > 0;
    if (is_web_seed && is_banned(source))
      source_problems_[source] = fmt::format("web seed {}: its files differ from the torrent's, so it is not used",
                                             address_of_url(source).value_or(Address()).to_string());
  }
  for (Peer* peer : peers_)
    if (is_banned(peer->name())) peer->close({ErrorCode::corrupt, "the peer has sent a wrong piece"});
}

Task<void> Torrent::tend() {
  for (uint64_t turn = 0; !failure_; ++turn) {
    if (turn % (1s / tend_every) == 0) {
      uploaded_.end_second();
      downloaded_.end_second();
      if (options_.more_peers && !complete_ && !options_.complete) add_peers(options_.more_peers(), true);
      for (Peer* peer : peers_) peer->each_second();
      fill_slots();
    }
    if (turn % (choke_every / tend_every) == 0) rechoke();
    dial_some();
    for (size_t i = 0; i < peers_.size(); ++i) peers_[(turn + i) % peers_.size()]->request_more();
    if (complete_ && peers_.empty() && dials_ == 0) {
      uploaded_.per_second = downloaded_.per_second = 0;
      if (content_) content_->drop_cache();
      co_await has_work_.wait();
    }
    co_await sleep_for(tend_every);
  }
  if (content_) content_->drop_cache();
}

void Torrent::rechoke() {
  std::vector<Peer*> interested;
  std::vector<Applicant> applicants;
  for (Peer* peer : peers_) {
    const Applicant applicant = peer->apply();
    if (!peer->is_interested()) {
      peer->set_choked(true);
      continue;
    }
    interested.push_back(peer);
    applicants.push_back(applicant);
  }
  const std::vector<size_t> chosen = choose_unchoked(applicants);
  for (size_t i = 0; i < interested.size(); ++i) interested[i]->set_choked(std::ranges::count(chosen, i) == 0);
}

void Torrent::fill_slots() {
  size_t used = std::ranges::count_if(peers_, [](Peer* peer) { return peer->is_interested() && !peer->is_choked(); });
  for (Peer* peer : peers_)
    if (peer->is_interested() && peer->is_choked() && used++ < upload_slots) peer->set_choked(false);
}

Instant Torrent::count_upload(uint64_t bytes) {
  uploaded_.bytes += bytes;
  context_.counters.uploaded += bytes;
  return limits_uploads() ? upload_pace_.take(context_.now(), bytes, options_.upload_rate) : Instant();
}

void Torrent::count_download(uint64_t bytes) {
  received_at_ = context_.now();
  downloaded_.bytes += bytes;
  context_.counters.downloaded += bytes;
}

std::optional<Bytes> Torrent::answer_hashes(BytesView request) {
  if (!metainfo()) return std::nullopt;
  if (merkle_trees_.empty())
    for (const TorrentFile& file : metainfo()->files) merkle_trees_[file.root].file = &file;
  const auto found = merkle_trees_.find(request.substr(0, sha256_bytes));
  if (found == merkle_trees_.end() || found->second.file->layer.empty()) return std::nullopt;
  MerkleTree& tree = found->second;
  if (tree.layers.empty()) tree.layers = merkle_layers(tree.file->layer, metainfo()->piece_bytes);
  return answer_hash_request(request, tree.layers, metainfo()->piece_bytes);
}

Task<void> Torrent::look_for_changes() {
  if (const Status same = co_await content_->look_for_changes(); !same) report(same.error());
  looking_ = false;
  looked_at_ = context_.now();
}

std::string Torrent::problem() const {
  if (failure_) return failure_->message;
  if (context_.now() < trouble_until_) return trouble_;
  // The sources that work are enough.
  if (complete_ || (!peers_.empty() && context_.now() - received_at_ < stalled_after)) return "";
  std::vector<std::string> all;
  for (const auto& [url, problem] : source_problems_)
    if (all.size() < problems_shown_max) all.push_back(problem);
  if (peers_.empty() && !dial_problem_.empty()) all.push_back(dial_problem_);
  if (!metainfo() && !peers_.empty() && std::ranges::none_of(peers_, &Peer::offers_metainfo))
    all.emplace_back("no peer offers the metainfo: if the torrent is private, use its .torrent file");
  return fmt::format("{}", fmt::join(all, "; "));
}

TorrentStatus Torrent::status() {
  if (complete_ && content_ && !failure_ && context_.now() - looked_at_ >= look_every && !std::exchange(looking_, true))
    tasks_.spawn(look_for_changes());
  TorrentStatus shown{};
  shown.state = failure_        ? "failed"
                : complete_     ? "seeding"
                : !metainfo()   ? "metadata"
                : have_.empty() ? "checking"
                                : "fetching";
  shown.name = (metainfo() ? metainfo()->link : link()).name;
  shown.problem = problem();
  for (const auto& [url, problem] : source_problems_) shown.source_problems.push_back(problem);
  if (metainfo()) shown.notes = metainfo()->notes;
  shown.bytes = bytes_;
  shown.done = done_;
  shown.pieces = static_cast<uint32_t>(have_.size());
  shown.uploaded = uploaded_;
  shown.downloaded = downloaded_;
  const size_t cells = std::min(have_.size(), TorrentStatus::map_cells);
  for (size_t cell = 0; cell < cells; ++cell) {
    const auto from = static_cast<ptrdiff_t>(cell * have_.size() / cells);
    const auto to = static_cast<ptrdiff_t>((cell + 1) * have_.size() / cells);
    shown.map += static_cast<char>('0' + 9 * std::count(have_.begin() + from, have_.begin() + to, true) / (to - from));
  }
  for (const Peer* peer : peers_)
    shown.peers.push_back({peer->link().remote.to_string(), peer->client(), peer->link().is_encrypted(),
                           peer->link().is_utp, peer->pieces_held(), peer->uploaded.per_second,
                           peer->downloaded.per_second});
  return shown;
}

}  // namespace asterism::swarms
