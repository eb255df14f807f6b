#include "engine/runtime/real/programs.h"

#include <sstream>

#include "engine/runtime/programs.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/test_core.h"

namespace asterism {
namespace {

ProgramOptions shell_script(std::string script, ProgramLimits limits = {}) {
  return {.arguments = {"sh", "-c", std::move(script)}, .limits = limits};
}

/// Prints the process ids of the worker, itself, a child and an orphan in another session; then waits.
constexpr const char* family_script = "sleep 60 & echo $PPID $$ $! $(setsid sh -c 'sleep 60 >&- & echo $!'); wait";

/// The test binary runs itself as the worker, and as a node that a test kills.
[[maybe_unused]] const bool plays_other_roles = [] {
  const Bytes command = read_file("/proc/self/cmdline").value();
  const std::string_view role = command.c_str() + command.find('\0') + 1;
  if (role == "worker") _exit(run_program_worker() ? 0 : 1);
  if (role != "node-with-program") return false;
  RealCore core;
  const auto programs = make_programs(core);
  const auto program = programs->start(shell_script(family_script)).value();
  program->read(ProgramOutput::standard, [](Result<Bytes> ids) { (void)write_descriptor(child_pipe, ids.value()); });
  core.run_until([] { return false; }, 60s);
  _exit(1);
}();

struct ProgramsTest : TestCore {
  void start(const ProgramOptions& options) { program = programs->start(options).value(); }
  Task<void> collect(ProgramOutput from, Bytes& into) {
    into.clear();
    while (true) {
      const Bytes piece = (co_await read(*program, from)).value();
      if (piece.empty()) co_return;
      into += piece;
    }
  }
  Task<void> feed(Bytes bytes) {
    fed = co_await write(*program, std::move(bytes));
    program->close_input();
  }
  Task<void> await_end() { end = co_await wait(*program); }
  Task<void> read_once() { first = co_await read(*program, ProgramOutput::standard); }
  void execute(const ProgramOptions& options, Bytes input = "") {
    start(options);
    group.spawn(feed(std::move(input)));
    group.spawn(collect(ProgramOutput::standard, output));
    group.spawn(collect(ProgramOutput::error, errors));
    run(await_end());
  }
  static std::vector<ProcessName> family_of(const std::string& ids) {
    std::vector<ProcessName> family;
    std::istringstream in(ids);
    for (int pid = 0; in >> pid;) family.push_back(process_of_pid(pid).value());
    EXPECT_EQ(family.size(), 4u);
    return family;
  }
  std::vector<ProcessName> start_family() {
    start(shell_script(family_script));
    run(read_once());
    return family_of(first.value());
  }
  bool ends(const ProcessName& process) {
    bool ended = false;
    const auto watch = watch_process(core, process, [&](ExitStatus) { ended = true; });
    return !watch || core.run_until([&] { return ended; }, 10s);
  }

  std::unique_ptr<Programs> programs = make_programs(core);
  std::unique_ptr<Program> program;
  Bytes output, errors;
  Status fed;
  Result<Bytes> first;
  Result<ProgramEnd> end;
};

TEST_F(ProgramsTest, PassesArgumentsEnvironmentAndDirectory) {
  execute({.arguments = {"sh", "-c", "echo \"$0,$A,$HOME\"; pwd >/dev/stderr; exit 3", "a b"},
           .environment = {"A=1"},
           .directory = folder});
  EXPECT_EQ(output, "a b,1,\n");
  EXPECT_EQ(errors, folder + "\n");
  EXPECT_EQ(end.value().code, 3);
}

TEST_F(ProgramsTest, InheritsNoOtherDescriptorsAndNoIgnoredSignals) {
  execute(shell_script("ls /proc/$$/fd; kill -PIPE $$"));
  EXPECT_EQ(output, "0\n1\n100\n2\n");
  EXPECT_EQ(end.value().signal, SIGPIPE);
}

TEST_F(ProgramsTest, StreamsMoreThanThePipesHold) {
  Bytes input;
  while (input.size() < 4 << 20) input += std::to_string(input.size());
  execute({.arguments = {"cat"}}, input);
  EXPECT_TRUE(output == input);
  EXPECT_TRUE(end.value().succeeded());
  execute({.arguments = {"true"}}, input);
  EXPECT_EQ(fed.error().code, ErrorCode::closed);
}

TEST_F(ProgramsTest, UnreadOutputBlocksTheProgramUntilItsRunTimeEnds) {
  start(shell_script("head -c 2000000 /dev/zero", {.run_time = 300ms}));
  run(await_end());
  EXPECT_EQ(end.value().exceeded, ProgramLimit::run_time);
  run(collect(ProgramOutput::standard, output));
  EXPECT_LT(output.size(), 1'000'000u);
}

TEST_F(ProgramsTest, LimitsBothOutputsTogether) {
  for (const uint64_t limit : {7, 8}) {
    execute(shell_script("echo abc; echo def >&2", {.output_bytes = limit}));
    EXPECT_EQ(output.size() + errors.size(), limit);
    EXPECT_EQ(end.value().succeeded(), limit == 8);
  }
  execute(shell_script("yes", {.output_bytes = 500'000}));
  EXPECT_EQ(output.size(), 500'000u);
  EXPECT_EQ(end.value().exceeded, ProgramLimit::output);
}

TEST_F(ProgramsTest, LimitsProcessorTimeEvenWhereTheSignalIsIgnored) {
  for (const std::string prefix : {"", "trap '' XCPU; "}) {
    execute(shell_script(prefix + "while :; do :; done", {.processor_time = 1ms}));
    EXPECT_EQ(end.value().exceeded, ProgramLimit::processor_time);
  }
}

TEST_F(ProgramsTest, LimitsMemory) {
  for (const uint64_t mib : {16, 64}) {
    execute(shell_script("dd if=/dev/zero of=/dev/null bs=32M count=1", {.memory_bytes = mib << 20}));
    EXPECT_EQ(end.value().succeeded(), mib == 64) << errors;
  }
}

TEST_F(ProgramsTest, SaysWhyAProgramCannotStart) {
  execute({.arguments = {"/missing"}, .limits = {.memory_bytes = 1}});
  EXPECT_EQ(end.error().code, ErrorCode::not_found);
  execute({.arguments = {"true"}, .directory = "/missing"});
  EXPECT_EQ(end.error().message, "enter /missing: No such file or directory");
  EXPECT_EQ(programs->start({}).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(programs->start(shell_script(Bytes(1, '\0'))).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(programs->start(shell_script(Bytes(program_options_bytes_max, ' '))).error().code, ErrorCode::too_large);
  execute(shell_script(Bytes(program_options_bytes_max - 100, ' ')));
  EXPECT_TRUE(end.value().succeeded());
}

TEST_F(ProgramsTest, BoundsTheNumberOfPrograms) {
  std::vector<std::unique_ptr<Program>> all;
  while (all.size() < programs_max) all.push_back(programs->start({.arguments = {"cat"}}).value());
  EXPECT_EQ(programs->start({.arguments = {"cat"}}).error().code, ErrorCode::overloaded);
  all.pop_back();
  execute({.arguments = {"cat"}}, "last");
  EXPECT_EQ(output, "last");
}

TEST_F(ProgramsTest, KillEndsAllDescendantsAndNoOtherProgram) {
  const auto others = start_family();
  const auto other_program = std::move(program);
  const auto family = start_family();
  EXPECT_EQ(family[0], others[0]) << "one worker";
  program->kill();
  run(await_end());
  EXPECT_EQ(end.value().signal, SIGKILL);
  for (const int i : {1, 2, 3}) EXPECT_FALSE(is_alive(family[i])) << i;
  for (const auto& process : others) EXPECT_TRUE(is_alive(process));
  programs.reset();
  for (const auto& process : others) EXPECT_FALSE(is_alive(process));
}

TEST_F(ProgramsTest, DestroyingKillsAndDropsCallbacks) {
  const auto family = start_family();
  program->write(Bytes(1 << 20, 'x'), [](Status) { ADD_FAILURE(); });
  program->wait([](Result<ProgramEnd>) { ADD_FAILURE(); });
  program.reset();
  for (const int i : {1, 2, 3}) EXPECT_TRUE(ends(family[i])) << i;
}

TEST_F(ProgramsTest, ADeadWorkerFailsItsProgramsAndIsReplaced) {
  for (const int signal : {SIGKILL, SIGTERM, SIGKILL}) {
    const auto family = start_family();
    ASSERT_TRUE(send_signal(family[0], signal));
    group.spawn(read_once());
    run(await_end());
    EXPECT_EQ(end.error().code, ErrorCode::closed);
    EXPECT_FALSE(first) << "output that was cut off must not look complete";
    execute({.arguments = {"true"}});
    EXPECT_TRUE(end.value().succeeded());
    if (signal == SIGKILL) (void)send_signal(family[3], SIGKILL);  // it has left the process group
    for (const auto& process : family) EXPECT_TRUE(ends(process));
  }
}

TEST_F(ProgramsTest, AKilledNodeLeavesNoProcess) {
  const Child node =
      spawn({.program = own_program(), .arguments = {"node-with-program"}, .output_path = "", .with_pipe = true})
          .value();
  std::optional<std::string> ids;
  const auto reader = read_lines(core, node.pipe, [&](std::optional<std::string> line) { ids = std::move(line); });
  ASSERT_TRUE(core.run_until([&] { return ids.has_value(); }, 20s));
  const auto family = family_of(*ids);
  ASSERT_TRUE(send_signal(node.process, SIGKILL));
  EXPECT_TRUE(ends(node.process));
  for (const auto& process : family) EXPECT_TRUE(ends(process));
}

}  // namespace
}  // namespace asterism
