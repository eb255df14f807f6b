#include "services/ledgers/ethereum/mining/peers.h"

namespace asterism::ledgers::mining {
namespace {

constexpr size_t transactions_bytes = 256 << 10;  // of one message, about

}  // namespace

Peers::Peers(Blockchain& chain, const Clock& clock, uint64_t nonce, std::function<void(Id)> wake)
    : chain_(chain), clock_(clock), nonce_(nonce), wake_(std::move(wake)) {
  chain_.on_steps([this](const Blockchain::Steps&) {
    for (auto& [id, peer] : peers_) {
      if (!peer.head || id == source_) continue;
      peer.head_is_news = true;
      wake_(id);
    }
  });
  chain_.on_transaction([this](const Pool::Entry& entry) {
    for (auto& [id, peer] : peers_) {
      if (!peer.head || id == source_) continue;
      // A slow peer gets the newest announcements only.
      if (peer.transactions.size() >= Pool::transactions_max) peer.transactions.erase(peer.transactions.begin());
      peer.transactions.push_back(entry.hash);
      wake_(id);
    }
  });
}

Peers::Id Peers::connected(asterism::Address address, bool) {
  const Id id = next_id_++;
  const Instant now = clock_.now();
  peers_.emplace(id, Peer{.address = std::move(address), .since = now, .heard = now});
  send(id, Hello{.first_block = chain_.tree().at(0)->id, .nonce = nonce_, .head = head()});
  return id;
}

void Peers::disconnected(Id id) {
  peers_.erase(id);
  ask_for_blocks();
}

void Peers::drop(Id id, Error why) {
  Peer& peer = peers_.at(id);
  if (!peer.dropped) peer.dropped = std::move(why);
  wake_(id);
}

void Peers::send(Id id, Message message) {
  Peer& peer = peers_.at(id);
  if (peer.messages.size() >= waiting_messages_max) return drop(id, {ErrorCode::overloaded, "it does not read"});
  peer.messages.push_back(std::move(message));
  wake_(id);
}

std::optional<Bytes> Peers::next_bytes(Id id) {
  auto message = next(peers_.at(id));
  return message ? std::optional(encode_message(std::move(*message))) : std::nullopt;
}

std::optional<Message> Peers::next(Peer& peer) {
  if (!peer.messages.empty()) {
    Message message = std::move(peer.messages.front());
    peer.messages.pop_front();
    return message;
  }
  while (!peer.blocks.empty()) {
    const auto block = chain_.block(peer.blocks.front());
    peer.blocks.pop_front();
    if (block) return BlockMessage{**block};
  }
  if (peer.is_answered || peer.head_is_news) {
    Head told = head();
    told.ends_answer = std::exchange(peer.is_answered, false);
    peer.head_is_news = false;
    return told;
  }
  return next_transactions(peer);
}

std::optional<Message> Peers::next_transactions(Peer& peer) {
  Transactions message;
  size_t bytes = 0, taken = 0;
  for (; taken < peer.transactions.size() && bytes < transactions_bytes; ++taken) {
    const Pool::Entry* entry = chain_.pool().find(peer.transactions[taken]);
    if (entry == nullptr) continue;
    message.transactions.push_back(entry->transaction);
    bytes += entry->bytes;
  }
  peer.transactions.erase(peer.transactions.begin(), peer.transactions.begin() + static_cast<ptrdiff_t>(taken));
  return message.transactions.empty() ? std::nullopt : std::optional<Message>(std::move(message));
}

void Peers::tick() {
  const Instant now = clock_.now();
  for (auto& [id, peer] : peers_) {
    if (!peer.head && now - peer.since > patience) drop(id, {ErrorCode::timeout, "no hello"});
    if (peer.pinged && now - *peer.pinged > patience) drop(id, {ErrorCode::timeout, "no pong"});
    if (peer.asked && now - *peer.asked > patience) drop(id, {ErrorCode::timeout, "no block"});
    if (peer.head && !peer.pinged && now - peer.heard >= ping_after) {
      peer.pinged = now;
      send(id, Ping{});
    }
  }
}

size_t Peers::receive(Id id, BytesView received) {
  auto parsed = parse_message(received);
  if (!parsed) drop(id, parsed.error());
  if (!parsed || !*parsed) return 0;
  Peer& peer = peers_.at(id);
  peer.heard = clock_.now();
  if (!peer.head && !std::holds_alternative<Hello>((*parsed)->message)) {
    drop(id, {ErrorCode::corrupt, "it began without a hello"});
    return 0;
  }
  source_ = id;
  std::visit([&](auto& which) { take(id, which); }, (*parsed)->message);
  source_.reset();
  return (*parsed)->bytes;
}

void Peers::take(Id id, const Hello& hello) {
  Peer& peer = peers_.at(id);
  if (peer.head) return drop(id, {ErrorCode::corrupt, "it said hello again"});
  if (hello.version != Hello{}.version) return drop(id, {ErrorCode::unsupported, "it speaks another version"});
  if (hello.first_block != chain_.tree().at(0)->id) return drop(id, {ErrorCode::invalid_argument, "another chain"});
  if (hello.nonce == nonce_) return drop(id, {ErrorCode::invalid_argument, "this node itself"});
  peer.head = hello.head;
  // So that sides of a network that was cut know the same again.
  for (const auto& [account, entries] : chain_.pool().accounts())
    for (const auto& [nonce, entry] : entries) peer.transactions.push_back(entry.hash);
  peer.head_is_news = true;  // it may be another one by now
  wake_(id);
  ask_for_blocks();
}

void Peers::take(Id id, const Head& head) {
  Peer& peer = peers_.at(id);
  peer.head = head;
  if (head.ends_answer && peer.asked) {
    peer.asked.reset();
    if (peer.blocks_taken == 0 && chain_.tree().find(head.block) == nullptr)
      return drop(id, {ErrorCode::not_found, "it lacks the blocks that it told of"});
  }
  ask_for_blocks();
}

void Peers::ask_for_blocks() {
  Id best = 0;
  for (const auto& [id, peer] : peers_) {
    if (peer.dropped || !peer.head) continue;
    if (peer.asked) return;
    const uint256& most = best == 0 ? chain_.tip().work : peers_.at(best).head->work;
    if (peer.head->work > most && chain_.tree().find(peer.head->block) == nullptr) best = id;
  }
  if (best == 0) return;
  Peer& peer = peers_.at(best);
  peer.asked = clock_.now();
  peer.blocks_taken = 0;
  GetBlocks message{chain_.tree().locator()};
  if (peer.latest) message.known.insert(message.known.begin(), *peer.latest);
  send(best, std::move(message));
}

void Peers::take(Id id, const GetBlocks& wanted) {
  Peer& peer = peers_.at(id);
  if (wanted.known.size() > known_max || peer.is_answered)
    return drop(id, {ErrorCode::overloaded, "it asks for too much at once"});
  const BlockNode& common = chain_.tree().last_common(wanted.known);
  for (uint64_t height = common.height + 1; peer.blocks.size() < blocks_answered_max; ++height) {
    const BlockNode* node = chain_.tree().at(height);
    if (node == nullptr) break;
    peer.blocks.push_back(node->id);
  }
  peer.is_answered = true;
  wake_(id);
}

void Peers::take(Id id, BlockMessage& message) {
  Peer& peer = peers_.at(id);
  if (!peer.asked) return drop(id, {ErrorCode::corrupt, "the peer sent a block that was not requested"});
  peer.asked = clock_.now();
  peer.latest = hash_of(message.block.header);
  const auto added = chain_.add(std::move(message.block));
  if (added && *added) ++peer.blocks_taken;
  if (!added && added.error().code == ErrorCode::invalid_argument)
    drop(id, {ErrorCode::corrupt, "an invalid block: " + added.error().message});
}

void Peers::take(Id id, const Transactions& message) {
  for (const Transaction& transaction : message.transactions) {
    if (!sender_of(transaction))
      return drop(id, {ErrorCode::corrupt, "the peer sent a transaction with an invalid signature"});
    (void)chain_.accept(transaction);  // a transaction rejected here may be valid for the peer
  }
}

}  // namespace asterism::ledgers::mining
