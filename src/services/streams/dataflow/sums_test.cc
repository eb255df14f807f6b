// Expected results are PostgreSQL 15's, except where its sums of floats round on the way.
#include <gtest/gtest.h>

#include <cmath>
#include <random>

#include "services/streams/dataflow/binary_fraction.h"
#include "services/streams/dataflow/test_plans.h"

namespace asterism::streams::sums_test {

using namespace test_plans;
using enum op::Aggregate::Call::Kind;

View view_of(Type type, const std::vector<CallKind>& kinds, const Row& values) {
  PlanBuilder builder;
  op::Aggregate aggregate{.from = builder.scan({type})};
  for (const CallKind kind : kinds) aggregate.calls.push_back({.kind = kind});
  builder.aggregate(aggregate);
  View view(builder.plan);
  for (const Value& value : values) view.change({value});
  return view;
}

/// The one row, or the one error.
std::string shown(const View& view) {
  EXPECT_EQ(view.rows.size() + view.errors.size(), 1U);
  return (view.rows.empty() ? view.errors : view.rows).begin()->first;
}

TEST(Sums, HavePostgresScales) {
  EXPECT_EQ(shown(view_of(Type::numeric, {var_pop, var_samp, stddev_samp, avg, sum},
                          {decimal("1.5"), decimal("2.25"), decimal("7")})),
            "5.9305555555555556|8.8958333333333333|2.9825883613622134|3.5833333333333333|10.75");
  EXPECT_EQ(shown(view_of(Type::int4, {var_pop, stddev_samp, avg, sum}, integers({1, 2, 7}))),
            "6.8888888888888889|3.2145502536643183|3.3333333333333333|10");
  EXPECT_EQ(shown(view_of(Type::numeric, {var_pop, var_samp, avg}, {decimal("1.50")})),
            "0|null|1.50000000000000000000");
  EXPECT_EQ(shown(view_of(Type::int8, {sum}, integers({INT64_MAX, INT64_MAX}))), "18446744073709551614");
}

TEST(Sums, ForgetARetractedScaleAndNan) {
  View view = view_of(Type::numeric, {sum}, {decimal("1.5"), decimal("2.000"), decimal("NaN")});
  EXPECT_EQ(shown(view), "NaN");
  view.change({decimal("NaN")}, -1);
  EXPECT_EQ(shown(view), "3.500");
  view.change({decimal("2.000")}, -1);
  EXPECT_EQ(shown(view), "1.5");
}

TEST(Sums, AnOverflowIsAnErrorUntilTheGroupChanges) {
  View view = view_of(Type::int4, {sum}, integers({1}));
  view.change(integers({INT32_MAX}), int64_t{1} << 40);
  EXPECT_EQ(shown(view), "22003|bigint out of range|()");
  view.change(integers({INT32_MAX}), -(int64_t{1} << 40));
  EXPECT_EQ(shown(view), "1");
}

TEST(Sums, FloatsDoNotDrift) {
  View view = view_of(Type::float8, {sum}, {0.1, 1.5e308, 1.5e308, 5e-324});
  EXPECT_EQ(shown(view), "22003|value out of range: overflow|()");
  view.change({1.5e308}, -2);
  EXPECT_EQ(shown(view), "0.1");
  view.change({0.1}, -1);
  EXPECT_EQ(shown(view), "5e-324");
  EXPECT_EQ(shown(view_of(Type::float8, {var_samp, stddev_pop, avg}, {1.0, 2.0, 7.0})),
            "10.333333333333334|2.6246692913372702|3.3333333333333335");
  EXPECT_EQ(shown(view_of(Type::float4, {sum}, {16777216.0, 1.0})), "16777216");
}

TEST(Sums, FloatsCountTheirInfinities) {
  View view = view_of(Type::float8, {sum, var_pop}, {2.0, HUGE_VAL, -HUGE_VAL});
  EXPECT_EQ(shown(view), "nan|nan");
  view.change({HUGE_VAL}, -1);
  EXPECT_EQ(shown(view), "-inf|nan");
  view.change({-HUGE_VAL}, -1);
  EXPECT_EQ(shown(view), "2|0");
}

TEST(Sums, Intervals) {
  View view = view_of(Type::interval, {sum, avg},
                      {Interval{.months = 1}, Interval{.microseconds = 1'000'000, .days = 1}, Interval{}});
  view.change({Interval{.microseconds = -INT64_MAX}}, 5);
  EXPECT_EQ(shown(view), "22008|interval out of range|()");
  view.change({Interval{.microseconds = -INT64_MAX}}, -5);
  EXPECT_EQ(shown(view), "1m1d1000000us|0m10d28800333333us");
}

TEST(BinaryFraction, RoundsAsTheProcessorDoes) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 20'000; ++round) {
    const auto left = std::bit_cast<double>(random());
    const auto right = std::bit_cast<double>(round % 2 == 0 ? random() : std::bit_cast<uint64_t>(left) ^ random() >> 9);
    if (!std::isfinite(left) || !std::isfinite(right)) continue;
    BinaryFraction total(left);
    total.add(BinaryFraction(right), 1);
    ASSERT_EQ(total.nearest<double>(), left + right);
    ASSERT_EQ(BinaryFraction(left).nearest<double>(BinaryFraction(std::abs(right))), left / std::abs(right));

    Bytes bytes;
    ByteWriter out(bytes);
    (BinaryFraction(left) * BinaryFraction(right)).write(out);
    ByteReader in(bytes);
    total.read(in);
    ASSERT_EQ(total.nearest<double>(), left * right);
  }
}

}  // namespace asterism::streams::sums_test
