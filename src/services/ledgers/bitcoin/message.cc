#include "services/ledgers/bitcoin/message.h"

#include <algorithm>

namespace asterism::bitcoin {
namespace {

constexpr BytesView regtest_mark{"\xfa\xbf\xb5\xda", 4};
constexpr size_t command_bytes = 12, checksum_bytes = 4;
constexpr size_t frame_header_bytes = regtest_mark.size() + command_bytes + sizeof(uint32_t) + checksum_bytes;
constexpr size_t address_v2_bytes_max = 512;

Hash read_hash(ByteReader& in) {
  const BytesView bytes = in.raw(sizeof(Hash));
  return in.failed() ? Hash{} : from_bytes<Hash>(bytes);
}

/// Each element takes at least so many bytes, so a count that cannot be true allocates nothing.
template <class T>
void read_list(ByteReader& in, std::vector<T>& list, size_t count_max, size_t element_bytes_min, auto&& read_one) {
  const uint64_t count = read_size(in);
  if (count > count_max || count > in.remaining() / element_bytes_min) in.fail();
  if (in.failed()) return;
  list.reserve(count);
  for (uint64_t i = 0; i < count && !in.failed(); ++i) list.push_back(read_one());
}

void write(ByteWriter& out, const NetworkAddress& address) {
  out.u64_le(address.services);
  out.raw({reinterpret_cast<const char*>(address.ip.data()), address.ip.size()});
  out.u16_be(address.port);
}
NetworkAddress read_address(ByteReader& in) {
  NetworkAddress address{.services = in.u64_le()};
  const BytesView ip = in.raw(address.ip.size());
  std::ranges::copy(ip, address.ip.begin());
  address.port = in.u16_be();
  return address;
}

void write(ByteWriter& out, const Version& version) {
  out.u32_le(version.protocol);
  out.u64_le(version.services);
  out.u64_le(static_cast<uint64_t>(version.time_s));
  write(out, version.receiver);
  write(out, version.sender);
  out.u64_le(version.nonce);
  write_sized(out, version.agent);
  out.u32_le(static_cast<uint32_t>(version.height));
  out.u8(version.wants_transactions ? 1 : 0);
}
/// Later versions of the protocol may say more, earlier ones do not say whether they want transactions.
void read(ByteReader& in, Version& version) {
  version.protocol = in.u32_le();
  version.services = in.u64_le();
  version.time_s = static_cast<int64_t>(in.u64_le());
  version.receiver = read_address(in);
  version.sender = read_address(in);
  version.nonce = in.u64_le();
  const uint64_t size = read_size(in);
  if (size > agent_bytes_max) in.fail();
  version.agent = in.raw(size);
  version.height = static_cast<int32_t>(in.u32_le());
  if (!in.at_end()) version.wants_transactions = in.u8() != 0;
  in.raw(in.remaining());
}

void write(ByteWriter& out, const Inventory& inventory) {
  write_size(out, inventory.items.size());
  for (const InventoryItem& item : inventory.items) {
    out.u32_le(item.type);
    out.raw(item.id.view());
  }
}
void read(ByteReader& in, Inventory& inventory) {
  read_list(in, inventory.items, inventory_max, sizeof(uint32_t) + sizeof(Hash),
            [&] { return InventoryItem{.type = in.u32_le(), .id = read_hash(in)}; });
}

void write(ByteWriter& out, const Locator& locator) {
  out.u32_le(locator.protocol);
  write_size(out, locator.known.size());
  for (const Hash& id : locator.known) out.raw(id.view());
  out.raw(locator.stop.view());
}
void read(ByteReader& in, Locator& locator) {
  locator.protocol = in.u32_le();
  read_list(in, locator.known, locator_max, sizeof(Hash), [&] { return read_hash(in); });
  locator.stop = read_hash(in);
}

/// Each header is followed by a number of transactions, which is zero.
void write(ByteWriter& out, const Headers& headers) {
  write_size(out, headers.headers.size());
  for (const BlockHeader& header : headers.headers) {
    out.raw(encode_header(header));
    out.u8(0);
  }
}
void read(ByteReader& in, Headers& headers) {
  read_list(in, headers.headers, headers_max, header_bytes + 1, [&] {
    const auto header = decode_header(in.raw(header_bytes));
    if (in.u8() != 0 || !header) in.fail();
    return header.value_or(BlockHeader{});
  });
}

void write(ByteWriter& out, const BlockMessage& message) { out.raw(encode_block(message.block)); }
void read(ByteReader& in, BlockMessage& message) {
  auto block = decode_block(in.raw(in.remaining()));
  if (!block) return in.fail();
  message.block = std::move(*block);
}
void write(ByteWriter& out, const TransactionMessage& message) { write_transaction(out, message.transaction); }
void read(ByteReader& in, TransactionMessage& message) { message.transaction = read_transaction(in); }

void write(ByteWriter& out, const Ping& ping) { out.u64_le(ping.nonce); }
void read(ByteReader& in, Ping& ping) { ping.nonce = in.u64_le(); }
void write(ByteWriter& out, const Pong& pong) { out.u64_le(pong.nonce); }
void read(ByteReader& in, Pong& pong) { pong.nonce = in.u64_le(); }
void write(ByteWriter& out, const FeeFilter& filter) { out.u64_le(filter.satoshis_per_kilobyte); }
void read(ByteReader& in, FeeFilter& filter) { filter.satoshis_per_kilobyte = in.u64_le(); }

void write(ByteWriter& out, const Addr& addr) {
  write_size(out, addr.addresses.size());
  for (const KnownAddress& known : addr.addresses) {
    out.u32_le(known.time_s);
    write(out, known.address);
  }
}
void read(ByteReader& in, Addr& addr) {
  read_list(in, addr.addresses, addresses_max, 30,
            [&] { return KnownAddress{.time_s = in.u32_le(), .address = read_address(in)}; });
}

void write(ByteWriter& out, const AddrV2& addr) {
  write_size(out, addr.addresses.size());
  for (const KnownAddressV2& known : addr.addresses) {
    out.u32_le(known.time_s);
    write_size(out, known.services);
    out.u8(known.network);
    write_sized(out, known.address);
    out.u16_be(known.port);
  }
}
void read(ByteReader& in, AddrV2& addr) {
  read_list(in, addr.addresses, addresses_max, 9, [&] {
    KnownAddressV2 known{.time_s = in.u32_le(), .services = read_size(in), .network = in.u8()};
    const uint64_t size = read_size(in);
    if (size > address_v2_bytes_max) in.fail();
    known.address = in.raw(size);
    known.port = in.u16_be();
    return known;
  });
}

template <Name name>
void write(ByteWriter&, const EmptyMessage<name>&) {}
template <Name name>
void read(ByteReader&, EmptyMessage<name>&) {}

template <size_t i = 0>
std::optional<Message> read_any(std::string_view command, ByteReader& in) {
  if constexpr (i == std::variant_size_v<Message>) {
    return std::nullopt;
  } else {
    using Type = std::variant_alternative_t<i, Message>;
    if (command != Type::command) return read_any<i + 1>(command, in);
    Type message;
    read(in, message);
    return message;
  }
}

}  // namespace

Bytes encode_message(const Message& message) {
  return std::visit(
      [](const auto& which) {
        Bytes payload;
        ByteWriter content(payload);
        write(content, which);
        Bytes bytes(regtest_mark);
        bytes.append(which.command).append(command_bytes - which.command.size(), '\0');
        ByteWriter out(bytes);
        out.u32_le(static_cast<uint32_t>(payload.size()));
        out.raw(hash256(payload).view().substr(0, checksum_bytes));
        out.raw(payload);
        return bytes;
      },
      message);
}

Result<std::optional<Frame>> parse_frame(BytesView in) {
  if (!regtest_mark.starts_with(in.substr(0, regtest_mark.size()))) {
    return fail(ErrorCode::corrupt, "this is no message of regtest");
  }
  if (in.size() < frame_header_bytes) return std::nullopt;
  ByteReader reader(in.substr(regtest_mark.size()));
  const BytesView name = reader.raw(command_bytes);
  const uint32_t size = reader.u32_le();
  const BytesView checksum = reader.raw(checksum_bytes);
  if (size > payload_bytes_max) return fail(ErrorCode::too_large, "a message of {} bytes", size);
  if (reader.remaining() < size) return std::nullopt;
  const BytesView payload = reader.raw(size);
  if (hash256(payload).view().substr(0, checksum_bytes) != checksum) {
    return fail(ErrorCode::corrupt, "a message's checksum is wrong");
  }
  return Frame{.command = name.substr(0, name.find('\0')), .payload = payload, .bytes = frame_header_bytes + size};
}

Result<std::optional<Message>> decode_message(std::string_view command, BytesView payload) {
  ByteReader in(payload);
  auto message = read_any(command, in);
  if (message && (in.failed() || !in.at_end())) return fail(ErrorCode::corrupt, "these bytes are no {}", command);
  return message;
}

}  // namespace asterism::bitcoin
