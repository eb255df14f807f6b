// For tests: blocks in memory.
#pragma once

#include <map>

#include "services/content/ipld/blocks.h"
#include "services/content/ipld/links.h"

namespace asterism::content {

/// Never suspends. It records the calls.
class TestBlocks : public BlockSource, public BlockSink {
 public:
  /// Stores a block under a CID of version 1.
  Cid add(uint64_t codec, Bytes bytes) {
    Cid cid = Cid::of(codec, bytes);
    blocks[cid.hash] = std::move(bytes);
    return cid;
  }

  Result<Bytes> find(const Cid& cid) const {
    if (cid.hash.is_identity()) return cid.hash.digest;
    const auto found = blocks.find(cid.hash);
    if (found == blocks.end()) return fail(ErrorCode::not_found, "block {} was not found", cid.text());
    return found->second;
  }

  Task<Result<Bytes>> get(Cid cid) override {
    reads.push_back(cid);
    co_return find(cid);
  }

  void expect(std::vector<Cid> cids) override { expected.insert(expected.end(), cids.begin(), cids.end()); }

  Task<Result<Unfolded>> measure(Cid root) override {
    std::map<Cid, Unfolded> known;
    co_return unfold(root, known);
  }

  Task<Status> put(Block block) override {
    ASSERT(block.bytes.size() <= block_bytes_max);
    ASSERT(block.cid.hash.verify(block.bytes));
    writes.push_back(block.cid);
    if (!block.cid.hash.is_identity()) blocks[block.cid.hash] = std::move(block.bytes);
    co_return Status();
  }

  std::map<Multihash, Bytes> blocks;
  std::vector<Cid> reads, writes, expected;

 private:
  Result<Unfolded> unfold(const Cid& cid, std::map<Cid, Unfolded>& known) const {
    if (const auto found = known.find(cid); found != known.end()) return found->second;
    TRY(const Bytes bytes, find(cid));
    TRY(const std::vector<Cid> links, links_of(cid.codec, bytes));
    Unfolded sum{.bytes = bytes.size(), .blocks = 1};
    for (const Cid& link : links) {
      TRY(const Unfolded below, unfold(link, known));
      sum.bytes += std::min(below.bytes, UINT64_MAX - sum.bytes);
      sum.blocks += std::min(below.blocks, UINT64_MAX - sum.blocks);
    }
    return known[cid] = sum;
  }
};

}  // namespace asterism::content
