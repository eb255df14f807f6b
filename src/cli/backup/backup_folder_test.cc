#include "cli/backup/backup_folder.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "engine/runtime/real/secret.h"

namespace asterism::backup_folder_test {

class BackupFolderTest : public testing::Test {
 protected:
  BackupFolderTest() { place.path = testing::TempDir() + "backups-" + to_hex(secret_bytes(8)); }
  ~BackupFolderTest() override { std::filesystem::remove_all(place.path); }

  static Bytes record(BytesView value) {
    Bytes bytes;
    append_backup_record(bytes, "item", value);
    return bytes;
  }
  /// With a chunk for each value.
  static BackupManifest save(BackupFolder& folder, uint32_t number, const std::vector<Bytes>& values) {
    BackupManifest manifest{.number = number, .cluster = "ü\n\"", .parts = {{.service = "keys"}}};
    EXPECT_TRUE(folder.begin_backup(number));
    for (const Bytes& value : values) {
      manifest.parts[0].chunks.push_back(chunk_hash(record(value)));
      EXPECT_TRUE(folder.write_chunk(manifest.parts[0].chunks.back(), record(value)));
    }
    EXPECT_TRUE(folder.write_manifest(manifest));
    return manifest;
  }
  static Result<Bytes> restore(const BackupFolder& folder, uint32_t number) {
    TRY(const BackupManifest manifest, folder.read_manifest(number));
    PartReader reader(folder, manifest.parts.at(0));
    for (Bytes values;;) {
      TRY(const auto next, reader.next());
      if (!next) return values;
      values += next->value;
    }
  }
  std::string chunk_path(BytesView value) const {
    const std::string hash = chunk_hash(record(value));
    return fmt::format("{}/chunks/{}/{}", place.path, hash.substr(0, 2), hash);
  }

  BackupPlace place;
};

TEST_F(BackupFolderTest, RemovingABackupKeepsTheChunksThatOthersShare) {
  BackupFolder folder = BackupFolder::open_to_write(place).value();
  save(folder, 2, {"a", "b"});
  const BackupManifest later = save(folder, 10, {"b", "c"});
  EXPECT_EQ(folder.numbers().value(), (std::vector<uint32_t>{2, 10}));
  ASSERT_TRUE(folder.remove({2}));
  EXPECT_FALSE(file_exists(chunk_path("a")));
  EXPECT_EQ(folder.read_manifest(10).value(), later);
  EXPECT_EQ(restore(BackupFolder::open_to_read(place).value(), 10).value(), "bc");
}

TEST_F(BackupFolderTest, NothingIsRemovedWhileAManifestIsDamaged) {
  BackupFolder folder = BackupFolder::open_to_write(place).value();
  save(folder, 1, {"a"});
  const std::string text = save(folder, 2, {"b"}).to_text();
  ASSERT_TRUE(write_file(place.path + "/backups/2.json", text.substr(1)));
  EXPECT_FALSE(folder.remove({1}));
  EXPECT_TRUE(file_exists(chunk_path("b")));
  EXPECT_EQ(restore(folder, 1).value(), "a");
  for (size_t at = 0; at < text.size(); ++at) {
    std::string flipped = text;
    flipped[at] ^= 1;
    EXPECT_FALSE(BackupManifest::parse(flipped)) << at;
  }
}

TEST_F(BackupFolderTest, ADamagedChunkFailsARestoreAndIsCopiedAgain) {
  BackupFolder folder = BackupFolder::open_to_write(place).value();
  save(folder, 1, {"a", "b"});
  ASSERT_TRUE(write_file(chunk_path("b"), record("x")));
  EXPECT_EQ(restore(folder, 1).error().code, ErrorCode::corrupt);
  EXPECT_TRUE(folder.has_chunk(chunk_hash(record("a"))));
  EXPECT_FALSE(folder.has_chunk(chunk_hash(record("b"))));
  save(folder, 2, {"b"});
  EXPECT_EQ(restore(folder, 1).value(), "ab");
}

TEST_F(BackupFolderTest, OnlyItsKeyOpensAnEncryptedFolder) {
  const auto with_key = [&](char digit) {
    return BackupPlace{.path = place.path, .key = BackupKey::parse(std::string(64, digit)).value()};
  };
  BackupFolder folder = BackupFolder::open_to_write(with_key('1')).value();
  save(folder, 1, {"a"});
  EXPECT_FALSE(file_exists(chunk_path("a"))) << "a chunk's name tells its content";
  EXPECT_EQ(restore(BackupFolder::open_to_read(with_key('1')).value(), 1).value(), "a");
  EXPECT_EQ(BackupFolder::open_to_read(with_key('2')).error().code, ErrorCode::unauthorized);
  EXPECT_EQ(BackupFolder::open_to_read(place).error().code, ErrorCode::unauthorized);
}

TEST_F(BackupFolderTest, HasOneWriterAndNoForeignFiles) {
  {
    const BackupFolder folder = BackupFolder::open_to_write(place).value();
    EXPECT_EQ(BackupFolder::open_to_write(place).error().code, ErrorCode::already_exists);
  }
  ASSERT_TRUE(make_folders(place.path + "/home/letters"));
  EXPECT_EQ(BackupFolder::open_to_write({.path = place.path + "/home"}).error().code, ErrorCode::invalid_argument);
}

}  // namespace asterism::backup_folder_test
