// What the consensus group of applications knows: their code, their state, and which node holds each. Pure: commands
// and questions over an ordered map. It reads no clock: see src/application/README.md for the leases.
#pragma once

#include "application/erlang/term.h"
#include "base/defects.h"
#include "base/id.h"
#include "storage/ordered_map.h"

namespace asterism::application {

struct Record {
  /// The numbers are stored.
  enum class Wish : uint8_t { run = 0, stop = 1, failed = 2 };

  std::string name{}, user{};
  Wish wish = Wish::run;
  std::string error{};               // why it failed
  std::vector<uint64_t> versions{};  // the last one is the present one
  uint64_t newest = 0;               // version ever deployed
  NodeId holder{};                   // the only node that may run it
  NodeId target{};                   // where it is to go
  NodeId home{};                     // where it returns to
  /// The log index at which the holder last changed or started it. Commands of another epoch are rejected.
  uint64_t epoch = 0;
  uint64_t ready = 0;  // the version that has started in this epoch
  uint64_t state_bytes = 0, state_keys = 0;
  int64_t port = 0;  // of the present version

  uint64_t version() const { return versions.empty() ? 0 : versions.back(); }
  /// The holder must give it up.
  bool must_leave() const { return wish != Wish::run || (target && target != holder); }
  Term to_term() const;
  static Record from(const Term& term);
};

/// A command or a question. Unless it says otherwise, the outcome is the application's Record.
struct Request {
  /// The numbers are stored.
  enum class Kind : uint8_t {
    deploy = 0,     // `text`: the user; `value`: the release; `node`: its node, if any
    roll_back = 1,  // `text`: the user
    start = 2,
    stop = 3,
    remove = 4,
    move = 5,      // to `node`
    assign = 6,    // to `node`, if the epoch is still `number` and the holder's count of renewals `value`
    renew = 7,     // the lease of `node`. Outcome: {Index, [{Name, Epoch, Version, MustLeave}]}
    claim = 8,     // `node` begins an epoch
    ready = 9,     // in epoch `number` the version `value` has started
    release = 10,  // the holder of epoch `number` has stopped it; `text`: why it failed, if it did
    write = 11,    // in epoch `number`; `value`: [{Key, EncodedValue or nil}]. No outcome

    list = 64,  // a list of Records
    record = 65,
    code = 66,  // the release of the version `number`
    read = 67,  // in epoch `number`, the key `text`: its encoded value or nil
    keys = 68,  // in epoch `number`, a list of keys with the prefix `text`, after `value` if that is a binary
  };

  Kind kind = Kind::list;
  std::string name{};
  NodeId node{};
  uint64_t number = 0;
  std::string text{};
  Term value{};

  Bytes encode() const;
  /// Errors: corrupt, unsupported.
  static Result<Request> decode(BytesView bytes);
};

/// The map must outlive it.
class Registry {
 public:
  static constexpr size_t applications_max = 256, versions_max = 8, listed_keys_max = 1000;
  static constexpr size_t state_keys_max = 100'000, state_bytes_max = 64 << 20;

  explicit Registry(OrderedMap& map, Defects defects = {}) : map_(map), defects_(std::move(defects)) {}

  /// Errors: not_found, invalid_argument, too_large, and wrong_epoch where the sender is not the holder any more.
  Result<Term> apply(uint64_t index, const Request& command);
  Result<Term> answer(const Request& question) const;
  Result<std::vector<Record>> records() const;
  /// Rises with each renewal, claim and assignment.
  Result<uint64_t> renewals(NodeId node) const;

 private:
  using Changes = std::vector<OrderedMap::Change>;
  Result<Record> find(const std::string& name) const;
  Result<std::optional<Term>> get(BytesView key) const;
  Status count_renewal(NodeId node, Changes& changes) const;
  Result<Term> renew(uint64_t index, NodeId node);
  Status deploy(const Request& command, Record& record, Changes& changes) const;
  Status take_port(const Term& release, Record& record) const;
  Status change_wish(const Request& command, Record& record, Changes& changes) const;
  Status change_holder(uint64_t index, const Request& command, Record& record, Changes& changes) const;
  Status write(const Request& command, Record& record, Changes& changes) const;
  Result<Term> remove(const Record& record);

  OrderedMap& map_;
  const Defects defects_;
};

}  // namespace asterism::application
