// The blocks of one request: it reads, adds and pins through this.
#pragma once

#include "services/content/repository/block_reader.h"
#include "services/content/repository/caller.h"
#include "services/content/repository/repository.h"
#include "services/content/store/block_writer.h"

namespace asterism::content {

struct NewPin {
  static constexpr size_t name_bytes_max = 255;

  Cid cid;
  bool is_direct = false;  // it needs the block alone, but keeps what is stored below it too
  std::string name{};
};

/// Calls do not overlap. What it fetches is stored too, unpinned. What it puts is durable, and can be read, only after
/// finish(); until then no garbage collection takes it. It checks no permissions.
/// Errors of all: those of BlockSource and BlockWriter.
class RequestBlocks final : public BlockSource, public BlockSink {
 public:
  /// The repository must outlive it.
  RequestBlocks(Repository& repository, Reach reach);
  ~RequestBlocks() override;

  Task<Result<Bytes>> get(Cid cid) override;
  void expect(std::vector<Cid> cids) override { reader_.expect(std::move(cids)); }
  Task<Result<Unfolded>> measure(Cid root) override;
  Task<Status> put(Block block) override { return writer_->put(std::move(block)); }
  Task<Status> put_leaf(Block block, Payload payload) override { return writer_->put_leaf(std::move(block), payload); }

  /// Makes all that was put durable. In one atomic change it then adds the pins, whose missing blocks it fetches first,
  /// and removes the caller's `unpins`; with DROP on pins those of all owners. It may be called again.
  /// Errors: also not_found and unauthorized for an unpin; too_large for a name.
  Task<Status> finish(Caller caller = {}, std::vector<NewPin> pins = {}, std::vector<Cid> unpins = {});
  /// False if the name has another record than the update expects.
  Task<Result<bool>> finish_with(proto::Update update);

  /// For progress; it may be read while a call runs.
  BlockCounts fetched() const { return fetched_; }
  Repository& repository() { return repository_; }
  BlockWriter& writer() { return *writer_; }

 private:
  struct Walk;
  /// Stores what is missing below the root.
  Task<Status> complete(Cid root);
  Task<Status> complete_some(Walk& walk);

  Repository& repository_;
  BlockReader reader_;
  std::unique_ptr<BlockWriter> writer_;
  BlockCounts fetched_;
};

/// Errors: too_large; corrupt and unsupported for an identity CID.
Result<proto::Pin> make_pin(const Caller& caller, const NewPin& pin);

}  // namespace asterism::content
