#include "services/keys/commands/call_format.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism::keys::call_format_test {

/// Each field is left out half of the time.
struct Maker {
  uint64_t number() { return random() % 2 == 0 ? 0 : random() >> random() % 64; }
  uint32_t small() { return static_cast<uint32_t>(number()); }
  bool flag() { return random() % 2 == 0; }
  Bytes text() { return Bytes(number() % 300, 'x'); }
  void add_watched(google::protobuf::RepeatedPtrField<proto::Watched>& all) {
    while (flag()) all.Add()->set_name(text());
  }

  std::mt19937_64 random{1};
};

TEST(CallFormat, CallsHaveTheBytesOfTheirMessage) {
  Maker make;
  for (int round = 0; round < 1000; ++round) {
    proto::Entry entry;
    proto::Calls& calls = *entry.mutable_calls();
    while (make.flag()) calls.add_requests(make.text());
    calls.set_database(make.small());
    calls.set_is_resp3(make.flag());
    calls.set_seed(make.number());
    calls.set_unreadable(make.small());
    calls.set_unwritable(make.small());
    calls.set_lacks_disk(make.flag());
    calls.set_is_transaction(make.flag());
    calls.set_is_retry(make.flag());
    make.add_watched(*calls.mutable_watched());
    make.add_watched(*calls.mutable_to_watch());
    const Bytes bytes = calls.SerializeAsString();
    Bytes written;
    Calls::in(bytes).value().append_to(written, proto::Entry::kCallsFieldNumber);
    ASSERT_EQ(written, entry.SerializeAsString());
    if (!bytes.empty()) ASSERT_FALSE(Calls::in(BytesView(bytes).substr(0, bytes.size() - 1)));
  }
}

TEST(CallFormat, AnOutcomeHasTheBytesOfItsMessage) {
  Maker make;
  for (int round = 0; round < 1000; ++round) {
    proto::Outcome generated;
    generated.set_replies(make.text());
    generated.set_answered(make.small());
    generated.set_failed(make.small());
    generated.set_database(make.small());
    generated.set_version(make.number());
    generated.set_needs_log(make.flag());
    if (make.flag()) generated.mutable_block()->set_retry(make.text());
    while (make.flag()) generated.add_forwards(make.text());
    while (make.flag()) generated.add_subjects(make.text());
    make.add_watched(*generated.mutable_watched());
    Outcome outcome;
    ASSERT_TRUE(outcome.decode(generated.SerializeAsString()));
    ASSERT_EQ(outcome.encode(), generated.SerializeAsString());
  }
}

}  // namespace asterism::keys::call_format_test
