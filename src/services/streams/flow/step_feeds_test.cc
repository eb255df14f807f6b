#include <random>

#include "services/streams/flow/test_flow.h"

namespace asterism::streams {
namespace {

class StepOfFeeds : public testing::Test, public TestFlow {
 protected:
  StepOfFeeds() {
    define(
        "CREATE TABLE t (n int8, pad text) WITH (keys = '*');"
        "CREATE MATERIALIZED VIEW sums AS SELECT count(*), coalesce(sum(n), 0) FROM t;"
        "CREATE MATERIALIZED VIEW sizes AS SELECT coalesce(sum(length(pad)), 0) FROM t");
  }

  FeedBatch batch_of(std::vector<FeedPiece> pieces) const {
    FeedBatch batch{.columns = {"n", "pad"}, .pieces = std::move(pieces)};
    for (const char* view : {"sums", "sizes"})
      batch.readers.push_back({.view = entry(view).relation->id, .store = entry(view).definition.store()});
    return batch;
  }
  void pass(std::vector<FeedRow> rows) {
    FeedBatch beginning = batch_of({}), all = batch_of({{.rows = std::move(rows)}});
    beginning.begins_pass = all.ends_pass = true;
    feed(std::move(beginning));
    feed(std::move(all));
    settle();
  }
};

TEST_F(StepOfFeeds, EndsWithTheRowsOfTheLatestPiecesHoweverLargeTheyAre) {
  pass({});
  std::mt19937 random(3);
  const auto key_of = [](size_t n) { return fmt::format("{:04}", n); };
  const std::string pad(1000, 'x');
  std::map<Bytes, int64_t> source;
  int most_steps = 0;
  for (int round = 0; round < 20; ++round) {
    const size_t from = random() % 3000, to = from + 1 + random() % (round % 2 == 0 ? 4000 : 3);
    const size_t gap = round % 4 == 0 ? 1 : 1 + random() % 2000;
    FeedPiece piece{.range = {.from = key_of(from), .to = key_of(to)}};
    source.erase(source.lower_bound(piece.range.from), source.lower_bound(piece.range.to));
    for (size_t n = from + round % 3; n < to; n += gap) {
      const int64_t value = source[key_of(n)] = random() % 3;
      piece.rows.push_back({.key = key_of(n), .values = {std::to_string(value), pad}});
    }
    most_steps = std::max(most_steps, feed(batch_of({piece, piece})));
    int64_t sum = 0;
    for (const auto& [key, value] : source) sum += value;
    ASSERT_EQ(rows("sums"), fmt::format("{},{}", source.size(), sum));
    ASSERT_EQ(rows("sizes"), std::to_string(source.size() * pad.size()));
  }
  EXPECT_GT(most_steps, 1);
}

TEST_F(StepOfFeeds, TakesARowForAnErrorThatIsTooLargeOnlyWhenItIsStored) {
  pass({{.key = "a", .values = {"1", std::string(row_bytes_max / 2 + 1, '\1')}}});
  EXPECT_EQ(rows("sums") + " | " + rows("sizes"), "1,1 | 0");
  EXPECT_EQ(progress("sizes").errors(), 1);
}

TEST_F(StepOfFeeds, KeepsAnErrorOnlyInTheViewsThatNeedTheColumnAndOnlyWhileItLasts) {
  pass({{.key = "a", .values = {"many", "xx"}, .expires_s = 9}});
  EXPECT_EQ(rows("sums") + " | " + rows("sizes"), "0,0 | 2");
  EXPECT_EQ(progress("sums").errors(), 1);
  EXPECT_EQ(progress("sums").inputs(0).expiring_rows(), 1u);
  pass({{.key = "a", .values = {"4", std::nullopt}}});
  EXPECT_EQ(rows("sums") + " | " + rows("sizes"), "1,4 | 0");
  EXPECT_EQ(progress("sums").errors(), 0);
  EXPECT_EQ(progress("sums").inputs(0).expiring_rows(), 0u);
  EXPECT_EQ(progress("sums").inputs(0).passes_ended(), 2u);
}

/// A view with a sink reads a view of the source.
class HeldOutputs : public testing::Test, public TestFlow {
 protected:
  void create(std::string_view sink, std::string_view query) {
    define(
        fmt::format("CREATE TABLE t (n int8) WITH (keys = '*'); CREATE MATERIALIZED VIEW near AS TABLE t;"
                    "CREATE MATERIALIZED VIEW far WITH ({}) AS {}",
                    sink, query));
    settle();
  }

  int send_batch(FeedBatch batch) {
    batch.columns = {"n"};
    batch.readers = {{.view = entry("near").relation->id, .store = entry("near").definition.store()}};
    return feed(std::move(batch));
  }
  /// The rows with the keys from `first` up to `end` get this number, or are removed.
  void set_rows(int first, int end, std::optional<int> n) {
    FeedPiece piece{.range = {.from = fmt::format("{:06}", first), .to = fmt::format("{:06}", end)}};
    for (int key = first; n && key < end; ++key)
      piece.rows.push_back({.key = fmt::format("{:06}", key), .values = {std::to_string(*n)}});
    send_batch({.pieces = {std::move(piece)}});
  }

  /// The records since the last call, as "key=value".
  std::vector<std::string> take_records() {
    std::vector<std::string> records;
    for (; taken_ < progress("far").outbox_end(); ++taken_) {
      proto::Outgoing outgoing;
      EXPECT_TRUE(outgoing.ParseFromString(**map.get(layout::outgoing(entry("far").definition.store(), taken_))));
      for (const auto& record : outgoing.records()) records.push_back(record.key() + "=" + record.value());
    }
    return records;
  }

 private:
  uint64_t taken_ = 0;
};

TEST_F(HeldOutputs, ASinkGetsOnlyTheDifferenceOfEachPass) {
  using Records = std::vector<std::string>;
  create("topic = 'out'", "SELECT count(*) FROM near");
  send_batch({.begins_pass = true});
  set_rows(0, 2, 1);
  set_rows(2, 3, 1);
  send_batch({.ends_pass = true});
  settle();
  EXPECT_EQ(take_records(), Records{R"(={"count":3,"_diff":1})"});

  send_batch({.begins_pass = true});
  set_rows(0, 3, std::nullopt);
  set_rows(3, 4, 1);
  awaiting_pass = {entry("near").definition.store()};
  send_batch({.ends_pass = true});
  settle();
  EXPECT_EQ(take_records(), Records());
  awaiting_pass.clear();
  settle();
  EXPECT_EQ(take_records(), (Records{R"(={"count":3,"_diff":-1})", R"(={"count":1,"_diff":1})"}));
}

TEST_F(HeldOutputs, ChangesCancelHeldCopiesAndAPassWaitsForTheRelease) {
  create("queue = 'out'", "TABLE near");
  send_batch({.begins_pass = true});
  set_rows(0, 80'000, 1);
  set_rows(80'000, 80'001, 2);
  send_batch({.ends_pass = true});
  set_rows(80'000, 80'001, std::nullopt);
  EXPECT_GT(send_batch({.begins_pass = true}), 1);
  EXPECT_EQ(take_records(), std::vector<std::string>(80'000, R"(={"n":1})"));
  EXPECT_EQ(progress("far").held_rows(), 0u);
}

}  // namespace
}  // namespace asterism::streams
