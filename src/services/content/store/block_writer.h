// Stores the blocks of one request: small ones in the index, large ones in packs.
#pragma once

#include <deque>

#include "services/content/ipld/blocks.h"
#include "services/content/store/store.h"

namespace asterism::content {

/// The distinct nodes that a block links to, in its order. What its identity CIDs hold counts as part of it.
struct Linked {
  proto::Reading reading;
  proto::Links links;
};
/// Errors: corrupt, and unsupported for a codec that is unknown.
Result<Linked> read_links(const Cid& cid, BytesView block);

/// What it has stored is not collected until it has finished or is destroyed. Calls do not overlap. After an error or a
/// cancelled call, all later ones fail. Errors: those of Store::propose and of FileAccess; too_large.
class BlockWriter final : public BlockSink {
 public:
  static constexpr size_t indexed_bytes_max = 16 << 10, pack_bytes_max = 64 << 20;

  /// The store must outlive it.
  explicit BlockWriter(Store& store) : store_(store) {}
  BlockWriter(const BlockWriter&) = delete;
  ~BlockWriter() override;

  /// The block is durable after flush() or finish(). One that is malformed for its codec is stored without its links.
  Task<Status> put(Block block) override;
  Task<Status> put_leaf(Block block, Payload payload) override;
  Task<Status> flush();
  /// Flushes, and applies the update. It has no effect if the outcome names an incomplete node or a conflict; the
  /// writer then goes on. Otherwise what is not pinned may be collected from now on.
  Task<Result<proto::Outcome>> finish(proto::Update update);
  /// Flushes, and waits until all nodes whose blocks are stored count as complete.
  Task<Status> settle();
  /// Keeps a block that is stored, and all below it.
  Task<Status> touch(Multihash hash);
  /// Writes the bytes that a block has in its pack into a new pack, where it lies after flush() or finish().
  Task<Status> move(Bytes hash, proto::Place from, Bytes packed);
  /// 0 until a call has opened it.
  uint64_t session() const { return session_; }
  bool has_unflushed() const { return !puts_.empty() && !is_broken_; }

  struct Clone {
    FileAccess::Info source;
    std::unique_ptr<FileAccess::Reader> reader;
  };
  /// Makes the file's present content a pack. put_leaf() refers to that pack instead of copying, until end_clone().
  /// Blocks that are stored already move there too: the clone costs no space while its file stays as it is.
  Task<Result<Clone>> begin_clone(std::string user, std::string path);
  void end_clone() { clone_ = 0; }
  /// One for each query: see proto::Outcome::stamps.
  Task<Result<std::vector<proto::Stamp>>> use_stamps(std::vector<proto::Stamp> queries);
  /// Call it after the file's blocks were put.
  void add_stamp(proto::Stamp stamp) { stamps_.push_back(std::move(stamp)); }

 private:
  struct Unpacked {
    proto::Put* put = nullptr;
    Bytes bytes;
  };

  template <class T>
  Task<Result<T>> or_break(Task<Result<T>> call);
  Task<Status> add(Block block, std::optional<Payload> in_clone);
  Task<Result<std::vector<bool>>> keep_stored(std::vector<Bytes> hashes);
  Task<Status> pack_unpacked();
  Task<Status> append_to_pack(Bytes bytes, proto::Place& place);
  Task<Status> add_move(Bytes hash, proto::Place from, Bytes packed);
  Task<Result<uint64_t>> new_pack();
  /// `last` gets the last of the puts, and is sent in any case.
  Task<Result<proto::Outcome>> commit(proto::Write last);
  Task<Result<proto::Outcome>> send(proto::Write write);

  Store& store_;
  uint64_t session_ = 0;  // 0: none is open
  bool is_broken_ = false;

  std::deque<proto::Put> puts_;  // in the order of the calls
  std::set<Cid> nodes_;          // of puts_
  size_t puts_bytes_ = 0;
  std::vector<proto::Stamp> stamps_;
  std::vector<proto::Move> moves_;
  std::vector<Unpacked> unpacked_;  // large blocks of which it is not known yet whether the cluster has them
  size_t unpacked_bytes_ = 0;

  uint64_t pack_ = 0, pack_bytes_ = 0, clone_ = 0;
  std::unique_ptr<FileAccess::Writer> pack_writer_;
};

}  // namespace asterism::content
