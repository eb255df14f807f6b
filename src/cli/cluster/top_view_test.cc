#include "cli/cluster/top_view.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

namespace asterism::top_view_test {

NodeAnswer answer_of(std::string name, double cpu_s) {
  NodeAnswer answer{
      .config = {}, .process = {}, .status = boost::json::object{{"state", "serving"}, {"load", {{"cpu_s", cpu_s}}}}};
  answer.config.name = std::move(name);
  return answer;
}

std::vector<boost::json::value> column_of(const TopView& view, std::string_view key) {
  const boost::json::value shown = boost::json::parse(view.json());
  std::vector<boost::json::value> column;
  for (const boost::json::value& node : shown.at("nodes").as_array()) column.push_back(node.at(key));
  return column;
}

TEST(TopViews, ProcessorTimeIsThatOfOneProcessSinceTheLastLook) {
  TopView view;
  view.take({answer_of("n1", 10), answer_of("n2", 10)}, Instant() + 1s);
  EXPECT_THAT(column_of(view, "cpu_percent"), testing::ElementsAre(nullptr, nullptr));
  // n2 has restarted.
  view.take({answer_of("n1", 11), answer_of("n2", 1)}, Instant() + 3s);
  EXPECT_THAT(column_of(view, "cpu_percent"), testing::ElementsAre(50.0, nullptr));
}

TEST(TopViews, EqualNodesStandInTheOrderOfTheirNumbers) {
  TopView view;
  view.take({answer_of("n10", 0), answer_of("n11", 0), answer_of("n9", 0)}, Instant() + 1s);
  view.take({answer_of("n10", 0), answer_of("n11", 1), answer_of("n9", 0)}, Instant() + 2s);
  EXPECT_THAT(column_of(view, "name"), testing::ElementsAre("n9", "n10", "n11"));
  EXPECT_TRUE(view.order_by('c'));
  EXPECT_FALSE(view.order_by('x'));
  EXPECT_THAT(column_of(view, "name"), testing::ElementsAre("n11", "n9", "n10"));
}

TEST(TopViews, AFrameFitsEveryScreen) {
  std::vector<NodeAnswer> answers;
  for (int number = 1; number <= 12; ++number) answers.push_back(answer_of(fmt::format("n{}", number), 0));
  TopView view;
  view.take(answers, Instant() + 1s);
  for (size_t rows = 1; rows <= 20; ++rows) {
    const std::string frame = view.frame({.columns = 6 * rows, .rows = rows}, true);
    EXPECT_LT(static_cast<size_t>(std::ranges::count(frame, '\n')), rows) << frame;
  }
  EXPECT_THAT(view.frame({.columns = 80, .rows = 8}, true), testing::HasSubstr("and 8 more nodes"));
}

}  // namespace asterism::top_view_test
