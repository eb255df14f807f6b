#include "services/content/unixfs/directory_importer.h"

#include <span>

#include "engine/runtime/compute.h"
#include "services/content/unixfs/listing.h"

namespace asterism::content {

namespace {

constexpr size_t entries_encoded_in_place_max = 256;
constexpr Duration encoding_time_per_entry = 1us;

struct EncodedDirectory {
  Imported root;
  std::vector<Block> blocks;  // children first
};

class DirectoryEncoder {
 public:
  DirectoryEncoder(const ImportOptions& options, const FileAttributes& attributes)
      : options_(options), attributes_(attributes) {}

  Result<EncodedDirectory> encode(const std::vector<UnixfsEntry>& entries) {
    std::vector<Keyed> sorted;
    for (const UnixfsEntry& entry : entries) {
      TRY_STATUS(check_file_name(entry.name));
      sorted.push_back({.entry = &entry});
    }
    std::sort(sorted.begin(), sorted.end());
    for (size_t i = 1; i < sorted.size(); ++i)
      if (sorted[i - 1].entry->name == sorted[i].entry->name)
        return fail(ErrorCode::already_exists, "directory already has entry by that name: {:?}", sorted[i].entry->name);

    if (!has_too_many_links(entries)) {
      Encoded plain = plain_block(sorted);
      const bool counts_block = options_.hamt_estimation == ImportOptions::Estimation::block && !entries.empty();
      if (!counts_block || plain.block.size() <= options_.hamt_threshold_bytes) return with_root(std::move(plain));
    }
    for (Keyed& keyed : sorted) keyed.hash = hamt_hash(keyed.entry->name);
    std::sort(sorted.begin(), sorted.end());
    TRY(Encoded root, shard_block(sorted, {}));
    return with_root(std::move(root));
  }

 private:
  struct Keyed {
    uint64_t hash = 0;  // 0 in a plain directory
    const UnixfsEntry* entry = nullptr;

    bool operator<(const Keyed& other) const {
      return hash != other.hash ? hash < other.hash : entry->name < other.entry->name;
    }
  };
  struct Encoded {
    Bytes block;
    uint64_t tsize = 0;
  };

  /// A block is larger than its names and CIDs, so their sum can decide for both estimations.
  bool has_too_many_links(const std::vector<UnixfsEntry>& entries) const {
    if (options_.directory_links_max > 0 && entries.size() > options_.directory_links_max) return true;
    if (options_.hamt_estimation == ImportOptions::Estimation::disabled) return false;
    size_t bytes = 0;
    for (const UnixfsEntry& entry : entries) bytes += entry.name.size() + entry.cid.bytes().size();
    return bytes > options_.hamt_threshold_bytes;
  }

  static Encoded block_of(std::vector<PbLink> links, const UnixfsData& message) {
    uint64_t tsize = 0;
    for (const PbLink& link : links) tsize += *link.tsize;
    const Bytes data = encode_unixfs_data(message);
    Bytes block = encode_dag_pb({.links = std::move(links), .data = data});
    tsize += block.size();
    return {.block = std::move(block), .tsize = tsize};
  }

  Encoded plain_block(std::span<const Keyed> sorted) const {
    std::vector<PbLink> links;
    for (const Keyed& keyed : sorted)
      links.push_back({.cid = keyed.entry->cid, .name = keyed.entry->name, .tsize = keyed.entry->tsize});
    return block_of(std::move(links), {.type = UnixfsData::Type::directory, .attributes = attributes_});
  }

  Result<Encoded> shard_block(std::span<const Keyed> sorted, ShardPlace place) {
    const uint64_t fanout = options_.hamt_fanout;
    if (place.is_too_deep_for(fanout))
      return fail(ErrorCode::too_large, "sharded directory too deep: {:?} has the hash of another name",
                  sorted.front().entry->name);
    std::vector<PbLink> links;
    Bytes bitfield(fanout / 8, '\0');  // a big-endian number
    while (!sorted.empty()) {
      const uint64_t bucket = sorted.front().hash << place.bits >> (64 - std::countr_zero(fanout));
      const ShardPlace below = place.below(bucket, fanout);
      size_t count = 1;
      while (count < sorted.size() && below.contains(sorted[count].hash)) ++count;
      TRY(PbLink link, bucket_link(sorted.first(count), below));
      link.name->insert(0, bucket_label(bucket, fanout));
      links.push_back(std::move(link));
      bitfield[bitfield.size() - 1 - bucket / 8] |= static_cast<char>(1 << bucket % 8);
      sorted = sorted.subspan(count);
    }
    bitfield.erase(0, bitfield.find_first_not_of('\0'));
    return block_of(std::move(links), {.type = UnixfsData::Type::shard,
                                       .data = bitfield,
                                       .hash_type = hamt_hash_type,
                                       .fanout = fanout,
                                       .attributes = place.bits == 0 ? attributes_ : FileAttributes()});
  }

  Result<PbLink> bucket_link(std::span<const Keyed> members, ShardPlace place) {
    const UnixfsEntry& first = *members.front().entry;
    if (members.size() == 1) return PbLink{.cid = first.cid, .name = first.name, .tsize = first.tsize};
    TRY(Encoded shard, shard_block(members, place));
    TRY(Imported kept, keep(std::move(shard)));
    return PbLink{.cid = std::move(kept.cid), .name = "", .tsize = kept.tsize};
  }

  Result<Imported> keep(Encoded encoded) {
    TRY(Cid cid, options_.cid_of(codec::dag_pb, encoded.block));
    blocks_.push_back({.cid = cid, .bytes = std::move(encoded.block)});
    return Imported{.cid = std::move(cid), .tsize = encoded.tsize};
  }

  Result<EncodedDirectory> with_root(Encoded encoded) {
    TRY(Imported root, keep(std::move(encoded)));
    return EncodedDirectory{.root = std::move(root), .blocks = std::move(blocks_)};
  }

  ImportOptions options_;
  FileAttributes attributes_;
  std::vector<Block> blocks_;
};

}  // namespace

Task<Result<Imported>> import_directory(ImportTarget target, std::vector<UnixfsEntry> entries,
                                        FileAttributes attributes) {
  CO_TRY_STATUS(target.options.check());
  const size_t count = entries.size();
  // The entries are freed where the work runs, too.
  auto encode = [encoder = DirectoryEncoder(target.options, attributes), owned = std::move(entries)]() mutable {
    return encoder.encode(std::exchange(owned, {}));
  };
  Result<EncodedDirectory> encoded;
  if (count <= entries_encoded_in_place_max) {
    encoded = encode();
  } else {
    const Duration time = encoding_time_per_entry * static_cast<int64_t>(count);
    encoded = co_await run_computation(target.compute, time, std::move(encode));
  }
  if (!encoded) co_return fail(encoded.error());
  TurnMeter turns;
  for (Block& block : encoded->blocks) {
    if (turns.is_due(block.bytes.size())) co_await long_turn();
    CO_TRY_STATUS(co_await target.sink.put(std::move(block)));
  }
  co_return std::move(encoded->root);
}

}  // namespace asterism::content
