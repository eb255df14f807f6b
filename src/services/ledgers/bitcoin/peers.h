// What a node says to its peers, as steps without I/O: messages and time go in, messages come out.
#pragma once

#include <deque>

#include "services/ledgers/bitcoin/blockchain.h"
#include "services/ledgers/bitcoin/message.h"
#include "services/ledgers/peer_conversation.h"

namespace asterism::bitcoin {

/// What a node calls itself (BIP 14). LND and others ask for the version of Bitcoin Core whose methods it has.
inline constexpr std::string_view peers_agent = "/Satoshi:27.0.0/Asterism:0.1/";

/// Blocks are asked for once their headers are known, parents first, from one peer at a time; others step in where it
/// goes away. A peer that breaks the protocol is dropped at once, one that is a nuisance when it has been so too often.
/// Used by one core.
class Peers final : public ledgers::PeerConversation {
 public:
  static constexpr size_t blocks_asked_max = 16;  // of one peer at a time
  static constexpr size_t waiting_messages_max = 1'000, asked_items_max = inventory_max;
  static constexpr size_t orphans_max = 100;  // transactions whose parents are still on their way
  static constexpr int score_max = 100;
  static constexpr Duration ping_after = std::chrono::minutes(2);  // of silence
  /// For a handshake, a pong and a block that was asked for.
  static constexpr Duration patience = std::chrono::minutes(1);

  struct Peer {
    Address address;
    bool is_inbound = false;
    Instant since, heard;
    std::optional<Version> version{};  // that it told
    bool is_ready = false;             // the handshake is over
    int score = 0;
    std::optional<Error> dropped{};  // why: its connection must be closed
    uint64_t messages_received = 0, messages_sent = 0, bytes_received = 0, bytes_sent = 0;
    uint64_t fee_filter = 0;
    std::optional<Instant> pinged{};
    Duration ping_time{0};

    // Queued for this peer.
    std::deque<Message> messages{};
    std::deque<InventoryItem> asked{};
    std::vector<Hash> news{};  // transactions to tell it of
    bool tip_is_news = false;
    std::optional<Hash> last_listed{};  // once it asks for this block, it wants to know more of them

    // The blocks that it has and we do not.
    std::deque<Hash> wanted{};    // parents first
    std::vector<Hash> awaited{};  // that it was asked for
    Instant asked_at;
    std::optional<Hash> more_after{};  // it has more headers
    bool headers_asked = false;
    std::optional<Hash> announced{};   // the latest block that it told us of
    std::vector<Hash> transactions{};  // that it told us of meanwhile

    bool has_blocks() const { return headers_asked || announced || !wanted.empty() || !awaited.empty(); }
  };

  /// `wake` is called when there may be something for next(), or the peer was dropped. What is passed outlives this.
  Peers(Blockchain& chain, const Clock& clock, uint64_t nonce, std::function<void(Id)> wake);
  Peers(const Peers&) = delete;

  Id connected(Address address, bool is_inbound) override;
  void disconnected(Id id) override;
  size_t receive(Id id, BytesView received) override;
  void received(Id id, Message message, size_t bytes);
  std::optional<Bytes> next_bytes(Id id) override;
  std::optional<Message> next(Id id);
  void sent(Id id, size_t bytes) override { peers_.at(id).bytes_sent += bytes; }
  const std::optional<Error>& dropped(Id id) const override { return peers_.at(id).dropped; }
  /// Pings, and drops peers that do not answer.
  void tick() override;
  /// Pings each peer that owes no pong.
  void ping_all();
  void drop(Id id, Error why) override;

  const Peer* find(Id id) const;
  const std::map<Id, Peer>& all() const { return peers_; }

 private:
  struct Orphan {
    Transaction transaction;
    Id from;
  };

  void send(Id id, Message message);
  void punish(Id id, int points, std::string_view what);
  void send_ping(Id id);
  void greet(Id id);
  void begin(Id id);

  // A default for what needs no answer.
  void take(Id, const auto&) {}
  void take(Id id, const Version& version);
  void take(Id id, const Verack&);
  void take(Id id, const Inv& inv);
  void take(Id id, const GetData& wanted);
  void take(Id id, const NotFound& missing);
  void take(Id id, const GetHeaders& locator);
  void take(Id id, const GetBlocks& locator);
  void take(Id id, const Headers& headers);
  void take(Id id, BlockMessage& message);
  void take(Id id, TransactionMessage& message);
  void take(Id id, const Ping& ping) { send(id, Pong{ping.nonce}); }
  void take(Id id, const Pong& pong);
  void take(Id id, const FeeFilter& filter) { peers_.at(id).fee_filter = filter.satoshis_per_kilobyte; }
  void take(Id id, const GetAddr&);
  void take(Id id, const GetPool&);

  void ask_headers(Id id);
  void add_wanted(Id id, const Headers& headers);
  void ask_transactions(Id id);
  void ask_blocks();
  void ask_blocks(Id id);
  bool is_awaited(const Hash& block) const;
  Message answer(Id id, const InventoryItem& item);
  void adopt_orphans(const Hash& parent);
  void on_pool(const PoolEntry& entry, bool came);

  Blockchain& chain_;
  const Clock& clock_;
  const uint64_t nonce_;
  const std::function<void(Id)> wake_;
  std::map<Id, Peer> peers_;
  Id next_id_ = 1;
  std::map<Hash, Orphan> orphans_;
  std::map<Hash, Instant> transactions_asked_;  // and when
  std::optional<Id> source_;                    // whose message is being taken
};

}  // namespace asterism::bitcoin
