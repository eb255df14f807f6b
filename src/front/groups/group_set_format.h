// The keys that a GroupSet keeps in a group's map, and how its messages are read and written. Internal to GroupSet.
#pragma once

#include "engine/base/parse_proto.h"
#include "engine/base/proto_fields.h"
#include "engine/storage/ordered_map.h"
#include "front/groups/group_set.pb.h"
#include "front/groups/group_set_limits.h"
#include "front/groups/stored_sessions.h"

namespace asterism::group_set {

/// What stands before each key of the service.
inline constexpr BytesView service_prefix = "s";

/// Every other key is the byte ff, the kind, and the parts that are named here. Numbers in keys are u64, big-endian.
enum class KeyKind : uint8_t {
  session = 1,   // session: its Session
  outcomes = 2,  // session: the Reply to its latest batch
  evicted = 3,   // the Number that is the highest Session.used of all evicted sessions
  timer = 4,     // time in microseconds, name: its command
  due = 5,       // name: the Number that is the timer's time
  lane = 6,      // target: its Lane
  outgoing = 7,  // target, sequence number: the command
  received = 8,  // source: the Number that is the sequence number of its latest command
  split = 9,     // the SplitState
};
inline constexpr size_t key_prefix_bytes = 2;

Bytes make_key(KeyKind kind, std::initializer_list<uint64_t> numbers = {}, BytesView name = {});
/// Behind all keys of the kind.
Bytes end_key(KeyKind kind);
/// The first number in a key that has one.
uint64_t number_in(BytesView key);

/// False where the key is absent: `record` is then unchanged. Errors: corrupt, io.
Result<bool> read_record(const OrderedMap& map, BytesView key, google::protobuf::MessageLite& record);
/// 0 where the key is absent. Errors: corrupt, io.
Result<uint64_t> read_number(const OrderedMap& map, BytesView key);
Bytes encode_number(uint64_t value);

/// Errors: too_large beyond message_bytes_max. `what`: "a command".
Status check_size(std::string_view what, BytesView message);

/// The error of Target::unsplit().
std::unexpected<Error> has_split(uint32_t group);

/// Buffers leave so much room for the fields that are joined to them: an Entry's time and level, a Reply's index.
inline constexpr size_t joined_bytes_max = 16;

/// A Batch whose commands are views.
struct BatchView {
  BatchId id{};
  std::vector<BytesView> commands{};
  uint32_t depth = 0;
};
/// An Entry. `batch` has one of that kind, and `other` the rest of it.
struct EntryView {
  Entry other{};
  std::optional<BatchView> batch{};

  /// Errors: corrupt.
  static Result<EntryView> in(BytesView entry);
};

/// A Request with an Entry, which has room for its time and level.
Bytes encode_request(uint32_t group, const BatchView& batch);
struct EntryRequest {
  uint32_t group = 0;
  size_t entry_offset = 0;
};
/// None unless the Request ends with an entry.
std::optional<EntryRequest> entry_request_in(BytesView request);

/// To the bytes of a Reply.
void append_outcome(Bytes& reply, const Result<Bytes>& outcome);
/// The fields of a Reply to a batch or a question.
struct Outcomes {
  uint64_t index = 0;
  bool has_expired = false, has_split = false;
  std::vector<Result<Bytes>> values{};

  /// Errors: corrupt.
  static Result<Outcomes> in(BytesView reply);
};

}  // namespace asterism::group_set
