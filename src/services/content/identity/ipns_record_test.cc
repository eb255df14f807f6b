#include "services/content/identity/ipns_record.h"

#include <gtest/gtest.h>

namespace asterism::content::ipns_record_test {

struct IpnsRecordTest : testing::Test {
  const PrivateKey key{Bytes(PrivateKey::seed_bytes, 'k')};
  const PeerId name = PeerId::of(key.public_key());
  const IpnsRecord record{.value = "/ipfs/bafkqaaa", .sequence = 7, .valid_until = {5'000'001}, .ttl = 1min};
  const Bytes bytes = sign_record(key, record);
};

TEST_F(IpnsRecordTest, IsValidForItsNameUntilItsEnd) {
  EXPECT_EQ(verify_record(name, bytes, {5'000'000}).value(), record);
  EXPECT_EQ(verify_record(name, bytes, {5'000'001}).error().message, "invalid IPNS record: it has expired");
  const PeerId other = PeerId::of(PrivateKey(Bytes(PrivateKey::seed_bytes, 'o')).public_key());
  EXPECT_EQ(verify_record(other, bytes, {0}).error().message, "invalid IPNS record: its signature is wrong");
}

TEST_F(IpnsRecordTest, NoFlippedBitMakesAnotherValidRecord) {
  for (size_t place = 0; place < bytes.size(); ++place) {
    Bytes changed = bytes;
    changed[place] ^= 1;
    const Result<IpnsRecord> read = verify_record(name, changed, {0});
    EXPECT_TRUE(!read || *read == record) << place;
  }
}

TEST(Rfc3339Test, ReadsOffsetsAndNanosecondsAndWritesUtc) {
  EXPECT_EQ(to_rfc3339(from_rfc3339("2026-01-02T03:04:05.123456789+01:30").value()), "2026-01-02T01:34:05.123456Z");
  EXPECT_EQ(to_rfc3339(from_rfc3339("2123-12-31t23:59:50z").value()), "2123-12-31T23:59:50Z");
  for (const char* text : {"", "2026-02-30T00:00:00Z", "2026-01-02T03:04:05", "2026-01-02 03:04:05Z"})
    EXPECT_FALSE(from_rfc3339(text)) << text;
}

}  // namespace asterism::content::ipns_record_test
