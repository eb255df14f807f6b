// One torrent in a session: its way from a link to a seed, and its peers.
#pragma once

#include "services/swarms/peer/peer.h"
#include "services/swarms/peer/web_client.h"
#include "services/swarms/wire/tracker_wire.h"

namespace asterism::swarms {

struct TorrentOptions {
  Magnet link{};                               // its trackers, web seeds and peers are used
  std::shared_ptr<const Metainfo> metainfo{};  // null: it is fetched from peers
  std::shared_ptr<Store> store{};
  /// The selected files are in the store, so that nothing is checked or fetched.
  bool complete = false;
  std::vector<uint64_t> stamps{};               // see Content
  std::vector<std::string> only{};              // see select_files()
  uint64_t upload_rate = 0, download_rate = 0;  // bytes a second; 0: no limit
  /// A tracker in this process, asked each second while pieces are missing; may be unset.
  std::function<std::vector<Address>()> more_peers{};
  bool keeps_borders = true, repairs = false;  // see ContentOptions
  /// It is complete once it knows the metainfo, and needs no store.
  bool wants_metainfo_only = false;
};

struct TorrentStatus {
  static constexpr size_t map_cells = 200;
  struct PeerRow {
    std::string address, client;
    bool encrypted = false, utp = false;
    size_t pieces = 0;
    uint64_t upload_rate = 0, download_rate = 0;
  };

  std::string_view state;  // metadata, checking, fetching, seeding, failed
  std::string name;
  std::string problem;                       // why it has failed, or may be waiting
  std::vector<std::string> source_problems;  // of trackers and web seeds, also while data arrives
  std::vector<std::string> notes;            // see Metainfo
  uint64_t bytes = 0, done = 0;              // of the selected files
  uint32_t pieces = 0;
  Transfer uploaded, downloaded;
  std::string map;  // a digit for each run of pieces: 0 none of them, 9 all
  std::vector<PeerRow> peers;
};

/// By file. `only` has files and directories, or is empty for all. A path is looked for below the torrent's name first,
/// and then as one that begins with that name. Errors: invalid_argument for a path that the torrent does not have.
Result<std::vector<bool>> select_files(const Metainfo& metainfo, const std::vector<std::string>& only);

class Torrent {
 public:
  static constexpr size_t peers_max = 80, dials_max = 8, known_peers_max = 1000, banned_max = 1000;
  static constexpr Duration handshake_limit = 10s, choke_every = 10s;

  Torrent(PeerContext& context, TorrentOptions options);

  /// The names under which it takes connections; none once it has failed.
  std::vector<Bytes> swarms() const { return failure_ ? std::vector<Bytes>() : options_.link.swarms(); }
  void adopt(std::unique_ptr<Link> link);
  /// Addresses of this machine are taken only from a source that is `local`.
  void add_peers(const std::vector<Address>& addresses, bool local);
  /// Ends when it seeds, or with the reason why it never will.
  Task<Status> completion();
  /// Ends with the error that has stopped it.
  Task<Status> failure();
  /// Ends when the trackers that know it as a leecher have been told of its completion, or have failed.
  Task<Status> completion_announced();
  /// After the failure of a seed: whether its files are right again. Errors: those of Content::verify_files().
  Task<Status> verify_files();
  bool has_failed() const { return failure_.has_value(); }
  bool is_complete() const { return complete_; }
  /// Also starts a look for changed files.
  TorrentStatus status();
  /// The announces that tell its trackers that it stops.
  std::vector<std::pair<std::string, Announce>> farewells() const;
  const std::shared_ptr<const Metainfo>& metainfo() const { return options_.metainfo; }

  // For its peers.

  PeerContext& context() const { return context_; }
  const Magnet& link() const { return options_.link; }
  bool is_private() const { return metainfo() && metainfo()->is_private; }
  const std::vector<Peer*>& peers() const { return peers_; }
  /// The pieces that it serves; empty until they are known.
  const std::vector<bool>& have() const { return have_; }
  /// Exists when have() is known.
  Content& content() { return *content_; }
  /// Null unless pieces were missing.
  Download* download() { return download_.get(); }
  void learn(Metainfo metainfo);
  /// An error that cannot pass stops the torrent.
  void report(const Error& error);
  void fill_slots();
  bool limits_uploads() const { return options_.upload_rate != 0; }
  /// Returns when the next upload may begin.
  Instant count_upload(uint64_t bytes);
  void count_download(uint64_t bytes);
  std::optional<Bytes> answer_hashes(BytesView request);

 private:
  struct Known {
    Instant dial_at;
    uint8_t failures = 0;
    bool busy = false;
  };
  /// What one loop of announces remembers.
  struct Announcing {
    Bytes swarm;
    Duration hurry;
    bool was_leecher = false;
    std::string tracker{};  // the URL that has answered last
  };
  struct MerkleTree {
    const TorrentFile* file = nullptr;
    std::vector<Bytes> layers;  // made at the first request
  };

  Task<Status> prepare();
  Task<Result<std::vector<bool>>> find_missing();
  Task<void> run();
  Task<void> tend();
  void rechoke();
  void piece_stored(uint32_t piece);
  void blame(const std::set<std::string>& sources, int strikes);
  bool is_banned(const std::string& name) const;
  Task<void> look_for_changes();
  std::string problem() const;

  // torrent_peers.cc
  void forget_peers();
  void dial_some();
  Task<Result<std::unique_ptr<Link>>> open_link(Address address, bool utp, bool encrypted);
  Task<void> dial(Address address, uint64_t generation);
  Status admit(const Peer& peer);
  Task<Error> converse(std::unique_ptr<Link> link, std::optional<Address> dialed);

  // torrent_sources.cc
  void start_sources();
  Announce announce(Bytes swarm, Announce::Event event) const;
  Task<void> pause(Duration interval, Duration& hurry);
  Task<Result<Announced>> announce_once(std::string url, Announcing& state);
  Task<void> use_trackers(std::vector<std::string> urls, Bytes swarm);
  Task<void> use_dht(Bytes swarm);
  Task<void> use_web_seed(std::string url);
  Task<Status> fetch_from_web(WebClient& web, std::string url, Partial& partial);

  PeerContext& context_;
  TorrentOptions options_;
  std::unique_ptr<Content> content_;
  std::unique_ptr<Download> download_;
  std::vector<bool> have_;
  uint64_t bytes_ = 0, done_ = 0;  // of the selected files
  uint64_t left_out_bytes_ = 0;    // of the other files
  bool complete_ = false, looking_ = false;
  std::optional<Error> failure_;
  std::string trouble_, dial_problem_;
  Instant trouble_until_, looked_at_, received_at_;
  std::map<std::string, std::string> source_problems_;  // by URL
  std::set<std::pair<std::string, Bytes>> announced_;
  std::set<std::pair<std::string, Bytes>> leeching_at_;  // the trackers that await the event `completed`
  std::string moved_to_tracker_;
  Transfer uploaded_, downloaded_;
  Pace upload_pace_;
  std::map<BytesView, MerkleTree> merkle_trees_;  // by root

  std::vector<Peer*> peers_;
  std::map<Address, Known> known_;
  uint64_t known_generation_ = 0;  // rises when known_ is cleared
  std::map<std::string, int> strikes_;
  size_t dials_ = 0;
  WaitQueue changed_, has_work_, completed_, tracker_answered_;
  TaskGroup tasks_;
};

}  // namespace asterism::swarms
