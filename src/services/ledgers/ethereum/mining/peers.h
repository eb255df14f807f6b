// What a node says to its peers, as steps without I/O: messages and time go in, messages come out.
#pragma once

#include <deque>

#include "services/ledgers/ethereum/mining/blockchain.h"
#include "services/ledgers/ethereum/mining/message.h"
#include "services/ledgers/peer_conversation.h"

namespace asterism::ledgers::mining {

/// Each node announces the head of its chain. A node that is behind asks one peer at a time for blocks, the one with
/// most work first. A peer that breaks the protocol is dropped. Used by one core.
class Peers final : public PeerConversation {
 public:
  static constexpr size_t blocks_answered_max = 128;
  static constexpr size_t waiting_messages_max = 100;
  static constexpr Duration ping_after = std::chrono::minutes(2);  // of silence
  /// For a hello, a pong, and each block that was asked for.
  static constexpr Duration patience = std::chrono::minutes(1);

  struct Peer {
    asterism::Address address;
    Instant since, heard;
    std::optional<Error> dropped{};  // why: its connection must be closed
    std::optional<Head> head{};      // the latest that it told; nothing before its hello
    std::optional<Instant> pinged{};

    // Queued for this peer.
    std::deque<Message> messages{};
    std::deque<Hash> blocks{};
    bool is_answered = false;  // it asked for blocks
    bool head_is_news = false;
    std::vector<Hash> transactions{};

    // What it was asked for.
    std::optional<Instant> asked{};  // or when the last block came
    size_t blocks_taken = 0;         // since then, which were news
    std::optional<Hash> latest{};    // that it sent: its chain goes on from there, though ours may not
  };

  /// `wake` is called when there may be something for next(), or the peer was dropped. What is passed outlives this.
  Peers(Blockchain& chain, const Clock& clock, uint64_t nonce, std::function<void(Id)> wake);
  Peers(const Peers&) = delete;

  Id connected(asterism::Address address, bool is_inbound) override;
  void disconnected(Id id) override;
  size_t receive(Id id, BytesView received) override;
  std::optional<Bytes> next_bytes(Id id) override;
  void sent(Id, size_t) override {}
  const std::optional<Error>& dropped(Id id) const override { return peers_.at(id).dropped; }
  void drop(Id id, Error why) override;
  void tick() override;

  const std::map<Id, Peer>& all() const { return peers_; }

 private:
  std::optional<Message> next(Peer& peer);
  std::optional<Message> next_transactions(Peer& peer);
  void send(Id id, Message message);
  Head head() const { return {.block = chain_.tip().id, .work = chain_.tip().work}; }
  void ask_for_blocks();

  void take(Id id, const Hello& hello);
  void take(Id id, const Head& head);
  void take(Id id, const GetBlocks& wanted);
  void take(Id id, BlockMessage& message);
  void take(Id id, const Transactions& message);
  void take(Id id, const Ping&) { send(id, Pong{}); }
  void take(Id id, const Pong&) { peers_.at(id).pinged.reset(); }

  Blockchain& chain_;
  const Clock& clock_;
  const uint64_t nonce_;
  const std::function<void(Id)> wake_;
  std::map<Id, Peer> peers_;
  Id next_id_ = 1;
  std::optional<Id> source_;  // whose message is being taken
};

}  // namespace asterism::ledgers::mining
