#include "services/streams/dataflow/dataflow.h"

#include <gtest/gtest.h>

#include "engine/base/utf8.h"
#include "services/streams/dataflow/test_oracle.h"
#include "services/streams/dataflow/test_random_plans.h"

namespace asterism::streams::dataflow_test {

using namespace test_plans;

/// Changes `rows`, and returns the changes in any order.
Changes random_wave(RandomPlans& random, bool appends, Rows& rows) {
  Changes changes;
  for (uint32_t left = random.below(6); left > 0; --left) {
    if (!appends && !rows.empty() && random.below(5) < 2) {
      const auto retracted = rows.begin() + random.below(rows.size());
      changes.push_back({.row = *retracted, .weight = -1});
      rows.erase(retracted);
      continue;
    }
    changes.push_back({.row = random.row(), .weight = random.one_in(4) ? random.below(4) : 1});
    rows.insert(rows.end(), changes.back().weight, changes.back().row);
  }
  return random.shuffled(changes);
}

/// Returns false if the oracle gave up.
bool step_and_compare(View& view, const std::vector<Changes>& changes, const std::vector<Rows>& inputs,
                      const StepLimits& limits = {}) {
  const Oracle oracle(view.plan, inputs);
  if (oracle.gave_up) return false;
  const SqlStatus status = view.step(changes, limits);
  EXPECT_TRUE(status) << status.error().message;
  EXPECT_EQ(view.rows, oracle.rows);
  EXPECT_EQ(view.errors, oracle.errors);
  const bool retracts = std::ranges::any_of(view.last.rows, [](const Change& change) { return change.weight < 0; });
  EXPECT_FALSE(retracts && only_appends(view.plan));
  return true;
}

void check_seed(uint64_t seed) {
  RandomPlans random(seed);
  View view(random.plan());
  // Where nothing appends or ends, all can be retracted.
  const bool empties = seed % 2 == 0;
  if (empties)
    for (Input& input : view.plan.inputs) input.only_appends = false;
  ASSERT_EQ(decode_plan(encode_plan(view.plan)).value(), view.plan);
  View untouched(view.plan);
  ASSERT_TRUE(untouched.step({}));

  std::vector<Rows> inputs(2);
  for (int wave = 0; wave < 7; ++wave) {
    std::vector<Changes> changes(2);
    for (size_t input = 0; input < 2; ++input) {
      if (view.has_ended[input]) continue;
      changes[input] = random_wave(random, view.plan.inputs[input].only_appends, inputs[input]);
      view.has_ended[input] = !empties && random.one_in(6);
    }
    const StepLimits limits{.reads_ahead = seed % 3 != 0, .tagged_changes_min = seed % 5 < 3 ? 2 : SIZE_MAX};
    if (!step_and_compare(view, changes, inputs, limits)) return;
  }
  if (!empties) return;

  std::vector<Changes> retractions(2);
  for (size_t input = 0; input < 2; ++input)
    for (const Row& row : inputs[input]) retractions[input].push_back({.row = row, .weight = -1});
  if (!step_and_compare(view, retractions, {{}, {}})) return;
  // All that may be left comes from VALUES and from the rows of aggregates without keys.
  EXPECT_EQ(view.state.entries.size(), untouched.state.entries.size());
}

/// --gtest_random_seed chooses other plans.
TEST(Dataflow, RandomPlansYieldWhatTheyWouldFromScratch) {
  constexpr uint64_t plans = 1500;
  const uint64_t first = plans * GTEST_FLAG_GET(random_seed);
  for (uint64_t seed = first; seed < first + plans && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    check_seed(seed);
  }
}

TEST(Dataflow, DamagedStateYieldsRowsOrAnError) {
  size_t errors = 0;
  for (uint64_t seed = 0; seed < 1500; ++seed) {
    RandomPlans random(seed);
    View view(random.plan());
    Rows rows;
    ASSERT_TRUE(view.step({random_wave(random, true, rows), random_wave(random, true, rows)}));
    std::vector<OrderedMap::Change> damage;
    ASSERT_TRUE(view.state.scan("", "\xff", [&](BytesView key, BytesView value) {
      damage.push_back({.key = Bytes(key), .value = Bytes(value)});
      Bytes& damaged = random.one_in(3) ? damage.back().key : *damage.back().value;
      damaged[random.below(damaged.size())] = static_cast<char>(random.below(random.one_in(2) ? 12 : 256));
      return true;
    }));
    ASSERT_TRUE(view.state.apply(damage));
    const std::vector<Changes> changes = {random_wave(random, true, rows), random_wave(random, true, rows)};
    if (!view.step(changes, {.work_max = 1000})) ++errors;
  }
  EXPECT_GT(errors, 100U);
}

TEST(Dataflow, AnErrorHasItsRowCutAtACharacterAndIsRetracted) {
  PlanBuilder builder;
  builder.map({.from = builder.scan({Type::int8, Type::text}), .outputs = {binary("/", constant_of(1), column_at(0))}});
  std::string text;
  for (int count = 0; count < 1000; ++count) text += "€";
  View view(builder.plan);
  view.change({integer(0), "x" + text}, 3);
  const Change error = view.last.errors.at(0);
  EXPECT_EQ(error.weight, 3);
  EXPECT_EQ(error.row[0], Value("22012"));
  EXPECT_EQ(std::get<std::string>(error.row[2]).size(), 1022U);
  EXPECT_TRUE(is_utf8(std::get<std::string>(error.row[2])));
  view.change({integer(0), "x" + text}, -3);
  EXPECT_EQ(view.errors, Bag());
}

TEST(Dataflow, AnAppendingInputMustNotRetract) {
  PlanBuilder builder;
  builder.scan({Type::int8}, true);
  EXPECT_EQ(View(builder.plan).step({{{.row = integers({1}), .weight = -1}}}).error().state, sqlstate::internal_error);
}

TEST(Dataflow, ConsolidateKeepsTheOrderAndTellsSpellingsApart) {
  Changes changes = {{.row = {decimal("2")}},
                     {.row = {decimal("1.0")}, .weight = -1},
                     {.row = {decimal("1.00")}},
                     {.row = {decimal("1.0")}},
                     {.row = {decimal("2")}, .weight = 4}};
  consolidate(changes);
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].weight, 5);
  EXPECT_EQ(text_of(changes[1].row), "1.00");
}

}  // namespace asterism::streams::dataflow_test
