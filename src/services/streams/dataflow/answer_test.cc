#include "services/streams/dataflow/answer.h"

#include <gmock/gmock.h>

#include "services/streams/dataflow/test_oracle.h"
#include "services/streams/dataflow/test_random_plans.h"
#include "services/streams/spill/test_scratch.h"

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

/// With so little memory, operators spill what they yield too, and their readers take it in waves.
TEST(Answer, RandomPlansYieldTheSameWhenTheySpill) {
  TestScratch scratch;
  size_t spilled = 0;
  for (uint64_t seed = 0; seed < 1500; ++seed) {
    RandomPlans random(seed);
    const Plan plan = random.plan();
    const auto* root = std::get_if<op::Top>(&plan.operators.back().does);
    Answer::Options options{.visible_columns = plan.operators.back().types.size(),
                            .inputs_only_append = !random.one_in(4)};
    if (root != nullptr || random.one_in(2)) options.order = {{}};
    Answer in_memory(plan, options);
    options.bytes_max = random.below(3000);
    options.scratch = &scratch.folder;
    if (seed % 2 == 0) options.tagged_changes_min = 1;
    Answer answer(plan, options);
    const uint64_t written_before = scratch.folder.written_bytes();
    for (size_t page = 0; page < 8; ++page) {
      const size_t input = (seed % 3 == 0 ? page : page / 4 + seed) % 2;
      const bool is_last = seed % 3 == 0 ? page >= 6 : page % 4 == 3;
      Changes changes(random.below(4));
      for (Change& change : changes) change.row = random.row();
      (void)in_memory.add(input, changes, is_last);
      (void)answer.add(input, changes, is_last);
    }
    const SqlStatus finished = in_memory.finish();
    if (!finished && finished.error().state.starts_with("5")) continue;  // a limit
    ASSERT_EQ(answer.finish().has_value(), finished.has_value()) << seed;
    std::vector<std::string> expected = taken(in_memory, 100'000), rows = taken(answer, 100'000);
    if (options.order.empty()) {
      if (expected.size() == 100'000) continue;
      std::ranges::sort(expected);
      std::ranges::sort(rows);
    }
    ASSERT_EQ(rows, expected) << seed;
    spilled += scratch.folder.written_bytes() > written_before;
  }
  EXPECT_GT(spilled, 750);
  EXPECT_EQ(scratch.files(), 0);
}

TEST(Answer, RowsThatSpillKeepTheirOrder) {
  TestScratch scratch;
  PlanBuilder builder;
  op::Values values;
  std::vector<std::string> expected;
  for (int64_t number = 1000; number > 0; --number) {
    values.rows.push_back(integers({number}));
    expected.push_back(std::to_string(number));
  }
  builder.map({.from = builder.add({.does = values, .types = {Type::int8}}), .outputs = {column_at(0)}});
  Answer answer(builder.plan, {.visible_columns = 1, .bytes_max = 10'000, .scratch = &scratch.folder});
  ASSERT_TRUE(answer.finish() && answer.reads_files());
  EXPECT_EQ(taken(answer), expected);
  EXPECT_EQ(scratch.files(), 0);
}

}  // namespace asterism::streams::answer_test
