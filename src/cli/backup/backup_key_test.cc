#include "cli/backup/backup_key.h"

#include <gtest/gtest.h>

namespace asterism::backup_key_test {

const std::string digits = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
const Bytes salt(BackupKey::salt_bytes, 's');

/// Computed from docs/internals/backups.md#encryption with Python's hmac and cryptography. Released folders need them.
TEST(BackupKey, GivesTheBytesOfFormat2) {
  const BackupKey key = BackupKey::parse(digits + "\r\n").value();
  EXPECT_EQ(key.text(), digits);
  EXPECT_EQ(key.id(), "10eb58ee8f6b9857");
  EXPECT_EQ(key.chunk_name(std::string(64, '0')), "253874bf39df4685d643c923694a69d6c0a681dd2c21cc8beb667dc5bda486e0");
  EXPECT_EQ(to_hex(key.seal("backups/1.json", "rows", salt)),
            to_hex(salt) + "656fd2a4e223ca525d31b62386ca5490dbf1620a");
}

TEST(BackupKey, OpensOnlyWhatItHasSealedForThatFile) {
  const BackupKey key = BackupKey::parse(digits).value();
  EXPECT_EQ(key.open("a", key.seal("a", "", salt)).value(), "");
  const Bytes sealed = key.seal("a", "rows", salt);
  EXPECT_EQ(key.open("a", sealed).value(), "rows");
  EXPECT_FALSE(key.open("b", sealed));
  EXPECT_FALSE(BackupKey::parse(std::string(64, '0')).value().open("a", sealed));
  for (size_t at = 0; at < sealed.size(); ++at) {
    Bytes flipped = sealed;
    flipped[at] ^= 1;
    EXPECT_FALSE(key.open("a", flipped)) << at;
    EXPECT_FALSE(key.open("a", sealed.substr(0, at))) << at;
  }
}

TEST(BackupKey, IsNoPassword) {
  for (const std::string& text : {std::string(), digits.substr(2), digits + "00", std::string(64, 'x')})
    EXPECT_FALSE(BackupKey::parse(text)) << text;
}

}  // namespace asterism::backup_key_test
