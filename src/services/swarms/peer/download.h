// The pieces of a torrent that are still missing: hands them out, verifies what comes back, and stores it.
#pragma once

#include <map>
#include <set>

#include "engine/base/pace.h"
#include "services/swarms/peer/content.h"
#include "services/swarms/peer/policy.h"

namespace asterism::swarms {

/// A piece that one peer or web seed is fetching.
struct Partial {
  uint32_t piece = 0;
  Bytes data{};
  std::vector<uint32_t> sizes{};  // by block: the bytes to request, without padding
  std::vector<bool> received{};   // by block; padding counts as received
  uint32_t missing = 0;           // blocks
  uint32_t next = 0;              // the blocks before it are received or requested
  std::set<std::string> sources{};
  Semaphore::Permit memory{};
};

class Download {
 public:
  /// Near the end a piece is fetched from so many peers at once.
  static constexpr size_t copies_max = 3;
  /// The pieces of a larger torrent are fetched and written in runs of Store::run_bytes().
  static constexpr uint32_t single_pieces_max = 1000;
  /// A verified piece waits so long for the rest of its run.
  static constexpr Duration run_wait = 5s;

  struct Events {
    std::function<void(uint32_t piece)> stored;
    std::function<void(const std::set<std::string>& sources)> wrong;
    /// After an error that may pass, the write is tried again.
    std::function<void(const Error& error)> failed;
  };

  /// `missing`: by piece. `bytes_per_second`: 0 is no limit.
  Download(PeerContext& context, Content& content, std::shared_ptr<const Metainfo> metainfo, std::vector<bool> missing,
           uint64_t bytes_per_second, Events events);

  bool needs(uint32_t piece) const { return missing_[piece]; }
  size_t remaining() const { return remaining_; }
  Picker& picker() { return picker_; }
  /// Whether the limit on the rate allows a request of this size now.
  bool may_request(uint32_t bytes);

  /// Null if there is no piece for a source that has `offered`, or no memory. An `idle` source may get a piece that
  /// others are fetching. The caller gives it back or delivers it.
  std::unique_ptr<Partial> take(const std::vector<bool>& offered, bool idle);
  /// Another source goes on with the blocks that it has.
  void give_back(std::unique_ptr<Partial> partial);
  void deliver(std::unique_ptr<Partial> partial);

 private:
  /// Verified neighbouring pieces that are written together.
  struct Run {
    std::map<uint32_t, Bytes> pieces;
    WaitQueue filled;
    Event ended;
    bool is_written = false;
  };

  std::optional<uint32_t> choose(const std::vector<bool>& offered, bool idle);
  std::optional<uint32_t> choose_neighbour(const std::vector<bool>& offered);
  void release(uint32_t piece);
  std::pair<uint32_t, uint32_t> bounds_of_run(uint32_t piece) const;
  Task<bool> write_in_run(uint32_t piece, Bytes bytes);
  Task<bool> write(std::map<uint32_t, Bytes> pieces);
  Task<void> store(std::unique_ptr<Partial> partial);

  PeerContext& context_;
  Content& content_;
  const std::shared_ptr<const Metainfo> metainfo_;
  std::vector<bool> missing_;
  size_t remaining_ = 0;
  const uint64_t bytes_per_second_;
  const Events events_;
  const uint32_t run_pieces_;  // 1: each piece is written at once
  Picker picker_;
  Pace pace_;
  Instant paced_until_;
  std::map<uint32_t, size_t> copies_;  // of the pieces that are handed out or abandoned
  std::multiset<uint32_t> storing_;
  std::vector<std::unique_ptr<Partial>> abandoned_;
  std::map<uint32_t, std::shared_ptr<Run>> runs_;  // those that wait for more pieces, by their first piece
  TaskGroup tasks_;
};

}  // namespace asterism::swarms
