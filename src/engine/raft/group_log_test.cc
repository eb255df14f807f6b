#include "engine/raft/group_log.h"

#include <gtest/gtest.h>

namespace asterism::raft {
namespace group_log_test {

Write write_of(uint64_t first, size_t count, size_t bytes) {
  Write write;
  write.hard_state.term = Term{3};
  write.hard_state.commit = LogIndex{first + count - 1};
  for (size_t i = 0; i < count; ++i) {
    Entry entry;
    entry.index = LogIndex{first + i};
    entry.term = Term{3};
    entry.payload = Bytes(bytes, static_cast<char>('a' + i % 26));
    write.entries.push_back(entry);
  }
  return write;
}

GroupLog new_log() {
  Configuration alone;
  alone.voters = {NodeId{1}};
  return GroupLog(std::move(alone));
}

void replay(GroupLog& log, const GroupLog::Records& records, size_t count = SIZE_MAX) {
  for (size_t i = 0; i < std::min(count, records.payloads.size()); ++i)
    ASSERT_TRUE(log.replay(records.kind, records.payloads[i]));
}

TEST(GroupLog, AWriteOfAnySizeIsCutIntoRecords) {
  const Write write = write_of(1, 7, GroupLog::record_bytes_wanted / 3);
  const GroupLog::Records records = GroupLog::encode_write(write);
  ASSERT_GT(records.payloads.size(), 2u);
  for (size_t count = 0; count <= records.payloads.size(); ++count) {
    GroupLog log;
    replay(log, new_log().encode_base());
    replay(log, records, count);
    EXPECT_LE(log.hard_state().commit, log.last_index()) << "nothing may be committed that is not there";
    if (count < records.payloads.size()) continue;
    EXPECT_EQ(log.last_index(), LogIndex{7});
    EXPECT_EQ(log.hard_state().commit, LogIndex{7});
    EXPECT_EQ(log.entries(LogIndex{1}, LogIndex{7}, UINT64_MAX)[6].bytes(), write.entries[6].bytes());
  }
  EXPECT_EQ(GroupLog::encode_write(write_of(1, 1, 3 * GroupLog::record_bytes_wanted)).payloads.size(), 1u);
  EXPECT_EQ(GroupLog::encode_write(write_of(1, 0, 0)).payloads.size(), 1u);
}

TEST(GroupLog, ThePiecesOfABaseAreItsBytesWhereverTheyAreCut) {
  GroupLog log = new_log();
  ASSERT_TRUE(log.apply(write_of(1, 5, 40), nullptr));
  const Bytes whole = log.encode_base().payloads.at(0);
  for (size_t record_bytes = 1; record_bytes < whole.size(); ++record_bytes) {
    Bytes joined;
    const GroupLog::Records records = log.encode_base(record_bytes);
    for (const Bytes& piece : records.payloads) {
      ByteReader in(piece);
      ASSERT_EQ(in.varint(), joined.size());
      ASSERT_EQ(in.varint(), whole.size());
      ASSERT_EQ(in.remaining(), std::min(record_bytes, whole.size() - joined.size()));
      joined += in.rest();
    }
    ASSERT_EQ(joined, whole) << record_bytes;
  }
  EXPECT_EQ(log.encode_base(whole.size()).kind, GroupRecord::base);
}

TEST(GroupLog, ABaseOfAnySizeIsCutIntoRecords) {
  GroupLog log = new_log();
  ASSERT_TRUE(log.apply(write_of(1, 5, GroupLog::record_bytes_wanted / 2), nullptr));
  const GroupLog::Records records = log.encode_base();
  ASSERT_GT(records.payloads.size(), 2u);

  GroupLog whole;
  // One that was never finished, and the end of one whose beginning was released.
  replay(whole, records, 1);
  ASSERT_TRUE(whole.replay(records.kind, records.payloads.back()));
  EXPECT_FALSE(whole.whole());
  replay(whole, records);
  EXPECT_TRUE(whole.whole());
  EXPECT_EQ(whole.last_index(), LogIndex{5});
  EXPECT_EQ(whole.hard_state().term, Term{3});
  // Until the last record is there, what was before counts.
  ASSERT_TRUE(whole.replay(GroupRecord::write, GroupLog::encode_write(write_of(6, 1, 10)).payloads.front()));
  replay(whole, records, records.payloads.size() - 1);
  EXPECT_EQ(whole.last_index(), LogIndex{6});
  EXPECT_FALSE(whole.replay(GroupRecord::base_piece,
                            "\x05\x03"
                            "abc"));
}

}  // namespace group_log_test
}  // namespace asterism::raft
