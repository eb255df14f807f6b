#include "front/clients/pipeline.h"

#include <gtest/gtest.h>

#include "engine/runtime/io.h"
#include "engine/runtime/sim/machine.h"
#include "engine/runtime/test_cancel.h"

namespace asterism {
namespace pipeline_test {

/// The client's side: what it has received, and a write that it has not taken yet.
struct Wire {
  std::vector<Bytes> writes;
  bool stalled = false, closed = false;
  size_t taken_at_once = 0;  // by try_write()
  std::move_only_function<void()> take_stalled;
};

class WiredStream final : public Stream {
 public:
  WiredStream(sim::Machine& machine, Wire& wire) : machine_(machine), wire_(wire) {}
  ~WiredStream() override {
    wire_.closed = true;
    wire_.take_stalled = nullptr;
  }
  void read(size_t, Callback<Bytes>) override {}
  void write(Buffers pieces, Callback<void> done) override {
    auto take = [&wire = wire_, bytes = joined(pieces), done = std::move(done)]() mutable {
      if (wire.closed) return done(fail(ErrorCode::closed, "closed"));
      wire.writes.push_back(bytes);
      done({});
    };
    if (wire_.stalled)
      wire_.take_stalled = std::move(take);
    else
      machine_.complete(std::move(take));
  }
  Result<size_t> try_write(BytesView bytes) override {
    const BytesView taken = bytes.substr(0, wire_.taken_at_once);
    if (!taken.empty()) wire_.writes.emplace_back(taken);
    return taken.size();
  }
  void close() override { wire_.closed = true; }
  Address local_address() const override { return {}; }
  Address remote_address() const override { return {}; }

 private:
  sim::Machine& machine_;
  Wire& wire_;
};

struct PipelineTest : testing::Test {
  PipelineTest() { machine.start(); }
  ~PipelineTest() override { machine.crash(sim::Crash::kill); }

  /// The request's text is its answer, which takes as many seconds as its first digit says. "!" gets no answer.
  Task<void> answer(Pipeline& pipeline, Bytes request, Pipeline::Ticket ticket) {
    if (request == "!") co_return;
    co_await sleep_for(std::chrono::seconds(request[0] - '0'));
    ++done;
    if (options.in_order) co_return ticket.answer(pieces_of(request));
    pipeline.output() += request;
    ticket.answered();
  }
  Task<void> serve(std::vector<Bytes> requests) {
    Pipeline pipeline(co_await current_executor(), std::make_unique<WiredStream>(machine, wire), options);
    for (const Bytes& request : requests) {
      while (pipeline.full()) co_await pipeline.progress();
      if (pipeline.closed()) break;
      ++admitted;
      pipeline.spawn(answer(pipeline, request, pipeline.admit(request.size())));
    }
    co_await pipeline.finish();
    finished = true;
  }
  void run(std::vector<Bytes> requests, Duration time = 1min) {
    machine.spawn(serve(std::move(requests)));
    simulation.run_for(time);
  }
  void read_again() {
    wire.stalled = false;
    machine.complete(std::exchange(wire.take_stalled, nullptr));
    simulation.run_for(1min);
  }
  Bytes received() const { return fmt::format("{}", fmt::join(wire.writes, "|")); }

  Wire wire;
  sim::Simulation simulation{1};
  sim::Machine& machine = simulation.add_machine({});
  Pipeline::Options options;
  size_t admitted = 0, done = 0;
  bool finished = false;
};

TEST_F(PipelineTest, RequestsRunSideBySideAndAnswersThatWaitedShareAWrite) {
  uint64_t sent = 0;
  options.bytes_sent = &sent;
  run({"1a", "3b", "2c", "1d", "4e"}, 4500ms);
  EXPECT_EQ(received(), "1a|3b2c1d|4e");
  EXPECT_EQ(sent, 10u);
  EXPECT_TRUE(finished && wire.closed);
}

TEST_F(PipelineTest, WithoutOrderASlowRequestHoldsOnlyItsOwnPlace) {
  options = {.in_order = false, .requests_max = 2};
  run({"9a", "1b", "1c", "1d"});
  EXPECT_EQ(received(), "1b|1c|1d|9a");
}

TEST_F(PipelineTest, TheBytesOfRunningRequestsAreBounded) {
  options.bytes_max = 5;
  run({"1aa", "1bb", "1cc", "1 is larger than the bound", "1e"}, 500ms);
  EXPECT_EQ(admitted, 2u);
  simulation.run_for(1min);
  EXPECT_EQ(done, 5u);
}

TEST_F(PipelineTest, WhileOthersUseUpTheMemoryRequestsRunOneAtATime) {
  MemoryShare memory(100);
  MemoryShare::Hold of_others(&memory);
  of_others.set(100);
  options.memory = &memory;
  run({"2a", "2b", "2c", "2d"}, 3s);
  EXPECT_EQ(admitted, 2U);
  EXPECT_EQ(memory.used(), 102U);
  of_others.set(0);
  simulation.run_for(2s);
  EXPECT_EQ(admitted, 4U);
  simulation.run_for(1min);
  EXPECT_TRUE(finished);
  EXPECT_EQ(memory.used(), 0U);
}

TEST_F(PipelineTest, AnAnswerCountsUntilItIsWritten) {
  MemoryShare memory(100);
  options.memory = &memory;
  wire.stalled = true;
  run({"1abc"});
  EXPECT_EQ(memory.used(), 4U);
  read_again();
  EXPECT_EQ(memory.used(), 0U);
}

TEST_F(PipelineTest, AClientThatDoesNotReadIsNotRead) {
  for (const bool in_order : {true, false}) {
    options = {.in_order = in_order, .requests_max = 3};
    wire = {};
    wire.stalled = true;
    admitted = 0;
    run(std::vector<Bytes>(50, "1"));
    EXPECT_LE(admitted, 6u) << "three in the write, and three behind it";
    read_again();
    EXPECT_EQ(std::ranges::count(received(), '1'), 50);
  }
}

TEST_F(PipelineTest, OutputWithoutRequestsIsBoundedAndSent) {
  Pipeline pipeline(machine.executor(), std::make_unique<WiredStream>(machine, wire), {.backlog_bytes_max = 4});
  simulation.run_for(1s);
  pipeline.output() = "hello";
  EXPECT_TRUE(pipeline.full());
  pipeline.flush();
  simulation.run_for(1s);
  EXPECT_EQ(received(), "hello");
  EXPECT_FALSE(pipeline.full());
}

TEST_F(PipelineTest, OutputIsFramedOnceForAllAnswersOfAMomentAndWrittenWhole) {
  options = {.in_order = false, .frame = [](Bytes bytes) { return "[" + bytes + "]"; }};
  wire.taken_at_once = 4;
  run({"1a", "1b", "2c"});
  EXPECT_EQ(received(), "[1a1|b]|[2c]");
}

TEST_F(PipelineTest, AClientThatLeavesAFullBacklogUnreadIsDropped) {
  wire.stalled = true;
  Pipeline pipeline(machine.executor(), std::make_unique<WiredStream>(machine, wire),
                    {.backlog_bytes_max = 4, .backlog_time_max = 5s});
  pipeline.output() = "abc";
  pipeline.flush();
  simulation.run_for(1min);
  EXPECT_FALSE(pipeline.closed()) << "the backlog is not full";
  pipeline.output() = "d";
  pipeline.flush();
  simulation.run_for(4s);
  read_again();
  EXPECT_EQ(received(), "abc|d");
  EXPECT_FALSE(pipeline.closed());

  wire.stalled = true;
  pipeline.output() = "efgh";
  pipeline.flush();
  simulation.run_for(6s);
  EXPECT_TRUE(pipeline.dropped() && wire.closed);
}

TEST_F(PipelineTest, ABacklogAboveTheHardLimitDropsTheClientAtOnce) {
  Pipeline pipeline(machine.executor(), std::make_unique<WiredStream>(machine, wire),
                    {.backlog_bytes_max = 2, .backlog_bytes_hard_max = 4});
  pipeline.output() = "hello";
  pipeline.flush();
  EXPECT_TRUE(pipeline.dropped() && wire.closed);
}

TEST_F(PipelineTest, FinishWaitsForTheLastWrite) {
  wire.stalled = true;
  run({"1a"});
  EXPECT_FALSE(finished || wire.closed);
  read_again();
  EXPECT_EQ(received(), "1a");
  EXPECT_TRUE(finished);
}

TEST_F(PipelineTest, ARequestWithoutAnAnswerClosesAndTheOthersRunToTheirEnd) {
  options.requests_max = 3;
  run({"2a", "!", "1b", "1c"});
  EXPECT_EQ(received(), "");
  EXPECT_EQ(done, 2u);
  EXPECT_TRUE(finished && wire.closed);
}

TEST_F(PipelineTest, ItCanBeDestroyedWhereverItWaits) {
  options.requests_max = 2;
  for_each_cancel_point([&](size_t point) {
    wire = {};
    std::optional<bool> cancelled;
    const auto attempt = [&]() -> Task<void> { cancelled = co_await cancel_at(point, serve({"2a", "1b", "1c"})); };
    machine.spawn(attempt());
    simulation.run_for(1min);
    EXPECT_TRUE(wire.closed && cancelled);
    EXPECT_TRUE(Bytes("2a1b1c").starts_with(fmt::format("{}", fmt::join(wire.writes, ""))));
    return cancelled.value_or(false);
  });
}

}  // namespace pipeline_test
}  // namespace asterism
