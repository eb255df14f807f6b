// Messages of SQS and SNS: their attributes and digests, and how they and those of other protocols are stored. Pure.
#pragma once

#include "services/queues/aws/wire.h"
#include "services/queues/message/message.h"
#include "services/queues/queue.pb.h"

namespace asterism::queues::aws {

using Attributes = google::protobuf::RepeatedPtrField<proto::SqsEnvelope::Attribute>;

inline constexpr size_t attributes_max = 10;

/// Sorted by name. The faults are those of SNS, or else of SQS.
Checked<Attributes> attributes_in(const json::object& given, bool is_sns);
/// As ReceiveMessage has them.
json::object attributes_json(const Attributes& attributes);
/// What counts towards the size of a message.
size_t bytes_of(const Attributes& attributes);
std::string digest_of(const Attributes& attributes);
/// The value of an attribute of the type Number, which may have forms that JSON lacks, such as +5 and .5.
std::optional<double> number_in(BytesView text);
/// 1 to 128 letters, digits and punctuation marks: a group, or an id for deduplication.
bool is_token(BytesView text);
/// 16 bytes in the form of a random UUID.
std::string uuid_of(uint64_t high, uint64_t low);

/// To store it. Other protocols see the attributes as headers. `message` has the rest.
Bytes encode_with_envelope(Message message, BytesView message_id, const proto::SqsEnvelope& envelope);

/// A stored message as SQS shows it.
struct Opened {
  proto::SqsEnvelope envelope{};
  std::optional<Bytes> message_id{};  // none: another protocol has sent it
  Bytes body{};                       // in base64 if XML cannot carry it, which an attribute then says
  Bytes died_in{};                    // the queue whose dead letter it is

  static Result<Opened> from(BytesView stored);
};

}  // namespace asterism::queues::aws
