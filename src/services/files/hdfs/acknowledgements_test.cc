#include "services/files/hdfs/acknowledgements.h"

#include <gtest/gtest.h>

namespace asterism::hdfs {
namespace acknowledgements_test {

AcknowledgementRule rule_for(const std::string& client, bool sets_lazy_persist) {
  proto::WriteBlock writing;
  writing.mutable_header()->set_client(client);
  if (sets_lazy_persist) writing.set_lazy_persist(false);
  AcknowledgementRule rule;
  rule.note(writing);
  return rule;
}

Packet packet_with(BytesView data) {
  Packet packet;
  packet.data = data;
  return packet;
}

const Bytes full(AcknowledgementRule::full_packet_bytes, 'x');

using Promise = AcknowledgementRule::Promise;

TEST(AcknowledgementRule, OtherClientsAreAlwaysSyncedAndToldOfErrors) {
  for (AcknowledgementRule rule : {rule_for("DFSClient_NONMAPREDUCE_1_1", false), rule_for("libhdfs3_client", true)}) {
    EXPECT_EQ(rule.promise_for(packet_with(full)), Promise::sync);
    EXPECT_FALSE(rule.may_defer_errors());
  }
}

TEST(AcknowledgementRule, AnUploadIsSyncedAtShortAndLastPacketsOnly) {
  Packet last;
  last.last = true;
  for (AcknowledgementRule rule : {rule_for("DFSClient_NONMAPREDUCE_1_1", true), rule_for("go-hdfs-1", false)}) {
    EXPECT_EQ(rule.promise_for(packet_with(full)), Promise::flush);
    EXPECT_EQ(rule.promise_for(packet_with("")), Promise::flush);
    EXPECT_EQ(rule.promise_for(last), Promise::sync);
    EXPECT_EQ(rule.promise_for(packet_with(Bytes(chunk_bytes, 'x'))), Promise::sync)
        << "Hadoop begins its later blocks so";
    EXPECT_EQ(rule.promise_for(packet_with(full)), Promise::flush);
  }
}

TEST(AcknowledgementRule, HadoopsStreamIsNoUploadAfterItsFirstFlush) {
  Packet asking;
  asking.sync = true;
  for (const bool by_call : {false, true}) {
    AcknowledgementRule rule = rule_for("DFSClient_NONMAPREDUCE_1_1", true);
    EXPECT_TRUE(rule.may_defer_errors());
    if (by_call) rule.note_fsync();
    EXPECT_EQ(rule.promise_for(by_call ? packet_with(full) : asking), Promise::sync);
    EXPECT_EQ(rule.promise_for(packet_with(full)), Promise::sync);
    EXPECT_FALSE(rule.may_defer_errors());
  }
  EXPECT_FALSE(rule_for("go-hdfs-1", false).may_defer_errors());
}

}  // namespace acknowledgements_test
}  // namespace asterism::hdfs
