#include "services/streams/dataflow/answer.h"

#include <gmock/gmock.h>

#include "services/streams/dataflow/test_oracle.h"
#include "services/streams/dataflow/test_random_plans.h"

namespace asterism::streams::answer_test {

using namespace test_plans;
using testing::ElementsAre;

Changes page_of(std::initializer_list<int64_t> numbers, int64_t weight = 1) {
  Changes page;
  for (const int64_t number : numbers) page.push_back({.row = {number}, .weight = weight});
  return page;
}

std::vector<std::string> taken(Answer& answer, size_t rows_max = SIZE_MAX) {
  std::vector<std::string> texts;
  for (const Row& row : answer.take(rows_max)) texts.push_back(text_of(row));
  return texts;
}

/// SELECT 6 / x, x.
PlanBuilder dividing() {
  PlanBuilder builder;
  builder.map(
      {.from = builder.scan({Type::int8}), .outputs = {binary("/", constant_of(6), column_at(0)), column_at(0)}});
  return builder;
}

TEST(Answer, StreamsInConstantMemoryUntilTheFirstError) {
  Answer answer(dividing().plan, {.visible_columns = 1, .bytes_max = 2000, .inputs_only_append = true});
  for (int page = 0; page < 100; ++page) {
    ASSERT_TRUE(answer.add(0, page_of({1, 3, 2}), false));
    ASSERT_THAT(taken(answer), ElementsAre("6", "2", "3"));
  }
  EXPECT_EQ(answer.add(0, page_of({0}), false).error().state, sqlstate::division_by_zero);
  EXPECT_FALSE(answer.finish());
}

TEST(Answer, ALimitWithoutOrderCompletesEarly) {
  PlanBuilder builder = dividing();
  builder.top({.from = 1, .offset = 1, .limit = 3});
  Answer answer(builder.plan, {.visible_columns = 1, .inputs_only_append = true});
  ASSERT_TRUE(answer.add(0, page_of({1, 2}), false));
  EXPECT_FALSE(answer.is_complete());
  ASSERT_TRUE(answer.add(0, page_of({3}, INT64_MAX), false));
  EXPECT_TRUE(answer.is_complete());
  ASSERT_TRUE(answer.finish());
  EXPECT_THAT(taken(answer), ElementsAre("3", "2", "2"));
}

TEST(Answer, SortsByHiddenColumnsAndForgetsRetractedErrors) {
  Answer answer(dividing().plan, {.order = {{.column = 1, .direction = {.descending = true}}}, .visible_columns = 1});
  ASSERT_TRUE(answer.add(0, page_of({0, 2, 6, 3}), false));
  ASSERT_TRUE(answer.add(0, page_of({0, 3}, -1), false));
  ASSERT_TRUE(answer.add(0, page_of({1}, INT64_MAX), true));
  EXPECT_THAT(taken(answer), ElementsAre());
  ASSERT_TRUE(answer.finish());
  EXPECT_THAT(taken(answer, 4), ElementsAre("1", "3", "6", "6"));
}

TEST(Answer, ValuesNeedOnlyFinishAndKeepTheirOrder) {
  PlanBuilder builder;
  builder.add({.does = op::Values{.rows = {integers({2}), integers({1}), integers({2})}}, .types = {Type::int8}});
  Answer answer(builder.plan, {.visible_columns = 1});
  ASSERT_TRUE(answer.finish());
  EXPECT_THAT(taken(answer), ElementsAre("2", "1", "2"));
}

TEST(Answer, StateCountsAgainstItsMemory) {
  PlanBuilder builder;
  builder.aggregate({.from = builder.scan({Type::int8}), .calls = {{.kind = CallKind::count, .is_distinct = true}}});
  Answer answer(builder.plan, {.visible_columns = 1, .bytes_max = 10'000});
  SqlStatus status;
  for (int64_t number = 0; status && number < 1000; ++number) status = answer.add(0, page_of({number}), false);
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().state, sqlstate::out_of_memory);
  EXPECT_THAT(status.error().hint, testing::HasSubstr("materialized view"));
}

TEST(Answer, RandomPlansYieldWhatTheyWouldFromScratch) {
  for (uint64_t seed = 0; seed < 500; ++seed) {
    RandomPlans random(seed);
    const Plan plan = random.plan();
    // With an order, no LIMIT is free to choose its rows.
    Answer answer(
        plan,
        {.order = {{}}, .visible_columns = plan.operators.back().types.size(), .inputs_only_append = random.one_in(2)});
    std::vector<Rows> inputs(2);
    for (size_t page = 0; page < 6; ++page) {
      const size_t input = (page / 3 + seed) % 2;
      const Changes changes = {{.row = random.row()}, {.row = random.row()}};
      for (const Change& change : changes) inputs[input].push_back(change.row);
      (void)answer.add(input, changes, page % 3 == 2);
    }
    const Oracle oracle(plan, inputs);
    if (oracle.gave_up) continue;
    ASSERT_EQ(answer.finish().has_value(), oracle.errors.empty()) << seed;
    Bag rows;
    for (const std::string& text : taken(answer)) ++rows[text];
    ASSERT_EQ(rows, oracle.errors.empty() ? oracle.rows : Bag()) << seed;
  }
}

}  // namespace asterism::streams::answer_test
