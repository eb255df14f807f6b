#include "cli/backup/backup_part.h"

#include "services/tables/replica/table_backup.h"

namespace asterism {

namespace {

/// The part's next record, which its readers share.
struct PartCursor {
  PartReader reader;
  std::optional<BackupRecordView> record{};  // none at the end, and after an error
  Status status{};

  void advance() {
    auto next = reader.next();
    if (!next) status = fail(next.error());
    record = std::move(next).value_or(std::nullopt);
  }
};

class PartRows final : public SavedRows {
 public:
  PartRows(PartCursor& cursor, const std::string& item) : cursor_(cursor) {
    while (cursor_.record && cursor_.record->item != item) cursor_.advance();
    if (!cursor_.record && cursor_.status) cursor_.status = fail(ErrorCode::corrupt, "the backup lacks {}", item);
    next();
  }
  bool valid() const override { return pair_.has_value(); }
  BytesView key() const override { return pair_->key; }
  BytesView value() const override { return pair_->value; }
  Status status() const override { return cursor_.status; }

  void next() override {
    pair_.reset();
    if (!cursor_.status) return;
    cursor_.advance();
    if (!cursor_.record || cursor_.record->is_head()) return;
    const Result<BackupPair> pair = BackupPair::decode(cursor_.record->value);
    if (pair && pair->key.size() >= sizeof(uint32_t))
      pair_ = *pair;
    else
      cursor_.status = fail(ErrorCode::corrupt, "a row in the backup is malformed");
  }

 private:
  PartCursor& cursor_;
  std::optional<BackupPair> pair_;  // in the cursor's record
};

class BackupPart final : public SavedNode {
 public:
  BackupPart(const BackupFolder& folder, const BackupManifest::Part& part)
      : path_(fmt::format("{} (tables of {})", folder.path(), part.name)), cursor_{.reader = {folder, part}} {
    manifest_.node = part.name;
  }

  Status read_schema() {
    cursor_.advance();
    TRY_STATUS(cursor_.status);
    if (!cursor_.record || cursor_.record->item != tables::backup_schema_item)
      return fail(ErrorCode::corrupt, "{} lacks the schema", path_);
    ByteReader in(cursor_.record->value);
    manifest_.applied = in.varint();
    return schema_.restore(in.rest());
  }

  const std::string& path() const override { return path_; }
  const SnapshotManifest& manifest() const override { return manifest_; }
  const tables::Schema& schema() const override { return schema_; }
  std::unique_ptr<SavedRows> rows(uint32_t table) override {
    const bool is_hints = table == tables::hints_table;
    const std::string item = is_hints ? tables::backup_hints_item : tables::backup_item_of(*schema_.table(table));
    return std::make_unique<PartRows>(cursor_, item);
  }

 private:
  const std::string path_;
  PartCursor cursor_;
  SnapshotManifest manifest_;
  ClusterState cluster_;  // empty; the schema wants one
  tables::Schema schema_{cluster_};
};

}  // namespace

Result<std::unique_ptr<SavedNode>> open_backup_part(const BackupFolder& folder, const BackupManifest::Part& part) {
  auto opened = std::make_unique<BackupPart>(folder, part);
  TRY_STATUS(opened->read_schema());
  return opened;
}

}  // namespace asterism
