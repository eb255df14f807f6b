// What nodes of mined chains say to one another, and how it lies in bytes: its length as 32 bits with the highest
// first, then the message as a record (record.h).
#pragma once

#include "services/ledgers/ethereum/record.h"

namespace asterism::ledgers::mining {

inline constexpr size_t message_bytes_max = 5 << 20;  // a full block has some 3 MB
inline constexpr size_t known_max = 100;              // in GetBlocks

/// The sender's latest block, and the work of the chain up to it.
struct Head {
  Hash block{};
  uint256 work{};
  bool ends_answer = false;  // to GetBlocks
  void fields(auto& io) { io(block, work, ends_answer); }
};
/// Begins the conversation, from both sides.
struct Hello {
  uint8_t version = 1;
  Hash first_block{};
  uint64_t nonce = 0;  // by which a node knows itself
  Head head{};
  void fields(auto& io) { io(version, first_block, nonce, head); }
};
/// The sender knows these blocks, the latest first, and wants what follows the first that the receiver's chain has,
/// too. The answer is some blocks, and a Head.
struct GetBlocks {
  std::vector<Hash> known{};
  void fields(auto& io) { io(known); }
};
struct BlockMessage {
  Block block{};
  void fields(auto& io) { io(block); }
};
/// That wait for a block.
struct Transactions {
  std::vector<Transaction> transactions{};
  void fields(auto& io) { io(transactions); }
};
struct Ping {
  void fields(auto&) {}
};
struct Pong {
  void fields(auto&) {}
};

using Message = std::variant<Hello, Head, GetBlocks, BlockMessage, Transactions, Ping, Pong>;

Bytes encode_message(Message message);

struct ReceivedMessage {
  Message message{};
  size_t bytes = 0;  // that it took
};
/// Nothing until the message is whole. Errors: corrupt.
Result<std::optional<ReceivedMessage>> parse_message(BytesView received);

}  // namespace asterism::ledgers::mining
