#include "cli/cluster/log_source.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "engine/runtime/real/secret.h"

namespace asterism::log_source_test {

using testing::ElementsAre;
using testing::IsEmpty;

class LogSourceTest : public testing::Test {
 protected:
  ~LogSourceTest() override {
    std::filesystem::remove(path);
    std::filesystem::remove(path + ".1");
  }

  static std::string line(std::string_view message) {
    return fmt::format("2027-01-05T04:00:00.000123Z warning n1.raft {}\n", message);
  }
  void append(std::string_view text) const { std::ofstream(path, std::ios::app) << text; }
  void rotate() const { std::filesystem::rename(path, path + ".1"); }
  static std::vector<std::string> messages(LogSource& source) {
    std::vector<std::string> all;
    while (const std::optional<LogEntry> entry = source.next()) all.push_back(entry->message);
    return all;
  }

  const std::string path = testing::TempDir() + "log-" + to_hex(secret_bytes(8));
};

TEST_F(LogSourceTest, FollowsARotationWithoutLosingOrRepeatingALine) {
  LogSource source("n1", path, false, 1 << 20);
  EXPECT_THAT(messages(source), IsEmpty());
  append(line("first") + line("half").substr(0, 20));
  EXPECT_THAT(messages(source), ElementsAre("first"));
  append(line("half").substr(20));
  rotate();
  append(line("new"));
  EXPECT_THAT(messages(source), ElementsAre("half", "new"));
}

TEST_F(LogSourceTest, BeginsAtAWholeLineOfThePredecessor) {
  append(line("cut") + line("old"));
  rotate();
  append(line("new"));
  LogSource source("n1", path, false, line("old").size() + line("new").size() + 5);
  EXPECT_THAT(messages(source), ElementsAre("old", "new"));
}

TEST_F(LogSourceTest, AForeignLineGetsTheTimeOfTheOneBeforeAndLosesItsControls) {
  append(line("last words") + "\x1b[31mcrash\n");
  LogSource source("n1", path, false, 1 << 20);
  const LogEntry written = *source.next(), foreign = *source.next();
  EXPECT_EQ(written.component, "raft");
  EXPECT_EQ(written.at_us % 1'000'000, 123);
  EXPECT_EQ(foreign.at_us, written.at_us);
  EXPECT_EQ(foreign.message, "[31mcrash");
}

}  // namespace asterism::log_source_test
