// The attributes and tags of a queue of SQS, which are among its arguments. Pure.
#pragma once

#include "services/queues/aws/wire.h"
#include "services/queues/message/field_table.h"
#include "services/queues/queue.pb.h"

namespace asterism::queues::aws {

inline constexpr BytesView account = "000000000000";
inline constexpr int64_t visibility_seconds_max = 43'200, delay_seconds_max = 900, wait_seconds_max = 20;
inline constexpr size_t sqs_message_bytes_max = 1 << 20;

inline bool is_fifo(BytesView name) { return name.ends_with(".fifo"); }
/// 1 to `most` letters, digits, hyphens and underscores.
bool is_plain_name(BytesView name, size_t most);
/// `service`: sqs or sns.
std::string arn_of(BytesView service, BytesView region, BytesView name);
/// What follows the account. None if it is no ARN of that service.
std::optional<BytesView> name_in_arn(BytesView service, BytesView arn);

struct Redrive {
  Bytes queue{};
  uint64_t receives_max = 0;
};

class QueueAttributes {
 public:
  QueueAttributes(Bytes queue, BytesView arguments)
      : queue_(std::move(queue)), arguments_(FieldTable::decode(arguments).value_or(FieldTable())) {}
  Bytes encode() const { return arguments_.encode(); }

  /// Or its default. Empty if it has neither.
  BytesView text(BytesView name) const;
  int64_t number(BytesView name) const;
  std::optional<Redrive> redrive() const;
  /// Whether RedriveAllowPolicy lets that queue's dead letters in.
  bool allows_source(BytesView queue) const;
  /// As GetQueueAttributes has them for "All".
  json::object all(const proto::QueueState& state, BytesView region) const;
  static bool is_known(BytesView name);

  /// As CreateQueue or SetQueueAttributes does it. An empty policy is removed.
  Checked<void> set(const std::vector<std::pair<BytesView, BytesView>>& given, bool creates, WallTime now);
  /// Without a check.
  void put(BytesView name, BytesView value);

  FieldTable tags() const;
  void set_tags(const FieldTable& tags);

 private:
  Checked<Bytes> check(BytesView name, BytesView value, bool creates) const;
  void put_redrive(BytesView policy);

  Bytes queue_;
  FieldTable arguments_;
};

/// Tags as they are stored among arguments. A key may be longer than a name of an encoded table. `stored` may be null.
Field tags_field(const FieldTable& tags);
FieldTable tags_in(const Field* stored);
/// Adds or replaces one. Empty if it is valid, and else the reason why not.
std::string add_tag(FieldTable& tags, BytesView key, BytesView value);

}  // namespace asterism::queues::aws
