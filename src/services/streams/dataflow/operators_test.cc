// What steps cost, and how they end at their limits.
#include <gtest/gtest.h>

#include <random>

#include "services/streams/dataflow/keyed_changes.h"
#include "services/streams/dataflow/test_plans.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams::operators_test {

using namespace test_plans;

const std::vector<Type> two_integers = {Type::int8, Type::int8};
constexpr int64_t many = 2000;

/// The rows (number % keys, number).
Changes numbered_rows(int64_t keys) {
  Changes changes;
  for (int64_t number = 0; number < many; ++number) changes.push_back({.row = integers({number % keys, number})});
  return changes;
}

Plan join_plan(JoinKind kind, std::vector<Expression> conditions = {}) {
  PlanBuilder builder;
  builder.join({.kind = kind,
                .left = builder.scan(two_integers),
                .right = builder.scan(two_integers),
                .left_keys = {0},
                .right_keys = {0},
                .conditions = std::move(conditions)});
  return builder.plan;
}

View filled_top(op::Top top, bool appends) {
  PlanBuilder builder;
  top.from = builder.scan(two_integers, appends);
  top.partition = {0};
  top.order = {{.column = 1, .direction = {.descending = true}}};
  builder.top(top);
  View view(builder.plan);
  EXPECT_TRUE(view.step({numbered_rows(1)}));
  return view;
}

View filled_aggregate(std::vector<op::Aggregate::Call> calls, bool appends) {
  PlanBuilder builder;
  builder.aggregate({.from = builder.scan(two_integers, appends), .keys = {0}, .calls = std::move(calls)});
  View view(builder.plan);
  EXPECT_TRUE(view.step({numbered_rows(1)}));
  return view;
}

void expect_cost(const View& view, size_t reads, size_t writes) {
  EXPECT_EQ(view.state.reads, reads);
  EXPECT_EQ(view.state.writes, writes);
}

TEST(JoinCost, AChangeReadsOnlyItsMatches) {
  View view(join_plan(JoinKind::inner));
  ASSERT_TRUE(view.step({numbered_rows(many), numbered_rows(many)}));
  view.change(integers({5, -1}));
  expect_cost(view, 3, 1);
}

TEST(JoinCost, ASmallSideIsScannedOnceForManyKeys) {
  View view(join_plan(JoinKind::inner));
  ASSERT_TRUE(view.step({{}, {{.row = integers({5, -1})}, {.row = integers({7, -2})}}}));
  ASSERT_TRUE(view.step({numbered_rows(many), {}}));
  EXPECT_LT(view.state.reads, many + 10U);  // a get for each stored row
  EXPECT_EQ(view.rows, (Bag{{"5|5|5|-1", 1}, {"7|7|7|-2", 1}}));
}

TEST(JoinCost, ALargeSideIsScannedOnlyInPart) {
  View view(join_plan(JoinKind::inner));
  ASSERT_TRUE(view.step({{}, numbered_rows(many)}));
  Changes few = numbered_rows(many);
  few.resize(100);
  ASSERT_TRUE(view.step({few, {}}));
  EXPECT_LT(view.state.reads, 400U);
  EXPECT_EQ(view.rows.size(), 100U);
}

TEST(JoinCost, TheMatchesOfNeighbouringKeysAreReadByOneScan) {
  View view(join_plan(JoinKind::inner));
  const Changes all = numbered_rows(many);
  ASSERT_TRUE(view.step({{}, all}));
  const Changes neighbours(all.begin() + 412, all.begin() + 512);  // the last key ends with ff
  ASSERT_TRUE(view.step({neighbours, {}}, {.reads_ahead = true}));
  expect_cost(view, 201, 100);  // a seek, the matches, and a get for each stored row
  EXPECT_EQ(view.rows.size(), 100U);
}

constexpr StepLimits with_tags{.tagged_changes_min = 100};

/// Its left side only appends, and has numbered_rows(1).
View tagged_join(const Plan& plan) {
  View view(plan);
  view.plan.inputs[0].only_appends = true;
  EXPECT_TRUE(view.step({}));
  EXPECT_TRUE(view.step({numbered_rows(1)}, with_tags));
  return view;
}

TEST(JoinCost, OnlyASampleOfNewAppendedRowsIsRead) {
  const View view = tagged_join(join_plan(JoinKind::inner));
  EXPECT_LT(view.state.reads, many / 25U);
}

TEST(JoinCost, AppendedRowsThatRepeatStopGrowingTheState) {
  View view = tagged_join(join_plan(JoinKind::inner));
  for (int round = 0; round < 4; ++round) ASSERT_TRUE(view.step({numbered_rows(1)}, with_tags));
  EXPECT_EQ(view.state.entries.size(), 2 * many + 1U);
  view.change(integers({0, -1}), 1, 1);
  EXPECT_EQ(view.rows.at("0|7|0|-1"), 5);
}

TEST(JoinTags, CopiesThatTheSampleMissesCount) {
  View view = tagged_join(join_plan(JoinKind::left, {binary("<", column_at(3), column_at(1))}));
  Changes others;
  for (int64_t number = 0; number < 100; ++number) others.push_back({.row = integers({0, many + number})});
  others[1].row = integers({0, 7});
  ASSERT_TRUE(view.step({others}, with_tags));
  view.change(integers({0, 7}));
  const Bag unmatched = view.rows;
  view.change(integers({0, -1}), 1, 1);
  EXPECT_EQ(view.rows.at("0|7|0|-1"), 3);
  EXPECT_EQ(view.rows.size(), unmatched.size());
  view.change(integers({0, -1}), -1, 1);
  EXPECT_EQ(view.rows, unmatched);
}

TEST(JoinCost, AMarkThatStaysReadsNoRows) {
  View view(join_plan(JoinKind::mark));
  ASSERT_TRUE(view.step({numbered_rows(1), numbered_rows(1)}));
  EXPECT_EQ(view.state.entries.size(), many + 1U);
  view.change(integers({0, -1}), 1, 1);
  expect_cost(view, 1, 1);
}

TEST(JoinCost, AStreamJoinedWithValuesIsNotStored) {
  PlanBuilder builder;
  builder.join({.kind = JoinKind::left,
                .left = builder.scan(two_integers, true),
                .right = builder.add({.does = op::Values{.rows = {integers({1, 1})}}, .types = two_integers})});
  EXPECT_TRUE(only_appends(builder.plan));
  View view(builder.plan);
  ASSERT_TRUE(view.step({}));
  ASSERT_TRUE(view.step({numbered_rows(many)}));
  expect_cost(view, 3, 0);
  EXPECT_EQ(view.last.rows.size(), size_t{many});
}

TEST(JoinCost, TheRowsOfGroupsAreStoredWithoutAGet) {
  for (const bool keeps_keys : {true, false}) {
    PlanBuilder builder;
    const uint32_t groups = builder.aggregate({.from = builder.scan(two_integers), .keys = {0}, .calls = {{}}});
    const uint32_t mapped = builder.map({.from = groups, .outputs = {column_at(1), column_at(keeps_keys ? 0 : 1)}});
    builder.join({.left = mapped, .right = builder.scan({Type::int8})});
    View view(builder.plan);
    ASSERT_TRUE(view.step({numbered_rows(2)}));
    view.change(integers({0, -1}));
    expect_cost(view, keeps_keys ? 2 : 4, 3);
    view.change(integers({7}), 1, 1);
    EXPECT_EQ(view.rows.size(), 2U);
  }
}

TEST(JoinCost, EqualRowsMeetValuesOnce) {
  PlanBuilder builder;
  builder.join(
      {.left = builder.map({.from = builder.scan(two_integers), .outputs = {column_at(0)}}),
       .right = builder.add({.does = op::Values{.rows = {integers({1}), integers({2})}}, .types = {Type::int8}})});
  View view(builder.plan);
  ASSERT_TRUE(view.step({numbered_rows(2)}));
  EXPECT_EQ(view.last.rows.size(), 4U);
  EXPECT_EQ(view.rows.at("1|2"), many / 2);
}

TEST(JoinLimits, ARowWithManyMatchesEndsEarly) {
  View view(join_plan(JoinKind::inner));
  ASSERT_TRUE(view.step({{}, numbered_rows(1)}));
  EXPECT_EQ(view.step({{{.row = integers({0, 0})}}}, {.bytes_max = 4000}).error().state, "54000");
  EXPECT_LT(view.state.reads, 50U);
}

TEST(JoinLimits, PairsThatDoNotMatchAreWork) {
  View view(join_plan(JoinKind::inner, {binary("<", column_at(1), constant_of(0))}));
  EXPECT_EQ(view.step({numbered_rows(1), numbered_rows(1)}, {.work_max = 10'000}).error().state, "54000");
}

TEST(JoinLimits, WeightsDoNotOverflow) {
  const Changes heavy = {{.row = integers({0, 0}), .weight = int64_t{1} << 32}};
  EXPECT_EQ(View(join_plan(JoinKind::inner)).step({heavy, heavy}).error().state, "54000");
}

TEST(AggregateCost, AGroupIsReadAndWrittenOnceInAStep) {
  View view = filled_aggregate({{}, {.kind = CallKind::sum, .column = 1}, {.kind = CallKind::max, .column = 1}}, true);
  ASSERT_TRUE(view.step({numbered_rows(1)}));
  expect_cost(view, 1, 1);
  EXPECT_EQ(view.state.entries.size(), 1U);
}

TEST(AggregateCost, NeighbouringGroupsAreReadByOneScan) {
  View view = filled_aggregate({{}}, true);
  ASSERT_TRUE(view.step({numbered_rows(many)}, {.reads_ahead = true}));
  expect_cost(view, 2, many);
}

TEST(AggregateCost, DistantGroupsAreReadByASeekEach) {
  View view = filled_aggregate({{}}, true);
  ASSERT_TRUE(view.step({numbered_rows(many)}));
  Changes distant;
  for (int64_t key = 0; key < many; key += many / 50) distant.push_back({.row = integers({key, 0})});
  ASSERT_TRUE(view.step({distant}, {.reads_ahead = true}));
  EXPECT_LT(view.state.reads, 2 * distant.size() + 10);  // a seek, and the entry that it finds
}

TEST(OperatorStateReadingAhead, YieldsWhatTheMapHas) {
  std::mt19937 random(1);
  StepBudget budget({.reads_ahead = true});
  for (int round = 0; round < 300; ++round) {
    InMemoryMap map;
    OperatorState state(map, budget, {});
    const size_t stored_share = 1 + random() % 20, wanted_share = 1 + random() % 20;
    const Bytes value(round % 30 == 0 ? 300'000 : 0, 'v');
    std::vector<Bytes> all, wanted{"a", "b"};
    for (int number = 0; number < 200; ++number) {
      all.push_back(std::to_string(number));
      if (random() % stored_share == 0) ASSERT_TRUE(map.write(all.back(), all.back() + value));
      if (random() % wanted_share == 0) wanted.push_back(all.back());
    }
    if (wanted.size() > 3 && round % 2 == 0) wanted.erase(wanted.begin(), wanted.begin() + 2);
    ASSERT_TRUE(state.read_ahead(wanted));
    for (const Bytes& key : all) ASSERT_EQ(*state.get(key), *map.get(key)) << round;
  }
}

TEST(AggregateCost, AnExtremeThatStaysWritesAndYieldsNothing) {
  View view = filled_aggregate({{.kind = CallKind::max, .column = 1}}, true);
  view.change(integers({0, 5}));
  expect_cost(view, 1, 0);
  EXPECT_TRUE(view.last.rows.empty());
}

TEST(AggregateCost, ARetractedExtremeReadsOneSuccessor) {
  View view = filled_aggregate({{.kind = CallKind::min, .column = 1}}, false);
  view.change(integers({0, 0}), -1);
  expect_cost(view, 3, 2);
  EXPECT_EQ(view.rows, (Bag{{"0|1", 1}}));
}

TEST(TopCost, AnUpsertIsOneGetAndOnePut) {
  View view = filled_top({.limit = 1}, true);
  view.change(integers({0, many}));
  expect_cost(view, 1, 1);
  EXPECT_EQ(view.state.entries.size(), 1U);
}

TEST(TopCost, AnAppendingInputKeepsOnlyTheWindow) {
  View view = filled_top({.offset = 2, .limit = 3}, true);
  view.change(integers({0, many}));
  expect_cost(view, 6, 2);
  EXPECT_EQ(view.state.entries.size(), 5U);
}

TEST(TopCost, ARetractionReadsOnlyTheWindow) {
  View view = filled_top({.limit = 3, .is_numbered = true}, false);
  view.change(integers({0, many - 1}), -1);
  expect_cost(view, 5, 1);
  view.change(integers({0, 7}), -1);
  expect_cost(view, 5, 1);
  EXPECT_TRUE(view.last.rows.empty());
}

TEST(TopLimits, NumberingAHeavyRowEndsEarly) {
  View view = filled_top({.is_numbered = true}, false);
  const Changes heavy = {{.row = integers({1, 0}), .weight = INT64_MAX}};
  EXPECT_EQ(view.step({heavy}, {.bytes_max = 10'000}).error().state, "54000");
}

TEST(SortAndMerge, SortsManyChangesInPiecesAndCanBeStopped) {
  constexpr size_t distinct = 50'000;
  std::vector<EncodedChange> changes;
  for (size_t i = 0; i < 2 * distinct; ++i)
    changes.push_back({.bytes = std::to_string(i * 7919 % distinct), .weight = 1});
  {
    const WorkMeter meter(0);
    std::vector<EncodedChange> stopped = changes;
    EXPECT_FALSE(sort_and_merge(stopped));
    EXPECT_EQ(stopped.back().bytes, changes.back().bytes);
  }
  ASSERT_TRUE(sort_and_merge(changes));
  EXPECT_EQ(changes.size(), distinct);
  EXPECT_TRUE(std::ranges::is_sorted(changes, {}, &EncodedChange::bytes));
  EXPECT_EQ(std::ranges::count(changes, 2, &EncodedChange::weight), distinct);
}

}  // namespace asterism::streams::operators_test
