#include "services/ledgers/bitcoin/wallet.h"

#include <ranges>

#include "engine/base/hash.h"
#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace {

// In the map, beside those of the chain: this, the wallet's name, a zero, and one of the kinds below with a number.
constexpr char wallet_kind = 'w';
constexpr char seed_kind = 's', key_kind = 'k', import_kind = 'i', range_kind = 'r', label_kind = 'l', note_kind = 'n';
constexpr char birth_kind = 'b', ahead_kind = 'a', departed_kind = 'c';

constexpr std::string_view address_type_names[] = {"legacy", "p2sh-segwit", "bech32", "bech32m"};

std::optional<AddressType> address_type_of(const Descriptor& descriptor) {
  if (descriptor.function == "tr") return AddressType::bech32m;
  if (descriptor.function == "wpkh" || descriptor.in_wsh)
    return descriptor.in_sh ? AddressType::p2sh_segwit : AddressType::bech32;
  return descriptor.function == "pkh" || descriptor.in_sh ? std::optional(AddressType::legacy) : std::nullopt;
}

Bytes key_record(AddressType type, bool is_change, const std::string& label) {
  return Bytes{static_cast<char>(type), is_change ? '\1' : '\0'} + label;
}

/// By AddressType.
std::array<Bytes, 4> scripts_of_key(const Hash& private_key) {
  const std::optional<Bytes> public_key = compressed_public_key(private_key);
  ASSERT(public_key);  // one in 2^128 is no key
  const std::optional<TaprootKey> taproot =
      taproot_output_key(from_bytes<Hash>(BytesView(*public_key).substr(1)), std::nullopt);
  ASSERT(taproot);
  const Hash160 key_hash = hash160(*public_key);
  const Bytes witness = pay_to_witness(0, key_hash.view());
  return {pay_to_key_hash(key_hash), pay_to_script_hash(hash160(witness)), witness,
          pay_to_witness(1, taproot->x.view())};
}

size_t key_count(const Wallet::Source& source) {
  return (size_t{source.last} - source.first + 1) * std::max<size_t>(source.descriptor.keys.size(), 1);
}

/// Earlier versions took any text for a key's origin.
Result<Descriptor> parse_stored_descriptor(std::string text) {
  auto descriptor = parse_descriptor(text);
  const size_t from = text.find('['), to = text.find(']');
  return descriptor || from >= to ? descriptor : parse_descriptor(text.erase(from, to - from + 1));
}

}  // namespace

std::optional<AddressType> parse_address_type(std::string_view name) {
  const auto found = std::ranges::find(address_type_names, name);
  if (found == std::end(address_type_names)) return std::nullopt;
  return static_cast<AddressType>(found - std::begin(address_type_names));
}

Wallet::Wallet(std::string name, OrderedMap& map, const Blockchain& chain)
    : name_(std::move(name)), map_(map), chain_(chain) {
  load();
}

Bytes Wallet::key(char kind, uint32_t number) const {
  Bytes key = Wallets::prefix(name_) + kind;
  ByteWriter(key).u32_be(number);
  return key;
}

Status Wallet::put(Bytes key, Bytes value) { return map_.write(std::move(key), std::move(value)); }

void Wallet::create(Random& random, Keys keys) {
  Bytes source;
  ByteWriter out(source);
  for (int i = 0; i < 8; ++i) out.u64_le(random.next());
  seed_ = tagged_hash("Asterism/wallet", source);
  birth_ = chain_.tip().height;
  kind_ = keys;
  (void)store_seed();
  birth_id_ = chain_.tip().id;
  (void)put(key(birth_kind), Bytes(birth_id_->view()));
}

Status Wallet::store_seed() {
  Bytes value(seed_.view());
  ByteWriter(value).u64_be(birth_);
  if (kind_ != Keys::own) value.push_back(static_cast<char>(kind_));
  return put(key(seed_kind), std::move(value));
}

Status Wallet::store_range(uint32_t number) {
  const Source& source = imports_.at(number);
  Bytes value{source.is_change ? '\1' : '\0', source.is_active ? '\1' : '\0'};
  for (const uint32_t field : {source.first, source.last, source.next, source.time_s}) ByteWriter(value).u32_be(field);
  return put(key(range_kind, number), std::move(value));
}

void Wallet::load() {
  const auto stored = map_.get(key(seed_kind));
  if (!stored || !*stored) return;
  ByteReader in(**stored);
  seed_ = from_bytes<Hash>(in.raw(sizeof(Hash)));
  birth_ = in.u64_be();
  if (!in.at_end()) kind_ = static_cast<Keys>(in.u8());
  const auto each = [&](char kind, const std::function<void(BytesView name, ByteReader record)>& take) {
    const Bytes from = key(kind);
    (void)map_.scan(from, key(kind, UINT32_MAX), [&](BytesView found, BytesView value) {
      take(found.substr(from.size() - sizeof(uint32_t)), ByteReader(value));
      return true;
    });
  };
  each(birth_kind, [&](BytesView, ByteReader record) {
    if (const BytesView id = record.rest(); id.size() == sizeof(Hash)) birth_id_ = from_bytes<Hash>(id);
  });
  each(ahead_kind, [&](BytesView, ByteReader record) {
    looks_ahead_ = true;
    next_key_ = record.u32_be();
  });
  each(key_kind, [&](BytesView name, ByteReader record) {
    const auto type = static_cast<AddressType>(record.u8());
    const bool is_change = record.u8() != 0;
    add_key(ByteReader(name).u32_be(), type, is_change, std::string(record.rest()));
  });
  each(import_kind, [&](BytesView, ByteReader record) {
    const std::string label(record.sized());
    if (auto descriptor = parse_stored_descriptor(std::string(record.rest())))
      imports_[next_import_] = {std::move(*descriptor), label};
    ++next_import_;
  });
  each(range_kind, [&](BytesView name, ByteReader record) {
    const auto found = imports_.find(ByteReader(name).u32_be());
    if (found == imports_.end()) return;
    Source& source = found->second;
    for (bool* field : {&source.is_change, &source.is_active}) *field = record.u8() != 0;
    for (uint32_t* field : {&source.first, &source.last, &source.next, &source.time_s}) *field = record.u32_be();
  });
  for (const auto& [_, source] : imports_) (void)add_scripts(source);
  each(label_kind, [&](BytesView name, ByteReader record) {
    const Bytes script(name.substr(sizeof(uint32_t)));
    labelled_[script] = record.rest();
    if (const auto found = scripts_.find(script); found != scripts_.end()) found->second.label = labelled_[script];
  });
}

Hash Wallet::private_key(uint32_t number) const {
  Bytes source(seed_.view());
  ByteWriter(source).u32_be(number);
  return tagged_hash("Asterism/wallet/key", source);
}

Bytes Wallet::add_key(uint32_t number, AddressType type, bool is_change, std::string label) {
  constexpr std::string_view forms[] = {"pkh({})", "sh(wpkh({}))", "wpkh({})", "tr({})"};
  const std::string secret = format_private_key(private_key(number));
  const auto descriptor =
      parse_descriptor(fmt::format(fmt::runtime(forms[static_cast<size_t>(type) % std::size(forms)]), secret));
  ASSERT(descriptor);  // one in 2^128 is no key
  own_keys_.push_back({*descriptor, std::move(label), is_change});
  ASSERT(add_scripts(own_keys_.back()));
  next_key_ = std::max(next_key_, number + 1);
  return descriptor->expand()->scripts[0];
}

Status Wallet::look_ahead(uint32_t skipped) {
  if (kind_ != Keys::own) return {};
  Bytes record;
  ByteWriter(record).u32_be(next_key_ + skipped);
  TRY_STATUS(put(key(ahead_kind), std::move(record)));
  next_key_ += skipped;
  looks_ahead_ = true;
  return {};
}

void Wallet::watch_next_key() {
  for (const Bytes& script : scripts_of_key(private_key(watched_keys_))) watched_[xxh3(script)] = watched_keys_;
  ++watched_keys_;
}

/// Records the watched keys that the transaction pays. They count as change if the wallet has made the payment.
Status Wallet::adopt_keys(const Transaction& transaction) {
  const auto spends_ours = [&](const Input& input) { return outputs_.contains(input.previous); };
  for (const Output& output : transaction.outputs) {
    const auto found = watched_.find(xxh3(output.script));
    if (found == watched_.end() || scripts_.contains(output.script)) continue;
    const uint32_t number = found->second;
    const std::array<Bytes, 4> scripts = scripts_of_key(private_key(number));
    const auto script = std::ranges::find(scripts, output.script);
    // Another script has the same hash.
    if (script == scripts.end()) continue;
    const auto type = static_cast<AddressType>(script - scripts.begin());
    const bool is_change = std::ranges::any_of(transaction.inputs, spends_ours);
    // Two copies of a wallet may have given one key out with different types.
    TRY_STATUS(put(key(key_kind, number) + static_cast<char>(type), key_record(type, is_change, "")));
    add_key(number, type, is_change, "");
    while (!watches_all_keys()) watch_next_key();
  }
  return {};
}

std::optional<uint32_t> Wallet::active_import(std::optional<AddressType> type, bool is_change) const {
  for (const auto& [number, source] : imports_) {
    if (source.is_active && source.is_change == is_change && (!type || address_type_of(source.descriptor) == type))
      return number;
  }
  return std::nullopt;
}

Result<Bytes> Wallet::new_script(AddressType type, bool is_change, const std::string& label) {
  if (const auto number = active_import(type, is_change)) return next_script(*number, label);
  if (kind_ != Keys::own) return fail(ErrorCode::unavailable, "Error: This wallet has no available keys");
  TRY_STATUS(put(key(key_kind, next_key_), key_record(type, is_change, label)));
  return add_key(next_key_, type, is_change, label);
}

/// After the last one that was given out or paid.
Result<Bytes> Wallet::next_script(uint32_t number, const std::string& label) {
  Source& source = imports_.at(number);
  for (const auto& [_, stored] : outputs_) {
    const Owned& paid = *owned(stored.output.script);
    if (paid.source == &source) source.next = std::max(source.next, paid.index + 1);
  }
  if (source.next > source.last)
    return fail(ErrorCode::unavailable, "Error: Keypool ran out: import the descriptor again with a larger range");
  TRY(const Expansion expansion, source.descriptor.expand(source.next++));
  const Bytes& script = expansion.scripts[0];
  TRY_STATUS(store_range(number));
  if (!label.empty()) TRY_STATUS(set_label(script, label));
  return script;
}

Status Wallet::set_label(const Bytes& script, const std::string& label) {
  TRY_STATUS(put(key(label_kind) + script, label));
  labelled_[script] = label;
  if (const auto found = scripts_.find(script); found != scripts_.end()) found->second.label = label;
  return {};
}

std::optional<std::string> Wallet::label_of(BytesView script) const {
  if (const auto found = labelled_.find(script); found != labelled_.end()) return found->second;
  const Owned* own = owned(script);
  if (own == nullptr || own->is_change) return std::nullopt;
  return own->label;
}

std::map<Bytes, std::string> Wallet::address_book() const {
  std::map<Bytes, std::string> book(labelled_.begin(), labelled_.end());
  for (const auto& [script, own] : scripts_) {
    const bool was_given_out = !own.source->descriptor.is_ranged() || own.index < own.source->next;
    if (!own.is_change && was_given_out) book.try_emplace(script, own.label);
  }
  // An address of a range may have been derived elsewhere and paid.
  for (const auto& [place, stored] : outputs_)
    if (const auto label = label_of(stored.output.script)) book.try_emplace(stored.output.script, *label);
  return book;
}

Status Wallet::add_scripts(const Source& source) {
  const bool has_key = source.descriptor.private_keys() >= source.descriptor.signatures;
  for (uint32_t index = source.first; index <= source.last; ++index) {
    TRY(const Expansion expansion, source.descriptor.expand(index));
    for (const DescribedKey& each : expansion.keys)
      if (each.private_key) keys_.add(*each.private_key);
    for (const Bytes& inner : {expansion.redeem_script, expansion.witness_script})
      if (!inner.empty()) keys_.add_script(inner);
    for (const Bytes& script : expansion.scripts) {
      Owned& known = scripts_[script];
      if (known.source != nullptr && known.has_key && !has_key) continue;
      std::string label = source.descriptor.is_ranged() ? known.label : source.label;
      if (const auto own = labelled_.find(script); own != labelled_.end()) label = own->second;
      known = {.source = &source, .index = index, .label = label, .is_change = source.is_change, .has_key = has_key};
    }
  }
  return {};
}

std::vector<const Wallet::Source*> Wallet::sources() const {
  std::vector<const Source*> all;
  for (const Source& source : own_keys_) all.push_back(&source);
  for (const auto& [_, source] : imports_) all.push_back(&source);
  return all;
}

/// Its outputs may be anywhere in the chain, which is read again.
Status Wallet::import(Source source) {
  constexpr ErrorCode invalid = ErrorCode::invalid_argument;
  if (!takes_private_keys() && source.descriptor.private_keys() > 0)
    return fail(invalid, "Cannot import private keys to a wallet with private keys disabled");
  const std::optional<AddressType> type = address_type_of(source.descriptor);
  if (source.is_active && !type) return fail(invalid, "An active descriptor must have one type of address");
  TRY(std::ignore, source.descriptor.expand(source.first));
  uint32_t number = next_import_;
  size_t keys = key_count(source);
  for (const auto& [other, before] : imports_) {
    if (before.descriptor.text != source.descriptor.text) {
      keys += key_count(before);
      continue;
    }
    if (source.first > before.first || source.last < before.last)
      return fail(invalid, "new range must include current range = [{},{}]", before.first, before.last);
    number = other;
    source.next = std::max(source.next, before.next);
  }
  if (keys > imported_keys_max)
    return fail(invalid, "the descriptors of a wallet have at most {} keys", imported_keys_max);
  if (const auto replaced = source.is_active ? active_import(type, source.is_change) : std::nullopt) {
    imports_.at(*replaced).is_active = false;
    TRY_STATUS(store_range(*replaced));
  }
  Bytes record;
  ByteWriter out(record);
  out.sized(source.label);
  out.raw(source.descriptor.text);
  TRY_STATUS(put(key(import_kind, number), std::move(record)));
  next_import_ = std::max(next_import_, number + 1);
  TRY_STATUS(add_scripts(imports_[number] = std::move(source)));
  TRY_STATUS(store_range(number));
  birth_ = 0;
  TRY_STATUS(store_seed());
  forget_history();
  return {};
}

void Wallet::forget_history() {
  at_ = nullptr;
  next_in_pool_ = 0;
  outputs_.clear();
  events_.clear();
  spenders_.clear();
}

Status Wallet::remember(const Transaction& transaction, uint64_t time_s) {
  std::optional<Event> event = event_of(transaction);
  if (!event) return {};
  const Hash id = txid(transaction);
  if (chain_.store().block_of(id)) return {};
  event->time_s = time_s;
  TRY_STATUS(store_departed(id, *event));
  if (at_ != nullptr && !events_.contains(id)) add_event(id, std::move(*event));
  return {};
}

Status Wallet::store_departed(const Hash& id, const Event& event) {
  Bytes record;
  ByteWriter(record).u64_be(event.time_s);
  ByteWriter(record).u64_be(static_cast<uint64_t>(event.spent));
  return put(key(departed_kind).append(id.view()), record + encode_transaction(event.transaction));
}

/// No block of the chain has them, so follow() would not find them again. It does find their conflicts.
void Wallet::load_departed() {
  (void)map_.scan(key(departed_kind), key(departed_kind, 1), [&](BytesView, BytesView value) {
    ByteReader record(value);
    Event event;
    event.time_s = record.u64_be();
    event.spent = static_cast<int64_t>(record.u64_be());
    Result<Transaction> transaction = decode_transaction(record.rest());
    if (!transaction) return true;
    event.transaction = std::move(*transaction);
    const Hash id = txid(event.transaction);
    add_event(id, std::move(event));
    return true;
  });
}

const Wallet::Owned* Wallet::owned(BytesView script) const {
  const auto found = scripts_.find(script);
  return found == scripts_.end() ? nullptr : &found->second;
}

/// Neither this block nor its ancestors concern the wallet. Other blocks of their heights may.
const BlockNode* Wallet::birth_block() const {
  const BlockNode* known = birth_ > 0 && birth_id_ ? chain_.tree().find(*birth_id_) : nullptr;
  return known != nullptr ? known : chain_.tree().at(0);
}

Result<bool> Wallet::follow(size_t blocks_max) {
  while (!watches_all_keys()) {
    // A key takes about as long as a small block.
    if (blocks_max-- == 0) return false;
    watch_next_key();
  }
  const BlockNode& tip = chain_.tip();
  if (at_ == nullptr) {
    at_ = birth_block();
    load_departed();
  }
  const auto steps = Blockchain::Tree::steps_between(at_, &tip);
  for (const BlockNode* node : steps.disconnect) {
    take_back(node->height);
    at_ = node->parent;
  }
  for (const BlockNode* node : steps.connect) {
    if (blocks_max-- == 0) return false;
    TRY(const auto block, chain_.store().block(node->id));
    for (const Transaction& transaction : block->transactions)
      TRY_STATUS(take(transaction, node->height, block->header.time_s));
    at_ = node;
  }
  TRY_STATUS(read_pool());
  return true;
}

Status Wallet::read_pool() {
  const auto& waiting = chain_.pool().in_order();
  for (auto at = waiting.lower_bound(next_in_pool_); at != waiting.end(); ++at) {
    TRY_STATUS(take(at->second->transaction, 0, at->second->time_s));
    next_in_pool_ = at->first + 1;
  }
  return {};
}

void Wallet::take_back(uint64_t height) {
  std::erase_if(outputs_, [&](const auto& output) { return output.second.height == height; });
  std::erase_if(events_, [&](const auto& event) {
    return event.second.height == height && event.second.transaction.is_coinbase();
  });
  for (auto& [_, event] : events_) {
    if (event.height == height) event.height = 0;
    if (event.conflict_height == height) event.conflict_height = 0;
  }
  for (auto& [_, output] : outputs_) {
    if (output.spent_at == height) output.spent_at = 0;
  }
}

std::optional<Wallet::Event> Wallet::event_of(const Transaction& transaction) const {
  int64_t spent = 0;
  for (const Input& input : transaction.inputs) {
    const auto found = outputs_.find(input.previous);
    if (found != outputs_.end()) spent += found->second.output.value;
  }
  const auto is_owned = [&](const Output& output) { return scripts_.contains(output.script); };
  if (spent == 0 && std::ranges::none_of(transaction.outputs, is_owned)) return std::nullopt;
  return Event{.transaction = transaction, .spent = spent};
}

Status Wallet::take(const Transaction& transaction, uint64_t height, uint64_t time_s) {
  if (looks_ahead_) TRY_STATUS(adopt_keys(transaction));
  for (const Input& input : transaction.inputs) {
    const auto found = outputs_.find(input.previous);
    if (found != outputs_.end() && height > 0) found->second.spent_at = height;
  }
  if (height > 0) TRY_STATUS(mark_conflicted(conflicts_of(transaction), height));
  const auto event = event_of(transaction);
  if (!event) return {};
  const int64_t spent = event->spent;
  const Hash id = txid(transaction);
  for (uint32_t i = 0; i < transaction.outputs.size(); ++i) {
    const Output& output = transaction.outputs[i];
    if (!scripts_.contains(output.script)) continue;
    outputs_.insert_or_assign(
        OutPoint{id, i},
        Stored{.output = output, .height = height, .is_coinbase = transaction.is_coinbase(), .is_ours = spent > 0});
  }
  add_event(id, {.transaction = transaction, .height = height, .time_s = time_s, .spent = spent});
  return {};
}

void Wallet::add_event(const Hash& id, Event event) {
  if (!event.transaction.is_coinbase())
    for (const Input& input : event.transaction.inputs) spenders_[input.previous].insert(id);
  event.order = next_order_++;
  events_.insert_or_assign(id, std::move(event));
}

std::set<Hash> Wallet::conflicts_of(const Transaction& transaction) const {
  std::set<Hash> others;
  for (const Input& input : transaction.inputs)
    if (const auto found = spenders_.find(input.previous); found != spenders_.end())
      others.insert(found->second.begin(), found->second.end());
  if (!others.empty()) others.erase(txid(transaction));
  return others;
}

/// With their descendants.
Status Wallet::mark_conflicted(std::set<Hash> transactions, uint64_t height) {
  while (!transactions.empty()) {
    const Hash id = transactions.extract(transactions.begin()).value();
    Event& event = events_.at(id);
    if (event.conflict_height != 0) continue;  // an earlier block counts
    event.conflict_height = height;
    TRY_STATUS(store_departed(id, event));
    for (auto at = spenders_.lower_bound({id, 0}); at != spenders_.end() && at->first.transaction == id; ++at)
      transactions.insert(at->second.begin(), at->second.end());
  }
  return {};
}

std::vector<Wallet::Coin> Wallet::coins() const {
  std::vector<Coin> coins;
  const Pool& pool = chain_.pool();
  for (const auto& [place, stored] : outputs_) {
    if (stored.spent_at > 0 || pool.spender(place) != nullptr) continue;
    if (stored.height == 0 && pool.find(place.transaction) == nullptr) continue;  // it was replaced
    coins.push_back({.place = place,
                     .output = stored.output,
                     .height = stored.height,
                     .is_coinbase = stored.is_coinbase,
                     .is_ours = stored.is_ours,
                     .has_key = owned(stored.output.script)->has_key});
  }
  return coins;
}

/// A block later than the rules ask for, as in Bitcoin's own wallet.
bool Wallet::is_mature(const Coin& owned) const {
  return !owned.is_coinbase || chain_.tip().height >= owned.height + coinbase_maturity;
}

std::vector<const Wallet::Event*> Wallet::history(Conflicted conflicted) const {
  std::vector<const Event*> history;
  for (const auto& [id, event] : events_) {
    const bool is_wanted_conflict = conflicted == Conflicted::with && event.conflict_height > 0;
    if (event.height > 0 || is_wanted_conflict || chain_.pool().find(id) != nullptr) history.push_back(&event);
  }
  std::ranges::sort(history, {}, [](const Event* event) {
    return std::pair(std::max(event->height, event->conflict_height) - 1, event->order);
  });
  return history;
}

const Wallet::Event* Wallet::find(const Hash& transaction) const {
  const auto found = events_.find(transaction);
  return found == events_.end() ? nullptr : &found->second;
}

Status Wallet::set_note(const Hash& transaction, const Note& note) {
  if (note.comment.empty() && note.to.empty()) return {};
  Bytes record;
  ByteWriter(record).sized(note.comment);
  return put(key(note_kind).append(transaction.view()), record + note.to);
}

Wallet::Note Wallet::note(const Hash& transaction) const {
  const auto stored = map_.get(key(note_kind).append(transaction.view()));
  if (!stored || !*stored) return {};
  ByteReader record(**stored);
  return {.comment = std::string(record.sized()), .to = std::string(record.rest())};
}

Wallets::Wallets(OrderedMap& map, const Blockchain& chain) : map_(map), chain_(chain) {
  for (const std::string& name : stored()) loaded_.emplace(name, std::make_unique<Wallet>(name, map_, chain_));
}

/// A failed write is not reported here: the map stays failed, and every call of the node says so.
void Wallets::watch(Blockchain& chain) {
  const auto tell = [this](const Transaction& transaction, uint64_t time_s) {
    for (const auto& [_, wallet] : loaded_) (void)wallet->remember(transaction, time_s);
  };
  chain.on_pool([tell](const PoolEntry& entry, bool came) {
    if (!came) tell(entry.transaction, entry.time_s);
  });
  chain.on_steps([this, tell](const Blockchain::Steps& steps) {
    if (loaded_.empty()) return;
    for (const BlockNode* node : steps.disconnect)
      if (const auto block = chain_.store().block(node->id))
        for (const Transaction& each : (*block)->transactions | std::views::drop(1))
          tell(each, (*block)->header.time_s);
  });
}

std::vector<std::string> Wallets::stored() const {
  std::vector<std::string> names;
  Bytes from(1, wallet_kind);
  while (true) {
    std::optional<Bytes> found;
    const Status read = map_.scan(from, Bytes(1, wallet_kind + 1), [&](BytesView key, BytesView) {
      found = key.substr(1, key.find('\0') - 1);
      return false;
    });
    if (!read || !found) return names;
    names.push_back(*found);
    from = wallet_kind + *found + '\1';
  }
}

static Status check_wallet_name(const std::string& name) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
  if (name.size() > Wallets::name_bytes_max || std::ranges::any_of(name, is_control)) {
    return fail(ErrorCode::invalid_argument, "a wallet's name has at most {} bytes and no control characters",
                Wallets::name_bytes_max);
  }
  return {};
}

Bytes Wallets::prefix(const std::string& name) { return wallet_kind + name + '\0'; }

Result<std::optional<Bytes>> Wallets::stored_seed(const OrderedMap& map, const std::string& name) {
  Bytes key = prefix(name) + seed_kind;
  ByteWriter(key).u32_be(0);
  TRY(std::optional<Bytes> stored, map.get(key));
  if (stored) stored->resize(sizeof(Hash));
  return stored;
}

Status Wallets::put(const std::string& name, const std::vector<std::pair<Bytes, Bytes>>& records) {
  TRY_STATUS(check_wallet_name(name));
  const Bytes begin = prefix(name);
  std::vector<OrderedMap::Change> changes;
  TRY_STATUS(map_.scan(begin, begin + '\xff', [&](BytesView key, BytesView) {
    if (key[begin.size()] != key_kind) changes.push_back({Bytes(key), std::nullopt});
    return true;
  }));
  const bool is_new = changes.empty();
  if (is_new && stored().size() >= count_max)
    return fail(ErrorCode::overloaded, "there are {} wallets already", count_max);
  for (const auto& [key, value] : records) changes.push_back({begin + key, value});
  TRY_STATUS(map_.apply(changes));
  loaded_[name] = std::make_unique<Wallet>(name, map_, chain_);
  return loaded_[name]->look_ahead(Wallet::keys_skipped);
}

Result<Wallet*> Wallets::create(const std::string& name, Random& random, Wallet::Keys keys) {
  TRY_STATUS(check_wallet_name(name));
  const auto names = stored();
  if (names.size() >= count_max) return fail(ErrorCode::overloaded, "there are {} wallets already", count_max);
  if (std::ranges::find(names, name) != names.end()) {
    return fail(ErrorCode::already_exists,
                "Wallet file verification failed. Failed to create database '{}'. Database already exists.", name);
  }
  auto wallet = std::make_unique<Wallet>(name, map_, chain_);
  wallet->create(random, keys);
  return (loaded_[name] = std::move(wallet)).get();
}

Result<Wallet*> Wallets::load(const std::string& name) {
  if (loaded_.contains(name)) return fail(ErrorCode::already_exists, "Wallet \"{}\" is already loaded.", name);
  const auto names = stored();
  if (std::ranges::find(names, name) == names.end()) {
    return fail(ErrorCode::not_found,
                "Wallet file verification failed. Failed to load database path '{}'. Path does not exist.", name);
  }
  return (loaded_[name] = std::make_unique<Wallet>(name, map_, chain_)).get();
}

}  // namespace asterism::bitcoin
