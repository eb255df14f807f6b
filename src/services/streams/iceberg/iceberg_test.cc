#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/streams/iceberg/bounds.h"
#include "services/streams/iceberg/columns.h"
#include "services/streams/iceberg/snapshots.h"
#include "services/streams/iceberg/updates.h"
#include "services/streams/parquet/division.h"
#include "services/streams/sql/test_database.h"
#include "services/streams/types/row_encoding.h"

namespace asterism::streams::iceberg {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class IcebergTable : public testing::Test {
 protected:
  static constexpr std::string_view folder = "/buckets/b/t";
  static constexpr int64_t day_ms = 86'400'000;

  IcebergTable() {
    const Relation declared{.name = "t",
                            .columns = {{.name = "k", .type = Type::int2},
                                        {.name = "m", .type = Type::numeric, .limit = TypeLimit{9, 2}},
                                        {.name = "s", .type = Type::text},
                                        {.name = "d", .type = Type::date}}};
    metadata_ = new_metadata(request_to_create(declared).value(), folder, "uuid", 1).value();
    definition_ = definition_of(declared);
    for (const int id : {1, 2, 3, 4}) definition_.mutable_source()->add_field_ids(id);
    follow_schema(metadata_, definition_);
  }

  /// Yields the error's state.
  std::string update(std::string_view updates) {
    SqlResult<Metadata> next = updated(metadata_, json::parse(updates).get_array(), 5);
    const SqlStatus checked = next ? check_metadata(*next, folder) : std::unexpected(next.error());
    if (checked) metadata_ = std::move(*next);
    return checked ? "" : checked.error().state;
  }

  void set_fields(std::string_view fields) {
    ASSERT_EQ(update(fmt::format(R"([{{"action": "add-schema", "schema": {{"fields": [{}]}}}},
                                     {{"action": "set-current-schema", "schema-id": -1}}])",
                                 fields)),
              "");
  }

  /// As a commit does it, through the stored forms.
  SqlStatus commit(const FileChange& change, int64_t now_ms = 1) {
    std::vector<OpenManifest> current;
    for (const bool needs : needs_entries(manifests_, change)) {
      const Manifest& manifest = manifests_[current.size()];
      current.push_back({manifest, needs ? std::make_shared<ManifestEntries>(stored_.at(manifest.location)) : nullptr});
    }
    TRY(NextSnapshot next, next_snapshot(metadata_, current, change, std::ssize(stored_) + 1, now_ms));
    next.manifests.front().location = std::to_string(stored_.size());
    stored_[next.manifests.front().location] = read_manifest(write_manifest(metadata_, next.entries).value()).value();
    EXPECT_EQ(stored_.at(next.manifests.front().location), next.entries);
    manifests_ = read_manifest_list(write_manifest_list(next.snapshot, next.manifests).value()).value();
    EXPECT_EQ(manifests_, next.manifests);
    next.snapshot["manifest-list"] = "list";
    TRY(metadata_, updated(metadata_, updates_to_add(metadata_, next.snapshot), now_ms));
    return {};
  }

  static DataFile file(std::string name) {
    return {.location = std::move(name),
            .rows = 10,
            .bytes = 7,
            .ranges = {{1, {.nulls = 0, .lower = Bytes("\0\xff", 2)}}}};
  }

  /// With their sequence numbers.
  std::map<std::string, int64_t> live_files() const {
    std::map<std::string, int64_t> files;
    for (const Manifest& manifest : manifests_)
      for (const ManifestEntry& entry : stored_.at(manifest.location))
        if (entry.is_live())
          EXPECT_TRUE(files.emplace(entry.file.location, entry.sequence.value_or(manifest.sequence)).second);
    return files;
  }

  std::string summary(std::string_view name) const {
    return exact_text_member(object_member(*current_snapshot(metadata_), "summary"), name);
  }

  std::vector<std::string> column_names() const {
    std::vector<std::string> names;
    for (const proto::Column& column : definition_.columns()) names.push_back(column.name());
    return names;
  }

  Metadata metadata_;
  proto::Definition definition_;
  Manifests manifests_;
  std::map<std::string, ManifestEntries> stored_;
};

TEST_F(IcebergTable, ANewTableRenumbersItsFieldsAndWhatNamesThem) {
  const json::value request = json::parse(R"({"schema": {"identifier-field-ids": [0], "fields": [
      {"id": 7, "name": "l", "type": {"type": "list", "element-id": 1, "element": "int"}},
      {"id": 0, "name": "k", "type": "int"}]}, "partition-spec": {"fields": [{"source-id": 0}]}})");
  const Metadata made = new_metadata(request.get_object(), folder, "uuid", 1).value();
  EXPECT_EQ(made.at("last-column-id"), 3);
  EXPECT_EQ(current_schema(made).at("identifier-field-ids"), json::parse("[2]"));
  EXPECT_EQ(made.at("partition-specs").at(0).at("fields"), json::parse(R"([{"source-id": 2, "field-id": 1000}])"));
  EXPECT_FALSE(check_writable(made));
}

TEST_F(IcebergTable, OnlyLocationsBelowTheFolderArePaths) {
  EXPECT_EQ(path_within(folder, "s3://b/t/data/x"), "/buckets/b/t/data/x");
  for (const char* location :
       {"s3://b/t", "s3://b/t/", "s3://b/t2/x", "s3://b/t/../u/x", "s3://b/t/x/..", "s3://b/t/.", "/x"})
    EXPECT_FALSE(path_within(folder, location)) << location;
}

TEST_F(IcebergTable, ColumnsKeepTheirPlacesUnlessOneIsDroppedOrPromoted) {
  const std::string first = R"j({"id": 1, "name": "key", "type": "int"}, {"id": 2, "name": "m", "type": "decimal(9,2)"},
                                {"id": 3, "name": "s", "type": "string"}, {"id": 4, "name": "d", "type": "date"})j";
  set_fields(first + R"(, {"id": 5, "name": "at", "type": "time"}, {"id": 6, "name": "x", "type": "long"})");
  EXPECT_TRUE(follow_schema(metadata_, definition_));
  EXPECT_THAT(column_names(), ElementsAre("key", "m", "s", "d", "_file", "_pos", "x"));
  EXPECT_EQ(static_cast<Type>(definition_.columns(0).type()), Type::int2);
  EXPECT_THAT(lacking_columns(metadata_), ElementsAre("at (time)"));
  set_fields(first);
  EXPECT_FALSE(follow_schema(metadata_, definition_));
  set_fields(R"({"id": 1, "name": "key", "type": "long"})");
  EXPECT_FALSE(follow_schema(metadata_, definition_));
  EXPECT_THAT(column_names(), ElementsAre("key", "_file", "_pos"));
}

TEST_F(IcebergTable, RequirementsAndUpdatesRefuseWhatIsStaleOrBroken) {
  const auto holds = [&](const char* text) {
    return check_requirements(metadata_, json::parse(text).get_array()).has_value();
  };
  EXPECT_TRUE(holds(R"([{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": null}])"));
  ASSERT_TRUE(commit({.added = {file("a")}}));
  EXPECT_FALSE(holds(R"([{"type": "assert-ref-snapshot-id", "ref": "main"}])"));
  EXPECT_TRUE(holds(R"([{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": 1}])"));
  EXPECT_FALSE(holds(R"([{"type": "assert-current-schema-id", "current-schema-id": 1}])"));
  EXPECT_EQ(update(R"([{"action": "add-snapshot", "snapshot": {"snapshot-id": 9, "sequence-number": 1,
                        "timestamp-ms": 1, "manifest-list": "l"}}])"),
            sqlstate::serialization_failure);
  EXPECT_EQ(update(R"([{"action": "remove-schemas", "schema-ids": [0]}])"), sqlstate::invalid_parameter_value);
  EXPECT_EQ(update(R"([{"action": "remove-snapshots", "snapshot-ids": [1]}])"), "");
  EXPECT_EQ(current_snapshot(metadata_), nullptr);
}

TEST_F(IcebergTable, FilesKeepTheirSequenceNumbersWhileManifestsAreMergedAndRewritten) {
  std::map<std::string, int64_t> expected;
  for (int64_t sequence = 1; sequence <= 40; ++sequence) {
    ASSERT_TRUE(commit({.added = {file(std::to_string(sequence))}}));
    expected[std::to_string(sequence)] = sequence;
    EXPECT_LE(manifests_.size(), 16U);
  }
  ASSERT_TRUE(commit({.added = {file("new")}, .removed = {"3", "40"}}));
  expected.erase("3");
  expected.erase("40");
  expected["new"] = 41;
  EXPECT_EQ(live_files(), expected);
  EXPECT_EQ(summary("operation"), "overwrite");
  EXPECT_EQ(summary("total-records"), "390");
  EXPECT_EQ(commit({.removed = {"3"}}).error().state, sqlstate::serialization_failure);
  ASSERT_TRUE(commit({.removes_all = true}));
  EXPECT_THAT(live_files(), IsEmpty());
  EXPECT_EQ(summary("deleted-data-files"), "39");
}

TEST_F(IcebergTable, ASnapshotExpiresByTheTimeAtWhichItWasReplaced) {
  for (const int64_t day : {1, 2, 20}) ASSERT_TRUE(commit({.added = {file("")}}, day * day_ms));
  EXPECT_THAT(expired_snapshots(metadata_, 21 * day_ms), ElementsAre(1));
  EXPECT_THAT(expired_snapshots(metadata_, 99 * day_ms), ElementsAre(1, 2));
  EXPECT_EQ(update(R"([{"action": "set-snapshot-ref", "ref-name": "t", "type": "tag", "snapshot-id": 1}])"), "");
  EXPECT_THAT(expired_snapshots(metadata_, 99 * day_ms), ElementsAre(2));
  EXPECT_EQ(update(R"([{"action": "set-properties", "updates": {"gc.enabled": "false"}}])"), "");
  EXPECT_THAT(expired_snapshots(metadata_, 99 * day_ms), IsEmpty());
}

TEST_F(IcebergTable, NoHistoryKeepsMoreThanTheNewestTwoThousandSnapshots) {
  EXPECT_EQ(update(R"([{"action": "set-properties", "updates": {"history.expire.max-snapshot-age-ms": "9999999"}}])"),
            "");
  for (int id = 1; id <= 2002; ++id)
    array_to_edit(metadata_, "snapshots").push_back(json::object{{"snapshot-id", id}, {"timestamp-ms", day_ms}});
  EXPECT_THAT(expired_snapshots(metadata_, day_ms), ElementsAre(1, 2));
}

TEST(IcebergOptions, OnlyTheNamedOnesChangeAndAnAbsentOneIsReset) {
  Relation table;
  table.options["history"] = "2 s";
  EXPECT_EQ(json::serialize(*updates_for_options(table, {"history"})),
            R"([{"action":"set-properties","updates":{"history.expire.max-snapshot-age-ms":"2000"}},)"
            R"({"action":"remove-properties"}])");
  EXPECT_EQ(json::serialize(*updates_for_options(table, {"compaction"})),
            R"([{"action":"set-properties"},{"action":"remove-properties","removals":["asterism.compaction"]}])");
  table.options["history"] = "1 year";
  EXPECT_FALSE(updates_for_options(table, {"history"}));
}

TEST_F(IcebergTable, StatisticsSkipAFileOnlyIfItYieldsNothing) {
  const auto table = Entry::read(definition_).value();
  parquet::wire::Outcome outcome;
  outcome.set_rows_written(5);
  for (const Row& bounds :
       {Row{int64_t{-3}, int64_t{7}}, Row{Numeric::from_int128(-12850, 2), Numeric::from_int128(128, 2)},
        Row{std::string("b"), Null()}, Row{int64_t{0}, int64_t{1}}})
    append_row(bounds, *outcome.add_statistics()->mutable_bounds());
  const DataFile written = written_file(*table, "f", outcome).value();
  TestDatabase database;
  database.add({.name = "t", .columns = table->relation->columns});
  const auto is_skipped = [&](std::string_view condition) {
    Query query = database.bound<statement::Select>(fmt::format("SELECT k FROM t WHERE {}", condition)).query;
    parquet::divide_at_files(query.plan, 0);
    return excludes(*query.plan.inputs[0].at_files, *table, written);
  };
  for (const char* condition : {"k > 7", "-4 >= k", "k IN (8, 9)", "k = 8 OR m < -128.5", "m > 1.28", "s < 'b'",
                                "s IS NULL", "d > '2000-01-02'", "k > 5000000000"})
    EXPECT_TRUE(is_skipped(condition)) << condition;
  for (const char* condition : {"k >= 7", "-3 >= k", "k <> 9", "k IN (7, 9)", "k = 8 OR m <= -128.5", "m > 1.275",
                                "s > 'z'", "d = '2000-01-02'", "k + 1 > 7", "_pos < 0"})
    EXPECT_FALSE(is_skipped(condition)) << condition;
}

}  // namespace
}  // namespace asterism::streams::iceberg
