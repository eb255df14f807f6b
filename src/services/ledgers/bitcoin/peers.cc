#include "services/ledgers/bitcoin/peers.h"

#include <algorithm>

namespace asterism::bitcoin {
namespace {

constexpr size_t news_max = 1'000;             // transactions in one message
constexpr Duration transaction_patience = 5s;  // before another peer is asked for the same
constexpr size_t transactions_asked_max = 50'000;
constexpr int nuisance = 10;

bool has(const std::vector<Hash>& list, const Hash& id) { return std::ranges::find(list, id) != list.end(); }

bool is_block(const InventoryItem& item) { return (item.type & ~InventoryItem::with_witness) == InventoryItem::block; }

/// IPv4 addresses only; zeros for others.
NetworkAddress to_network_address(const Address& address) {
  NetworkAddress result{.services = service_network | service_witness, .ip = {}, .port = address.port};
  std::array<uint8_t, 4> parts{};
  size_t part = 0;
  uint32_t value = 0;
  for (const char c : address.host + ".") {
    if (c == '.' && part < parts.size() && value < 256) {
      parts[part++] = static_cast<uint8_t>(value);
      value = 0;
    } else if (c >= '0' && c <= '9' && value < 256) {
      value = value * 10 + static_cast<uint32_t>(c - '0');
    } else {
      return result;
    }
  }
  if (part != parts.size()) return result;
  result.ip[10] = result.ip[11] = 0xff;
  std::ranges::copy(parts, result.ip.begin() + 12);
  return result;
}

}  // namespace

Peers::Peers(Blockchain& chain, const Clock& clock, uint64_t nonce, std::function<void(Id)> wake)
    : chain_(chain), clock_(clock), nonce_(nonce), wake_(std::move(wake)) {
  chain_.on_steps([this](const Blockchain::Steps&) {
    for (auto& [id, peer] : peers_) {
      peer.tip_is_news |= peer.is_ready && id != source_;
      wake_(id);
    }
  });
  chain_.on_pool([this](const PoolEntry& entry, bool came) { on_pool(entry, came); });
}

Peers::Id Peers::connected(Address address, bool is_inbound) {
  const Id id = next_id_++;
  const Instant now = clock_.now();
  peers_.emplace(
      id, Peer{.address = std::move(address), .is_inbound = is_inbound, .since = now, .heard = now, .asked_at = now});
  if (!is_inbound) greet(id);
  return id;
}

void Peers::disconnected(Id id) {
  peers_.erase(id);
  std::erase_if(orphans_, [&](const auto& orphan) { return orphan.second.from == id; });
  ask_blocks();
}

void Peers::drop(Id id, Error why) {
  Peer& peer = peers_.at(id);
  if (!peer.dropped) peer.dropped = std::move(why);
  wake_(id);
}

void Peers::punish(Id id, int points, std::string_view what) {
  Peer& peer = peers_.at(id);
  peer.score += points;
  if (peer.score >= score_max) drop(id, {ErrorCode::corrupt, std::string(what)});
}

void Peers::send(Id id, Message message) {
  Peer& peer = peers_.at(id);
  if (peer.messages.size() >= waiting_messages_max) return drop(id, {ErrorCode::overloaded, "it does not read"});
  peer.messages.push_back(std::move(message));
  wake_(id);
}

std::optional<Message> Peers::next(Id id) {
  Peer& peer = peers_.at(id);
  std::optional<Message> message;
  if (!peer.messages.empty()) {
    message = std::move(peer.messages.front());
    peer.messages.pop_front();
  } else if (peer.tip_is_news) {
    peer.tip_is_news = false;
    message = Inv{{{{.type = InventoryItem::block, .id = chain_.tip().id}}}};
  } else if (!peer.news.empty()) {
    Inv inv;
    const auto end = peer.news.begin() + static_cast<ptrdiff_t>(std::min(peer.news.size(), news_max));
    for (auto at = peer.news.begin(); at != end; ++at) {
      inv.items.push_back({.type = InventoryItem::transaction, .id = *at});
    }
    peer.news.erase(peer.news.begin(), end);
    message = std::move(inv);
  } else if (!peer.asked.empty()) {
    const InventoryItem item = peer.asked.front();
    peer.asked.pop_front();
    message = answer(id, item);
  }
  if (message) ++peer.messages_sent;
  return message;
}

void Peers::tick() {
  const Instant now = clock_.now();
  for (auto& [id, peer] : peers_) {
    if (!peer.is_ready && now - peer.since > patience) drop(id, {ErrorCode::timeout, "no handshake"});
    if (peer.pinged && now - *peer.pinged > patience) drop(id, {ErrorCode::timeout, "no pong"});
    if (!peer.awaited.empty() && now - peer.asked_at > patience) drop(id, {ErrorCode::timeout, "no block"});
    if (now - peer.heard >= ping_after) send_ping(id);
  }
  std::erase_if(transactions_asked_, [&](const auto& asked) { return now - asked.second > transaction_patience; });
}

void Peers::send_ping(Id id) {
  Peer& peer = peers_.at(id);
  if (!peer.is_ready || peer.pinged) return;
  peer.pinged = clock_.now();
  send(id, Ping{nonce_ + peer.messages_sent});
}

void Peers::ping_all() {
  for (const auto& [id, peer] : peers_) send_ping(id);
}

const Peers::Peer* Peers::find(Id id) const {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

void Peers::greet(Id id) {
  const Peer& peer = peers_.at(id);
  send(id, Version{.services = service_network | service_witness,
                   .time_s = static_cast<int64_t>(chain_.now_s()),
                   .receiver = to_network_address(peer.address),
                   .nonce = nonce_,
                   .agent = std::string(peers_agent),
                   .height = static_cast<int32_t>(chain_.tip().height)});
}

size_t Peers::receive(Id id, BytesView bytes) {
  const auto frame = parse_frame(bytes);
  if (!frame) drop(id, frame.error());
  if (!frame || !*frame) return 0;
  auto message = decode_message((*frame)->command, (*frame)->payload);
  if (!message) drop(id, message.error());
  if (message && *message) received(id, std::move(**message), (*frame)->bytes);
  return (*frame)->bytes;
}

std::optional<Bytes> Peers::next_bytes(Id id) {
  const auto message = next(id);
  return message ? std::optional(encode_message(*message)) : std::nullopt;
}

void Peers::received(Id id, Message message, size_t bytes) {
  Peer& peer = peers_.at(id);
  if (peer.dropped) return;
  peer.heard = clock_.now();
  ++peer.messages_received;
  peer.bytes_received += bytes;
  if (!peer.version && !std::holds_alternative<Version>(message)) {
    return drop(id, {ErrorCode::corrupt, "it began without a version"});
  }
  source_ = id;
  std::visit([&](auto& which) { take(id, which); }, message);
  source_.reset();
}

void Peers::take(Id id, const Version& version) {
  Peer& peer = peers_.at(id);
  if (peer.version) return punish(id, nuisance, "it told its version again");
  if (version.nonce == nonce_) return drop(id, {ErrorCode::invalid_argument, "this node itself"});
  peer.version = version;
  if (peer.is_inbound) greet(id);
  send(id, Verack{});
}

void Peers::take(Id id, const Verack&) {
  Peer& peer = peers_.at(id);
  if (std::exchange(peer.is_ready, true)) return;
  send(id, FeeFilter{relay_fee_rate});
  ask_headers(id);
  // So that sides of a network that was cut know the same again.
  take(id, GetPool{});
}

void Peers::on_pool(const PoolEntry& entry, bool came) {
  if (!came) return;
  const auto rate = static_cast<uint64_t>(entry.fee) * 1'000 / entry.size();
  for (auto& [id, peer] : peers_) {
    if (!peer.is_ready || id == source_ || !peer.version->wants_transactions || rate < peer.fee_filter) continue;
    if (peer.news.size() >= inventory_max) {
      drop(id, {ErrorCode::overloaded, "it does not read"});
      continue;
    }
    peer.news.push_back(entry.id);
    wake_(id);
  }
}

void Peers::take(Id id, const Inv& inv) {
  Peer& peer = peers_.at(id);
  for (const InventoryItem& item : inv.items) {
    if (is_block(item)) {
      if (chain_.tree().find(item.id) == nullptr) peer.announced = item.id;
    } else if (item.type == InventoryItem::transaction && peer.transactions.size() < inventory_max) {
      peer.transactions.push_back(item.id);
    }
  }
  if (peer.announced) {
    if (peer.wanted.empty() && peer.awaited.empty()) peer.headers_asked = false;  // it may have ignored the question
    ask_headers(id);
  }
  ask_transactions(id);
}

/// They may spend what blocks create that are still on their way: those come first.
void Peers::ask_transactions(Id id) {
  Peer& peer = peers_.at(id);
  if (peer.has_blocks() || peer.transactions.empty()) return;
  const Instant now = clock_.now();
  GetData wanted;
  for (const Hash& transaction : std::exchange(peer.transactions, {})) {
    const auto asked = transactions_asked_.find(transaction);
    const bool is_coming = asked != transactions_asked_.end() && now - asked->second < transaction_patience;
    if (is_coming || chain_.pool().find(transaction) != nullptr || orphans_.contains(transaction)) continue;
    if (transactions_asked_.size() < transactions_asked_max) transactions_asked_[transaction] = now;
    wanted.items.push_back({.type = InventoryItem::transaction | InventoryItem::with_witness, .id = transaction});
  }
  if (!wanted.items.empty()) send(id, std::move(wanted));
}

void Peers::take(Id id, const GetData& wanted) {
  Peer& peer = peers_.at(id);
  if (peer.asked.size() + wanted.items.size() > asked_items_max) {
    return drop(id, {ErrorCode::overloaded, "it asks for too much at once"});
  }
  peer.asked.insert(peer.asked.end(), wanted.items.begin(), wanted.items.end());
  wake_(id);
}

Message Peers::answer(Id id, const InventoryItem& item) {
  Peer& peer = peers_.at(id);
  const auto without_witnesses = [&](Transaction& transaction) {
    if ((item.type & InventoryItem::with_witness) != 0) return;
    for (Input& input : transaction.inputs) input.witness.clear();
  };
  if (is_block(item) && chain_.tree().find(item.id) != nullptr) {
    if (const auto block = chain_.store().block(item.id)) {
      BlockMessage message{**block};
      for (Transaction& transaction : message.block.transactions) without_witnesses(transaction);
      if (peer.last_listed == item.id) {
        peer.last_listed.reset();
        peer.tip_is_news = true;
      }
      return message;
    }
  } else if (const PoolEntry* entry = chain_.pool().find(item.id)) {
    TransactionMessage message{entry->transaction};
    without_witnesses(message.transaction);
    return message;
  }
  return NotFound{{{item}}};
}

void Peers::take(Id id, const NotFound& missing) {
  Peer& peer = peers_.at(id);
  for (const InventoryItem& item : missing.items) {
    transactions_asked_.erase(item.id);
    if (has(peer.awaited, item.id)) {
      return drop(id, {ErrorCode::not_found, "it lacks a block that it told of"});
    }
  }
}

/// Nodes that have much to learn themselves do not answer. So only peers that should know more are waited for.
void Peers::ask_headers(Id id) {
  Peer& peer = peers_.at(id);
  if (peer.headers_asked) return;
  const bool is_ahead = peer.version->height > static_cast<int64_t>(chain_.tip().height);
  peer.headers_asked = peer.announced || peer.more_after || is_ahead;
  peer.announced.reset();
  GetHeaders message;
  message.known = chain_.tree().locator();
  if (peer.more_after) message.known.insert(message.known.begin(), *std::exchange(peer.more_after, {}));
  send(id, std::move(message));
}

void Peers::take(Id id, const GetHeaders& locator) {
  Headers answer;
  const BlockNode& common = chain_.tree().last_common(locator.known);
  for (uint64_t height = common.height + 1; answer.headers.size() < headers_max; ++height) {
    const BlockNode* node = chain_.tree().at(height);
    if (node == nullptr) break;
    answer.headers.push_back(node->block.header);
    if (node->id == locator.stop) break;
  }
  send(id, std::move(answer));
}

void Peers::take(Id id, const GetBlocks& locator) {
  Inv answer;
  const BlockNode& common = chain_.tree().last_common(locator.known);
  for (uint64_t height = common.height + 1; answer.items.size() < blocks_listed_max; ++height) {
    const BlockNode* node = chain_.tree().at(height);
    if (node == nullptr || node->id == locator.stop) break;
    answer.items.push_back({.type = InventoryItem::block, .id = node->id});
  }
  if (answer.items.empty()) return;
  if (answer.items.size() == blocks_listed_max) peers_.at(id).last_listed = answer.items.back().id;
  send(id, std::move(answer));
}

void Peers::take(Id id, const Headers& headers) {
  peers_.at(id).headers_asked = false;
  if (!headers.headers.empty()) add_wanted(id, headers);
  ask_blocks();
}

void Peers::add_wanted(Id id, const Headers& headers) {
  Peer& peer = peers_.at(id);
  const Hash& before = headers.headers[0].previous;
  const BlockNode* parent = chain_.tree().find(before);
  const bool goes_on = !peer.wanted.empty() && peer.wanted.back() == before;
  if (parent == nullptr && !goes_on) {
    punish(id, nuisance, "its headers belong to nothing");
    return ask_headers(id);
  }
  if (parent != nullptr && parent->error) return;
  std::vector<Hash> unknown;
  Hash previous = before;
  for (const BlockHeader& header : headers.headers) {
    if (header.previous != previous || header.bits != regtest_bits || !has_work(header)) {
      return drop(id, {ErrorCode::corrupt, "its headers are no chain"});
    }
    previous = block_id(header);
    const BlockNode* known = chain_.tree().find(previous);
    if (known == nullptr) unknown.push_back(previous);
    if (known != nullptr && known->error) return;  // nothing after it matters
  }
  const bool is_all = headers.headers.size() < headers_max;
  if (!is_all) peer.more_after = previous;
  // All blocks take the same work, so only a branch that is as long may be better.
  const bool is_short = parent != nullptr && parent->height + headers.headers.size() < chain_.tip().height;
  if (!is_short || !is_all) peer.wanted.insert(peer.wanted.end(), unknown.begin(), unknown.end());
}

bool Peers::is_awaited(const Hash& block) const {
  return std::ranges::any_of(peers_, [&](const auto& peer) { return has(peer.second.awaited, block); });
}

void Peers::ask_blocks() {
  for (const auto& [id, _] : peers_) ask_blocks(id);
}

void Peers::ask_blocks(Id id) {
  Peer& peer = peers_.at(id);
  if (peer.dropped) return;
  GetData message;
  while (!peer.wanted.empty() && peer.awaited.size() < blocks_asked_max) {
    const Hash block = peer.wanted.front();
    if (chain_.tree().find(block) == nullptr) {
      if (is_awaited(block)) break;  // from another one, and those after it too
      peer.awaited.push_back(block);
      message.items.push_back({.type = InventoryItem::block | InventoryItem::with_witness, .id = block});
    }
    peer.wanted.pop_front();
  }
  if (!message.items.empty()) {
    peer.asked_at = clock_.now();
    send(id, std::move(message));
  }
  if (peer.wanted.empty() && peer.awaited.empty() && (peer.more_after || peer.announced)) ask_headers(id);
  ask_transactions(id);
}

void Peers::take(Id id, BlockMessage& message) {
  Peer& peer = peers_.at(id);
  const Hash block = block_id(message.block.header);
  std::erase(peer.awaited, block);
  peer.asked_at = clock_.now();
  const BlockNode* parent = chain_.tree().find(message.block.header.previous);
  if (parent == nullptr) {
    punish(id, nuisance, "its blocks belong to nothing");
    return ask_headers(id);
  }
  if (parent->error) return;
  const auto added = chain_.add(std::move(message.block));
  if (!added && added.error().code == ErrorCode::invalid_argument && added.error().message != "time-too-new") {
    drop(id, {ErrorCode::corrupt, "an invalid block: " + added.error().message});
  }
  ask_blocks();
}

void Peers::take(Id id, TransactionMessage& message) {
  const Hash transaction = txid(message.transaction);
  transactions_asked_.erase(transaction);
  const auto accepted = chain_.accept(message.transaction);
  if (accepted) return adopt_orphans(transaction);
  if (accepted.error().code != ErrorCode::not_found) return;
  if (chain_.store().block_of(transaction) || orphans_.size() >= orphans_max) return;
  GetData parents;
  for (const Input& input : message.transaction.inputs) {
    const Hash& parent = input.previous.transaction;
    if (chain_.pool().find(parent) != nullptr || orphans_.contains(parent)) continue;
    parents.items.push_back({.type = InventoryItem::transaction | InventoryItem::with_witness, .id = parent});
  }
  orphans_.emplace(transaction, Orphan{.transaction = std::move(message.transaction), .from = id});
  if (!parents.items.empty()) send(id, std::move(parents));
}

void Peers::adopt_orphans(const Hash& parent) {
  std::vector<Hash> parents{parent};
  while (!parents.empty()) {
    const Hash now_known = parents.back();
    parents.pop_back();
    for (auto at = orphans_.begin(); at != orphans_.end();) {
      const auto spends = [&](const Input& input) { return input.previous.transaction == now_known; };
      if (std::ranges::none_of(at->second.transaction.inputs, spends)) {
        ++at;
        continue;
      }
      if (chain_.accept(at->second.transaction)) parents.push_back(at->first);
      at = orphans_.erase(at);
    }
  }
}

void Peers::take(Id id, const Pong&) {
  Peer& peer = peers_.at(id);
  if (!peer.pinged) return;
  peer.ping_time = clock_.now() - *std::exchange(peer.pinged, {});
}

void Peers::take(Id id, const GetAddr&) {
  Addr answer;
  for (const auto& [other, peer] : peers_) {
    if (peer.is_inbound || !peer.is_ready || other == id || answer.addresses.size() == addresses_max) continue;
    answer.addresses.push_back(
        {.time_s = static_cast<uint32_t>(chain_.now_s()), .address = to_network_address(peer.address)});
  }
  if (!answer.addresses.empty()) send(id, std::move(answer));
}

void Peers::take(Id id, const GetPool&) {
  Peer& peer = peers_.at(id);
  peer.news.clear();
  for (const auto& [_, entry] : chain_.pool().in_order()) peer.news.push_back(entry->id);
  wake_(id);
}

}  // namespace asterism::bitcoin
