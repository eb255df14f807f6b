// What classic members of the protocol type "consumer" put into their metadata and assignments. Later versions of both
// only add fields at the end.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/log/records/codec.h"

namespace asterism::log {

inline constexpr const char* consumer_protocol = "consumer";

struct NamedPartitions {
  std::string topic;
  std::vector<int32_t> indexes;
  void fields(auto& io) { io(topic, indexes); }
};

struct ConsumerSubscription {
  int16_t version = 0;
  std::vector<std::string> topics;
  kafka::Blob user_data;
  std::vector<NamedPartitions> owned;  // what a cooperative member reads while it joins
  int32_t generation = -1;
  std::optional<std::string> rack;
  void fields(auto& io) {
    io(version, topics, user_data);
    if (version >= 1) io(owned);
    if (version >= 2) io(generation);
    if (version >= 3) io(rack);
  }
};

struct ConsumerAssignment {
  int16_t version = 0;
  std::vector<NamedPartitions> partitions;
  kafka::Blob user_data;
  void fields(auto& io) { io(version, partitions, user_data); }
};

/// None where it is malformed.
template <class Payload>
std::optional<Payload> decode_payload(const kafka::Blob& blob) {
  Payload payload;
  kafka::Decoder in(blob.bytes, 0, false);
  in(payload);
  if (in.failed()) return std::nullopt;
  return payload;
}

kafka::Blob encode_payload(auto payload) {
  kafka::Blob blob;
  kafka::Encoder(blob.bytes, 0, false)(payload);
  return blob;
}

}  // namespace asterism::log
