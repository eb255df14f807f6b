// The conversation with one peer of a torrent.
#pragma once

#include "engine/base/token_bucket.h"
#include "services/swarms/peer/download.h"
#include "services/swarms/peer/link.h"
#include "services/swarms/peer/metadata_fetch.h"
#include "services/swarms/wire/bencode.h"

namespace asterism::swarms {

class Torrent;

/// Bytes of pieces, and how many passed in the last second.
struct Transfer {
  uint64_t bytes = 0, per_second = 0, before = 0;
  void end_second() { per_second = bytes - std::exchange(before, bytes); }
};

class Peer {
 public:
  /// A peer that passes one of these limits is dropped.
  static constexpr size_t queued_requests_max = 2048, unsent_bytes_max = 1 << 20;
  static constexpr uint64_t unrequested_bytes_max = 16 << 20;
  static constexpr double idle_messages_per_second = 2000, idle_messages_at_once = 20'000;
  static constexpr Duration answer_limit = 20s, write_limit = 60s, useless_limit = 5min;

  /// `dialed`: where it listens, if this side has connected.
  Peer(Torrent& torrent, std::unique_ptr<Link> link, std::optional<Address> dialed);
  ~Peer();

  /// Ends with the connection, and returns why: corrupt or too_large if the peer has broken the rules.
  Task<Error> run();
  void close(Error why);
  /// Called once the torrent knows its pieces. `greeted`: the peer was told before that there are none.
  void begin_pieces(bool greeted);
  void piece_stored(uint32_t piece);
  void set_choked(bool choked);
  void request_more();
  void each_second();

  const Link& link() const { return *link_; }
  /// What it is banned by: its host, or its id if that host is this machine.
  const std::string& name() const { return name_; }
  const std::optional<Address>& listens_at() const { return listens_at_; }
  const std::string& client() const { return client_; }
  bool is_dialed() const { return is_dialed_; }
  bool is_interested() const { return interested_; }
  bool is_choked() const { return choked_; }
  bool is_seed() const { return !has_.empty() && pieces_begun_ && held_ == has_.size(); }
  bool offers_metainfo() const { return metadata_id_ != 0 && metadata_bytes_ != 0; }
  size_t pieces_held() const { return held_; }
  Instant useful_at() const { return useful_at_; }
  /// For a round of choking, which it ends.
  Applicant apply();

  Transfer uploaded, downloaded;

 private:
  struct Request {
    Block block;
    Instant at;
  };

  Task<Status> read_all();
  Task<void> write_all();
  Task<void> upload_all();
  void send(const PeerMessage& message);
  Status take(const PeerMessage& message);
  Status count_idle_message();
  Status take_bitfield(const PeerMessage& message);
  Status take_have(uint32_t piece);
  Status take_request(Block block);
  Status take_block(const PeerMessage& message);
  void give_up(uint32_t piece, bool cancel);
  void abandon_pieces();
  void count_piece(uint32_t piece);
  void update_interest();
  void reject(Block block);

  // peer_extensions.cc
  void send_extended(uint8_t id, BytesView payload);
  void send_extension_handshake();
  Status take_extended(BytesView payload);
  void take_extension_handshake(const Bencoded& handshake);
  Status take_metadata(const Bencoded& head, BytesView data);
  void begin_metadata();
  Status advance_metadata(Status taken);
  void exchange_peers();

  Torrent& torrent_;
  PeerContext& context_;
  const std::unique_ptr<Link> link_;
  const std::string name_;
  const bool is_dialed_;
  std::optional<Address> listens_at_;
  std::string client_;
  std::optional<Error> ended_;
  Bytes out_;
  Instant sent_at_, useful_at_, served_at_;
  TokenBucket idle_messages_;

  std::vector<bool> has_;
  bool has_all_ = false, pieces_begun_ = false;
  size_t held_ = 0, needed_ = 0;  // of its pieces: all, and those that are missing here
  bool choked_ = true, interested_ = false;
  bool chokes_us_ = true, interests_us_ = false, has_rejected_ = false;

  std::deque<Block> queued_;
  std::deque<Request> requested_;
  std::vector<std::unique_ptr<Partial>> partials_;
  size_t window_ = 16, window_max_ = 250;
  uint64_t unrequested_bytes_ = 0, downloaded_before_round_ = 0;

  uint8_t metadata_id_ = 0, exchange_id_ = 0;
  size_t metadata_bytes_ = 0;
  std::unique_ptr<MetadataFetch> metadata_;
  Semaphore::Permit metadata_memory_;
  Instant metadata_asked_at_, exchange_at_, exchange_heard_at_;
  std::set<Bytes> told_peers_;

  WaitQueue has_output_, can_upload_;
  TaskGroup tasks_;
};

}  // namespace asterism::swarms
