// The messages of Bitcoin's peers, and how they lie in bytes.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <variant>

#include "services/ledgers/bitcoin/block.h"

namespace asterism::bitcoin {

inline constexpr uint32_t protocol_version = 70'016;
inline constexpr size_t payload_bytes_max = 4'000'000;
inline constexpr size_t inventory_max = 50'000;  // items in a message
inline constexpr size_t headers_max = 2'000;
inline constexpr size_t locator_max = 101;
inline constexpr size_t addresses_max = 1'000;
inline constexpr size_t agent_bytes_max = 256;

// What a node offers; a set of them is their sum.
inline constexpr uint64_t service_network = 1, service_witness = 1 << 3;

struct NetworkAddress {
  uint64_t services = 0;
  std::array<uint8_t, 16> ip{};  // IPv4 as ::ffff:a.b.c.d
  uint16_t port = 0;

  bool operator==(const NetworkAddress&) const = default;
};

struct Version {
  static constexpr std::string_view command = "version";
  uint32_t protocol = protocol_version;
  uint64_t services = 0;
  int64_t time_s = 0;
  NetworkAddress receiver{}, sender{};
  uint64_t nonce = 0;  // by which a node knows itself
  std::string agent{};
  int32_t height = 0;
  bool wants_transactions = true;

  bool operator==(const Version&) const = default;
};

struct InventoryItem {
  static constexpr uint32_t transaction = 1, block = 2;
  static constexpr uint32_t with_witness = 1u << 30;  // added to one of these where it is asked for
  uint32_t type = 0;
  Hash id{};

  bool operator==(const InventoryItem&) const = default;
};
struct Inventory {
  std::vector<InventoryItem> items{};
  bool operator==(const Inventory&) const = default;
};
/// What the sender has.
struct Inv : Inventory {
  static constexpr std::string_view command = "inv";
};
/// What the sender wants.
struct GetData : Inventory {
  static constexpr std::string_view command = "getdata";
};
struct NotFound : Inventory {
  static constexpr std::string_view command = "notfound";
};

/// The sender knows these blocks, the latest first, and wants what follows the first that the receiver knows too.
struct Locator {
  uint32_t protocol = protocol_version;
  std::vector<Hash> known{};
  Hash stop{};  // zero: as many as there are

  bool operator==(const Locator&) const = default;
};
/// Is answered with an inv of up to `blocks_listed_max`.
struct GetBlocks : Locator {
  static constexpr std::string_view command = "getblocks";
};
inline constexpr size_t blocks_listed_max = 500;
struct GetHeaders : Locator {
  static constexpr std::string_view command = "getheaders";
};
struct Headers {
  static constexpr std::string_view command = "headers";
  std::vector<BlockHeader> headers;
  bool operator==(const Headers&) const = default;
};

struct BlockMessage {
  static constexpr std::string_view command = "block";
  Block block;
  bool operator==(const BlockMessage&) const = default;
};
struct TransactionMessage {
  static constexpr std::string_view command = "tx";
  Transaction transaction;
  bool operator==(const TransactionMessage&) const = default;
};

struct Ping {
  static constexpr std::string_view command = "ping";
  uint64_t nonce = 0;
  bool operator==(const Ping&) const = default;
};
struct Pong {
  static constexpr std::string_view command = "pong";
  uint64_t nonce = 0;
  bool operator==(const Pong&) const = default;
};
/// Transactions that pay less need not be announced to the sender.
struct FeeFilter {
  static constexpr std::string_view command = "feefilter";
  uint64_t satoshis_per_kilobyte = 0;
  bool operator==(const FeeFilter&) const = default;
};

struct KnownAddress {
  uint32_t time_s = 0;
  NetworkAddress address{};
  bool operator==(const KnownAddress&) const = default;
};
struct Addr {
  static constexpr std::string_view command = "addr";
  std::vector<KnownAddress> addresses;
  bool operator==(const Addr&) const = default;
};
/// BIP 155: addresses of any network.
struct KnownAddressV2 {
  uint32_t time_s = 0;
  uint64_t services = 0;
  uint8_t network = 0;
  Bytes address{};  // at most 512 bytes
  uint16_t port = 0;
  bool operator==(const KnownAddressV2&) const = default;
};
struct AddrV2 {
  static constexpr std::string_view command = "addrv2";
  std::vector<KnownAddressV2> addresses;
  bool operator==(const AddrV2&) const = default;
};

/// Those that say all with their name.
template <size_t length>
struct Name {
  char text[length];
  constexpr Name(const char (&from)[length]) { std::copy_n(from, length, text); }
};
template <Name name>
struct EmptyMessage {
  static constexpr std::string_view command{name.text};
  bool operator==(const EmptyMessage&) const = default;
};
using Verack = EmptyMessage<"verack">;
using GetAddr = EmptyMessage<"getaddr">;
using GetPool = EmptyMessage<"mempool">;
using SendHeaders = EmptyMessage<"sendheaders">;
using SendAddrV2 = EmptyMessage<"sendaddrv2">;
using WtxidRelay = EmptyMessage<"wtxidrelay">;

using Message = std::variant<Version, Verack, Inv, GetData, NotFound, GetHeaders, GetBlocks, Headers, BlockMessage,
                             TransactionMessage, Ping, Pong, FeeFilter, GetAddr, Addr, AddrV2, GetPool, SendHeaders,
                             SendAddrV2, WtxidRelay>;

/// With what goes before the payload: regtest's mark, name, size and checksum.
Bytes encode_message(const Message& message);

struct Frame {
  std::string_view command;
  BytesView payload;
  size_t bytes = 0;  // that it takes
};
/// The first message of `in`; nothing where it is not whole yet. Errors: corrupt, too_large; nothing that follows means
/// anything then.
Result<std::optional<Frame>> parse_frame(BytesView in);
/// Nothing for names that are not above. Errors: corrupt.
Result<std::optional<Message>> decode_message(std::string_view command, BytesView payload);

}  // namespace asterism::bitcoin
