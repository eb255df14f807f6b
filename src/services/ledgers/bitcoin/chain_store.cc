#include "services/ledgers/bitcoin/chain_store.h"

namespace asterism::bitcoin {
namespace {

// The first byte of a key; ids and numbers follow. README.md has the format.
constexpr char header_kind = 'h', block_kind = 'b', undo_kind = 'u', output_kind = 'o', tip_kind = 't',
               transaction_kind = 'x', invalid_kind = 'i';

Bytes key_of(char kind, const Hash& id) { return kind + Bytes(id.view()); }

Bytes key_of(uint64_t number) {
  Bytes key(1, header_kind);
  ByteWriter(key).u64_be(number);
  return key;
}

Bytes key_of(const OutPoint& out_point) {
  Bytes key = key_of(output_kind, out_point.transaction);
  ByteWriter(key).u32_be(out_point.index);
  return key;
}

void write_output(ByteWriter& out, const UnspentOutput& output) {
  out.varint(uint64_t{output.height} << 1 | (output.is_coinbase ? 1 : 0));
  out.varint(static_cast<uint64_t>(output.output.value));
  out.sized(output.output.script);
}

UnspentOutput read_output(ByteReader& in) {
  const uint64_t place = in.varint();
  UnspentOutput output{.output = {}, .height = static_cast<uint32_t>(place >> 1), .is_coinbase = (place & 1) != 0};
  output.output.value = static_cast<int64_t>(in.varint());
  output.output.script = in.sized();
  return output;
}

}  // namespace

std::unexpected<Error> ChainStore::damaged(std::string_view what) const {
  if (!failure_) failure_ = Error{ErrorCode::corrupt, fmt::format("the ledger's store: {} cannot be read", what)};
  return fail(*failure_);
}

std::optional<Bytes> ChainStore::get(const Bytes& key) const {
  auto value = map_.get(key);
  if (value) return std::move(*value);
  if (!failure_) failure_ = value.error();
  return std::nullopt;
}

void ChainStore::apply(std::vector<OrderedMap::Change> changes) {
  if (failure_) return;
  if (const Status applied = map_.apply(changes); !applied) failure_ = applied.error();
}

void ChainStore::apply_with_outputs(std::vector<OrderedMap::Change> changes) {
  for (const auto& [out_point, output] : changes_) {
    std::optional<Bytes> value;
    if (output) {
      ByteWriter out(value.emplace());
      write_output(out, *output);
    }
    changes.push_back({key_of(out_point), std::move(value)});
  }
  changes_.clear();
  apply(std::move(changes));
}

std::optional<UnspentOutput> ChainStore::find(const OutPoint& out_point) const {
  if (const auto changed = changes_.find(out_point); changed != changes_.end()) return changed->second;
  const auto stored = get(key_of(out_point));
  if (!stored) return std::nullopt;
  ByteReader in(*stored);
  return read_output(in);
}

void ChainStore::add(const OutPoint& out_point, UnspentOutput output) {
  changes_.insert_or_assign(out_point, std::move(output));
}

void ChainStore::remove(const OutPoint& out_point) { changes_.insert_or_assign(out_point, std::nullopt); }

Status ChainStore::each_output(const std::function<bool(const OutPoint&, const UnspentOutput&)>& visit) const {
  return map_.scan(Bytes(1, output_kind), Bytes(1, output_kind + 1), [&](BytesView key, BytesView value) {
    ByteReader place(key.substr(1)), in(value);
    OutPoint out_point{.transaction = from_bytes<Hash>(place.raw(sizeof(Hash)))};
    out_point.index = place.u32_be();
    return visit(out_point, read_output(in));
  });
}

Result<std::shared_ptr<const Block>> ChainStore::block(const Hash& id) const {
  if (latest_.second && latest_.first == id) return latest_.second;
  static const auto first = std::make_shared<const Block>(regtest_genesis());
  static const Hash first_id = block_id(first->header);
  if (id == first_id) return first;
  const auto stored = get(key_of(block_kind, id));
  if (!stored) return failure_ ? fail(*failure_) : fail(ErrorCode::not_found, "Block not found");
  auto decoded = decode_block(*stored);
  if (!decoded) return damaged("a block");
  latest_ = {id, std::make_shared<const Block>(std::move(*decoded))};
  return latest_.second;
}

std::optional<Hash> ChainStore::block_of(const Hash& transaction) const {
  const auto stored = get(key_of(transaction_kind, transaction));
  return stored && stored->size() == sizeof(Hash) ? std::optional(from_bytes<Hash>(*stored)) : std::nullopt;
}

Result<std::vector<BlockHeader>> ChainStore::headers() {
  std::vector<BlockHeader> headers;
  Status status;
  TRY_STATUS(map_.scan(Bytes(1, header_kind), Bytes(1, header_kind + 1), [&](BytesView, BytesView value) {
    const auto header = decode_header(value);
    if (header) headers.push_back(*header);
    if (!header) status = damaged("a header");
    return header.has_value();
  }));
  TRY_STATUS(status);
  blocks_ = headers.size();
  return headers;
}

Result<Hash> ChainStore::tip() const {
  const auto stored = get(Bytes(1, tip_kind));
  if (failure_) return fail(*failure_);
  if (!stored) return block_id(regtest_genesis().header);
  return stored->size() == sizeof(Hash) ? Result<Hash>(from_bytes<Hash>(*stored)) : damaged("the tip");
}

bool ChainStore::is_marked(const Hash& id) const { return get(key_of(invalid_kind, id)).has_value(); }

void ChainStore::mark(const Hash& id, bool is_invalid) {
  apply({{key_of(invalid_kind, id), is_invalid ? std::optional<Bytes>("") : std::nullopt}});
}

void ChainStore::put(const Hash& id, std::shared_ptr<const Block> block) {
  apply({{key_of(blocks_++), encode_header(block->header)}, {key_of(block_kind, id), encode_block(*block)}});
  latest_ = {id, std::move(block)};
}

Result<std::vector<UnspentOutput>> ChainStore::undo(const Hash& id) const {
  const auto stored = get(key_of(undo_kind, id));
  if (!stored) return damaged("a block's undo data");
  std::vector<UnspentOutput> undo;
  ByteReader in(*stored);
  while (!in.at_end()) undo.push_back(read_output(in));
  if (in.failed()) return damaged("a block's undo data");
  return undo;
}

void ChainStore::connected(const Hash& id, const Block& block, const std::vector<UnspentOutput>& undo) {
  Bytes spent;
  ByteWriter out(spent);
  for (const UnspentOutput& output : undo) write_output(out, output);
  std::vector<OrderedMap::Change> changes{{key_of(undo_kind, id), std::move(spent)},
                                          {Bytes(1, tip_kind), Bytes(id.view())}};
  for (const Transaction& transaction : block.transactions) {
    changes.push_back({key_of(transaction_kind, txid(transaction)), Bytes(id.view())});
  }
  apply_with_outputs(std::move(changes));
}

void ChainStore::disconnected(const Block& block) {
  std::vector<OrderedMap::Change> changes{{Bytes(1, tip_kind), Bytes(block.header.previous.view())}};
  for (const Transaction& transaction : block.transactions) {
    changes.push_back({key_of(transaction_kind, txid(transaction)), std::nullopt});
  }
  apply_with_outputs(std::move(changes));
}

Block StoredRules::keep(const Hash& id, Block block) {
  const BlockHeader header = block.header;
  store_.put(id, std::make_shared<const Block>(std::move(block)));
  return {.header = header, .transactions = {}};
}

Result<StoredRules::Undo> StoredRules::connect(const Block& header, const BlockNode& parent) {
  const Hash id = block_id(header.header);
  TRY(const auto block, store_.block(id));
  auto undo = rules_.connect(*block, parent);
  if (!undo) {
    store_.forget_changes();
    return fail(undo.error());
  }
  store_.connected(id, *block, *undo);
  return Undo{};
}

void StoredRules::disconnect(const Block& header, const Undo&) {
  const Hash id = block_id(header.header);
  const auto block = store_.block(id);
  const auto undo = store_.undo(id);
  if (!block || !undo) return;  // which the store remembers as its failure
  rules_.disconnect(**block, *undo);
  store_.disconnected(**block);
}

}  // namespace asterism::bitcoin
