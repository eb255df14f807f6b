#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/log_sink.h"
#include "engine/runtime/real/test_core.h"

namespace asterism {
namespace {

using RealCoreTest = TestCore;

TEST_F(RealCoreTest, TasksSleepOnTheRealClock) {
  const Instant begun = core.clock().now();
  std::vector<int> order;
  auto sleeper = [](std::vector<int>& out, int ms) -> Task<void> {
    co_await sleep_for(std::chrono::milliseconds(ms));
    out.push_back(ms);
  };
  for (int ms : {20, 5, 10}) group.spawn(sleeper(order, ms));
  run([]() -> Task<void> { co_return; }());
  EXPECT_EQ(order, (std::vector<int>{5, 10, 20}));
  EXPECT_GE(core.clock().now() - begun, 20ms);
}

TEST_F(RealCoreTest, EarlierTimerOvertakesOneThatIsArmed) {
  bool late = false, early = false;
  Timer far(core.executor()), near(core.executor());
  far.arm(core.clock().now() + 1h, [&] { late = true; });
  ASSERT_FALSE(core.run_until([] { return false; }, 1ms));
  near.arm(core.clock().now() + 2ms, [&] { early = true; });
  EXPECT_TRUE(core.run_until([&] { return early; }, 10s));
  EXPECT_FALSE(late);
}

TEST_F(RealCoreTest, OtherThreadsWakeTheLoopAndStopIt) {
  bool woken = false;
  std::thread other([&] {
    core.wake_with([&] {
      woken = true;
      core.stop();
    });
  });
  core.run();
  other.join();
  EXPECT_TRUE(woken);
}

TEST_F(RealCoreTest, SignalsArriveInTheLoop) {
  std::vector<int> got;
  core.on_signals({SIGUSR1, SIGUSR2}, [&](int signal) { got.push_back(signal); });
  kill(getpid(), SIGUSR1);
  ASSERT_TRUE(core.run_until([&] { return got.size() == 1; }, 10s));
  kill(getpid(), SIGUSR2);
  ASSERT_TRUE(core.run_until([&] { return got.size() == 2; }, 10s));
  EXPECT_EQ(got, (std::vector<int>{SIGUSR1, SIGUSR2}));
}

TEST_F(RealCoreTest, BusyTasksDoNotStarveTheLoop) {
  bool stop = false;
  auto busy = [](bool& flag) -> Task<void> {
    while (!flag) co_await yield_now();
  };
  group.spawn(busy(stop));
  core.wake_with([&] { stop = true; });
  EXPECT_TRUE(core.run_until([&] { return group.size() == 0; }, 10s));
}

TEST_F(RealCoreTest, IdleLoopSleepsInTheKernel) {
  core.run_until([] { return false; }, 1ms);
  rusage before, after;
  getrusage(RUSAGE_THREAD, &before);
  core.run_until([] { return false; }, 200ms);
  getrusage(RUSAGE_THREAD, &after);
  EXPECT_LE(after.ru_nvcsw - before.ru_nvcsw, 10);
}

TEST(RealRandom, SeedsDiffer) {
  RealRandom a, b;
  EXPECT_NE(a.next(), b.next());
  for (int i = 0; i < 1000; ++i) EXPECT_LT(a.below(10), 10u);
}

TEST(RealLog, LineIsStructuredAndCannotBeForged) {
  EXPECT_EQ(format_log_line(1'769'860'800'123'456, LogLevel::info, "raft", "a\nb\x1b"),
            "2026-01-31T12:00:00.123456Z info raft a\\nb\\x1b\n");
  EXPECT_LE(format_log_line(0, LogLevel::error, "x", std::string(100'000, 'y')).size(), 4096u);
}

struct LogFileTest : TestCore {};
TEST_F(LogFileTest, KeepsTwoFilesAtMost) {
  auto sink = FileLogSink::open(folder + "/log", 1000);
  ASSERT_TRUE(sink);
  for (int i = 0; i < 100; ++i) (*sink)->write(LogLevel::info, "test", "a line of the log");
  EXPECT_LE(std::filesystem::file_size(folder + "/log"), 1000u);
  EXPECT_LE(std::filesystem::file_size(folder + "/log.1"), 1000u);
}

TEST_F(RealCoreTest, ReadingWritesNoAccessTime) {
  const std::string file = folder + "/read";
  ASSERT_TRUE(write_file(file, "text"));
  const timespec long_ago[] = {{.tv_sec = 1, .tv_nsec = 0}, {.tv_sec = 0, .tv_nsec = UTIME_OMIT}};
  for (const std::string& path : {file, folder}) ASSERT_EQ(::utimensat(AT_FDCWD, path.c_str(), long_ago, 0), 0);
  ASSERT_TRUE(read_file(file));
  ASSERT_TRUE(list_folder(folder));
  for (const std::string& path : {file, folder}) {
    struct stat status{};
    ASSERT_EQ(::stat(path.c_str(), &status), 0);
    EXPECT_EQ(status.st_atime, 1) << path;
  }
}

TEST_F(LogFileTest, AFileThatTakesNothingHoldsNoCaller) {
  const std::string path = folder + "/pipe";
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  const int reader = ::open(path.c_str(), O_RDONLY | O_NONBLOCK);
  auto sink = FileLogSink::open(path);
  ASSERT_TRUE(sink);
  constexpr int64_t lines = 2000;
  for (int64_t i = 0; i < lines; ++i) (*sink)->write(LogLevel::info, "test", std::string(4000, 'x'));

  std::thread closer([&] { sink->reset(); });
  ::fcntl(reader, F_SETFL, 0);
  std::string text;
  char block[1 << 16];
  for (ssize_t got; (got = ::read(reader, block, sizeof block)) > 0;) text.append(block, static_cast<size_t>(got));
  closer.join();
  ::close(reader);
  const int64_t kept = std::ranges::count(text, '\n') - 1;
  EXPECT_GT(kept, 1000);
  EXPECT_TRUE(text.ends_with(fmt::format(" {} lines were dropped while the disk did not take them\n", lines - kept)));
}

}  // namespace
}  // namespace asterism
