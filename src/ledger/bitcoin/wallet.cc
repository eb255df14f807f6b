#include "ledger/bitcoin/wallet.h"

#include "ledger/bitcoin/output_form.h"
#include "ledger/bitcoin/policy.h"
#include "ledger/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace {

// In the map, beside those of the chain: this, the wallet's name, a zero, and one of the kinds below with a number.
constexpr char wallet_kind = 'w';
constexpr char seed_kind = 's', key_kind = 'k', import_kind = 'i';

constexpr uint32_t replaceable_sequence = 0xfffffffd;
constexpr std::string_view address_type_names[] = {"legacy", "p2sh-segwit", "bech32", "bech32m"};

Bytes script_for(const Hash& private_key, AddressType type) {
  const Bytes public_key = *compressed_public_key(private_key);
  const Hash160 key_hash = hash160(public_key);
  switch (type) {
    case AddressType::legacy:
      return pay_to_key_hash(key_hash);
    case AddressType::p2sh_segwit:
      return pay_to_script_hash(hash160(pay_to_witness(0, key_hash.view())));
    case AddressType::bech32:
      return pay_to_witness(0, key_hash.view());
    case AddressType::bech32m:
      break;
  }
  return pay_to_witness(1, taproot_output_key(from_bytes<Hash>(BytesView(public_key).substr(1)), {})->x.view());
}

/// Virtual bytes of an input that spends such an output, at most.
size_t input_size(const Output& spent) {
  switch (parse_output(spent.script).type) {
    case OutputType::witness_v1_taproot:
      return 58;
    case OutputType::witness_v0_keyhash:
      return 69;
    case OutputType::scripthash:
      return 92;
    default:
      return 149;
  }
}

size_t output_size(const Output& output) {
  Bytes bytes;
  ByteWriter out(bytes);
  write_output(out, output);
  return bytes.size();
}

int64_t total(const std::vector<Output>& outputs) {
  int64_t sum = 0;
  for (const Output& output : outputs) sum += output.value;
  return sum;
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
  Bytes key = wallet_kind + name_ + '\0' + kind;
  ByteWriter(key).u32_be(number);
  return key;
}

Status Wallet::put(Bytes key, Bytes value) {
  const OrderedMap::Change change{std::move(key), std::move(value)};
  return map_.apply({&change, 1});
}

void Wallet::create(Random& random) {
  Bytes source;
  ByteWriter out(source);
  for (int i = 0; i < 8; ++i) out.u64_le(random.next());
  seed_ = tagged_hash("Asterism/wallet", source);
  birth_ = chain_.tip().height;
  Bytes value(seed_.view());
  ByteWriter(value).u64_be(birth_);
  (void)put(key(seed_kind), std::move(value));
}

void Wallet::load() {
  const auto stored = map_.get(key(seed_kind));
  if (!stored || !*stored) return;
  ByteReader in(**stored);
  seed_ = from_bytes<Hash>(in.raw(sizeof(Hash)));
  birth_ = in.u64_be();
  (void)map_.scan(key(key_kind), key(key_kind, UINT32_MAX), [&](BytesView, BytesView value) {
    ByteReader record(value);
    const auto type = static_cast<AddressType>(record.u8());
    const bool is_change = record.u8() != 0;
    add_key(keys_made_++, type, is_change, std::string(record.rest()));
    return true;
  });
  (void)map_.scan(key(import_kind), key(import_kind, UINT32_MAX), [&](BytesView, BytesView value) {
    ByteReader record(value);
    const std::string label(record.sized());
    if (const auto descriptor = parse_descriptor(record.rest())) add_scripts(*descriptor, label);
    ++imports_;
    return true;
  });
}

Hash Wallet::private_key(uint32_t number) const {
  Bytes source(seed_.view());
  ByteWriter(source).u32_be(number);
  return tagged_hash("Asterism/wallet/key", source);
}

void Wallet::add_key(uint32_t number, AddressType type, bool is_change, std::string label) {
  const Hash secret = private_key(number);
  ASSERT(keys_.add(secret));  // one in 2^128 is no key
  scripts_[script_for(secret, type)] = {.label = std::move(label), .is_change = is_change};
}

Result<Bytes> Wallet::new_script(AddressType type, bool is_change, const std::string& label) {
  Bytes record{static_cast<char>(type), is_change ? '\1' : '\0'};
  TRY_STATUS(put(key(key_kind, keys_made_), record + label));
  add_key(keys_made_, type, is_change, label);
  return script_for(private_key(keys_made_++), type);
}

void Wallet::add_scripts(const Descriptor& descriptor, const std::string& label) {
  if (descriptor.private_key) keys_.add(*descriptor.private_key);
  for (const Bytes& script : descriptor.scripts) {
    const bool has_key = descriptor.private_key.has_value();
    scripts_[script] = {.label = label, .is_change = false, .has_key = has_key, .descriptor = descriptor.text};
  }
}

/// Its outputs may be anywhere in the chain, which is read again.
Status Wallet::import(const Descriptor& descriptor, const std::string& label) {
  Bytes record;
  ByteWriter out(record);
  out.sized(label);
  out.raw(descriptor.text);
  TRY_STATUS(put(key(import_kind, imports_++), std::move(record)));
  Bytes seed(seed_.view());
  ByteWriter(seed).u64_be(birth_ = 0);
  TRY_STATUS(put(key(seed_kind), std::move(seed)));
  add_scripts(descriptor, label);
  at_ = nullptr;
  next_in_pool_ = 0;
  outputs_.clear();
  events_.clear();
  return {};
}

const Wallet::Owned* Wallet::owned(BytesView script) const {
  const auto found = scripts_.find(script);
  return found == scripts_.end() ? nullptr : &found->second;
}

Result<bool> Wallet::follow(size_t blocks_max) {
  const BlockNode& tip = chain_.tip();
  if (at_ == nullptr) at_ = chain_.tree().at(std::min(birth_, tip.height));
  const auto steps = Blockchain::Tree::steps_between(at_, &tip);
  for (const BlockNode* node : steps.disconnect) {
    take_back(node->height);
    at_ = node->parent;
  }
  for (const BlockNode* node : steps.connect) {
    if (blocks_max-- == 0) return false;
    TRY(const auto block, chain_.store().block(node->id));
    for (const Transaction& transaction : block->transactions) take(transaction, node->height, block->header.time_s);
    at_ = node;
  }
  read_pool();
  return true;
}

void Wallet::read_pool() {
  const auto& waiting = chain_.pool().in_order();
  for (auto at = waiting.lower_bound(next_in_pool_); at != waiting.end(); ++at) {
    take(at->second->transaction, 0, at->second->time_s);
    next_in_pool_ = at->first + 1;
  }
}

void Wallet::take_back(uint64_t height) {
  std::erase_if(outputs_, [&](const auto& output) { return output.second.height == height; });
  std::erase_if(events_, [&](const auto& event) { return event.second.height == height; });
  for (auto& [_, output] : outputs_) {
    if (output.spent_at == height) output.spent_at = 0;
  }
}

void Wallet::take(const Transaction& transaction, uint64_t height, uint64_t time_s) {
  int64_t spent = 0;
  for (const Input& input : transaction.inputs) {
    const auto found = outputs_.find(input.previous);
    if (found == outputs_.end()) continue;
    spent += found->second.output.value;
    if (height > 0) found->second.spent_at = height;
  }
  const auto is_owned = [&](const Output& output) { return scripts_.contains(output.script); };
  if (spent == 0 && std::ranges::none_of(transaction.outputs, is_owned)) return;
  const Hash id = txid(transaction);
  for (uint32_t i = 0; i < transaction.outputs.size(); ++i) {
    const Output& output = transaction.outputs[i];
    if (!is_owned(output)) continue;
    outputs_.insert_or_assign(
        OutPoint{id, i},
        Stored{.output = output, .height = height, .is_coinbase = transaction.is_coinbase(), .is_ours = spent > 0});
  }
  events_.insert_or_assign(
      id,
      Event{.transaction = transaction, .height = height, .time_s = time_s, .spent = spent, .order = next_order_++});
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

std::vector<const Wallet::Event*> Wallet::history() const {
  std::vector<const Event*> history;
  for (const auto& [id, event] : events_) {
    if (event.height > 0 || chain_.pool().find(id) != nullptr) history.push_back(&event);
  }
  std::ranges::sort(history, {}, [](const Event* event) { return std::pair(event->height - 1, event->order); });
  return history;
}

const Wallet::Event* Wallet::find(const Hash& transaction) const {
  const auto found = events_.find(transaction);
  if (found == events_.end()) return nullptr;
  return found->second.height > 0 || chain_.pool().find(transaction) != nullptr ? &found->second : nullptr;
}

Result<Wallet::Payment> Wallet::pay(std::vector<Output> outputs, int64_t fee_rate, bool outputs_pay) {
  constexpr size_t frame_size = 11;
  size_t size = frame_size;
  for (const Output& output : outputs) size += output_size(output);
  const auto fee = [&] { return (static_cast<int64_t>(size) * fee_rate + 999) / 1'000; };
  const int64_t paid = total(outputs);

  std::vector<Coin> available = coins(), chosen;
  std::erase_if(available, [&](const Coin& each) { return !is_spendable(each); });
  std::ranges::sort(available, {}, [](const Coin& each) { return std::pair(each.height == 0, -each.output.value); });
  int64_t sum = 0;
  for (const Coin& each : available) {
    if (!chosen.empty() && sum >= paid + (outputs_pay ? 0 : fee())) break;
    chosen.push_back(each);
    sum += each.output.value;
    size += input_size(each.output);
  }
  if (sum < paid + (outputs_pay ? 0 : fee())) return fail(ErrorCode::not_found, "Insufficient funds");

  TRY(Bytes change_script, new_script(AddressType::bech32, true, ""));
  Output change{.value = 0, .script = std::move(change_script)};
  size += output_size(change);
  change.value = sum - paid - (outputs_pay ? 0 : fee());
  const bool has_change = change.value >= dust_limit(change);
  if (!has_change) size -= output_size(change);
  if (outputs_pay) outputs[0].value -= fee();
  if (outputs[0].value < dust_limit(outputs[0])) {
    return fail(ErrorCode::invalid_argument, "The transaction amount is too small to pay the fee");
  }
  if (has_change) outputs.push_back(std::move(change));
  return sign(chosen, std::move(outputs));
}

Wallet::Payment Wallet::sign(const std::vector<Coin>& from, std::vector<Output> outputs) const {
  Payment payment;
  std::vector<Output> spent;
  for (const Coin& each : from) {
    payment.transaction.inputs.push_back(
        {.previous = each.place, .script = {}, .sequence = replaceable_sequence, .witness = {}});
    spent.push_back(each.output);
  }
  payment.fee = total(spent) - total(outputs);
  payment.transaction.outputs = std::move(outputs);
  const Spending spending(payment.transaction, std::move(spent));
  for (size_t i = 0; i < from.size(); ++i) {
    ASSERT(sign_input(payment.transaction, spending, i, keys_) == ScriptError::ok);
  }
  return payment;
}

Wallets::Wallets(OrderedMap& map, const Blockchain& chain) : map_(map), chain_(chain) {
  for (const std::string& name : stored()) loaded_.emplace(name, std::make_unique<Wallet>(name, map_, chain_));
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

Result<Wallet*> Wallets::create(const std::string& name, Random& random) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
  if (name.size() > name_bytes_max || std::ranges::any_of(name, is_control)) {
    return fail(ErrorCode::invalid_argument, "a wallet's name has at most {} bytes and no control characters",
                name_bytes_max);
  }
  const auto names = stored();
  if (names.size() >= count_max) return fail(ErrorCode::overloaded, "there are {} wallets already", count_max);
  if (std::ranges::find(names, name) != names.end()) {
    return fail(ErrorCode::already_exists,
                "Wallet file verification failed. Failed to create database '{}'. Database already exists.", name);
  }
  auto wallet = std::make_unique<Wallet>(name, map_, chain_);
  wallet->create(random);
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
