// Pipelined requests of the sharded port, whose keys may lie in any groups
// (docs/internals/keys.md#sharded-keys-for-every-client).
#pragma once

#include "services/keys/redis/client.h"

namespace asterism::keys {

/// Requests for one slot take effect in their order. Requests for different groups run concurrently.
class ProxyBatch {
 public:
  /// The most keys that all of a batch's multi-slot commands may have together.
  static constexpr size_t split_keys_max = 100'000;

  /// The client must outlive it.
  explicit ProxyBatch(Client& client) : client_(client), held_(&client.server.memory) {}

  /// Whether a batch accepts this command, provided that it names a key.
  static bool takes(const Command& command);
  /// `packed` must stay valid until its reply is taken. Errors, after which nothing is added: invalid_argument.
  Status add(const Command& command, BytesView packed, Arguments arguments, std::span<const BytesView> keys);
  bool is_done() const { return taken_ == requests_.size(); }

  /// Sends unanswered parts to their groups, and awaits the replies. The first part always gets a reply or an error.
  Task<void> run_round();

  struct Replies {
    Bytes bytes{};
    size_t count = 0, failed = 0;
  };
  /// Takes the replies of the next requests in order, up to the first request that is incomplete.
  Replies take_replies();

 private:
  /// The part of a request that concerns one slot.
  struct Part {
    uint32_t slot = 0;
    BytesView packed{};
    bool writes = false;
    Bytes reply{};  // empty until the group has answered
  };
  struct Request {
    const Command* command = nullptr;
    size_t first_part = 0, part_count = 1;
    /// For a split command: the index of each key's part, counted from first_part.
    std::vector<uint32_t> parts_of_keys{};
  };

  Status split(Request& request, Arguments arguments, std::span<const BytesView> keys);
  std::span<Part> parts_of(const Request& request);
  Task<void> run_in_group(uint32_t group, std::span<Part* const> parts);
  void keep_reply(Part& part, BytesView reply);
  void join_replies(const Request& request, resp::Reply& out);

  Client& client_;
  std::vector<Request> requests_;
  std::vector<Part> parts_;
  std::deque<Bytes> split_requests_;  // owns the bytes that Part::packed of split commands points to
  size_t split_keys_ = 0;
  size_t taken_ = 0;        // the number of requests whose replies are taken
  MemoryShare::Hold held_;  // accounts for the replies in parts_
};

}  // namespace asterism::keys
