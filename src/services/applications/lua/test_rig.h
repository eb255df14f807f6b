// Runs Lua programs in unit tests.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/applications/effects.h"
#include "services/applications/lua/program.h"

namespace asterism::applications::lua {

/// Runs a chunk as an application's main file, on a clock that jumps to the next timer.
class Rig final : public ProgramHost, public Clock {
 public:
  explicit Rig(std::string body, Duration busy = 20ms) : source_(std::move(body) + "\nprint('end') return {}") {
    program = std::make_shared<Program>(node, owner, *this, *this, Sandbox::Limits{8 << 20, busy}, 7);
    program->start();
  }
  ~Rig() { program->stop({}); }
  Rig& run() {
    while (why.empty() && !is_ready && rejected.empty() && (!executor.idle() || executor.next_deadline())) {
      if (executor.idle()) time = *executor.next_deadline();
      executor.run(100);
    }
    return *this;
  }

  /// Loads a whole file as the next version.
  Rig& deploy(std::string source) {
    source_ = std::move(source);
    ++version_;
    is_ready = false;
    rejected.clear();
    program->upgrade();
    return run();
  }

  Instant now() const override {
    preempted += preemption;
    return time = time + tick + preemption;
  }
  Duration thread_time() const override { return time - Instant() - preempted; }
  WallTime wall_now() const override { return {time.ns / 1000}; }
  Term description() const override {
    return named({{"main", Term::binary("main")},
                  {"version", Term::integer(version_)},
                  {"files", named({{"main.lua", Term::binary(source_)}})}});
  }
  void ready(uint64_t) override { is_ready = true; }
  void reject(uint64_t, std::string_view text) override { rejected = text; }
  void print(bool error, std::string_view text) override { (error ? errors : lines).emplace_back(text); }
  void troubled(std::string_view text) override { troubles.emplace_back(text); }
  void ended(std::string text) override { why = std::move(text); }
  Result<Term> admit(const Term& address) override { return address; }
  void perform(Term, Callback<Term>) override {}

  mutable Duration preempted{};  // all preemptions so far
  mutable Instant time{1'000'000'000};
  Duration tick{};        // passes at each look at the clock
  Duration preemption{};  // passes likewise, while the thread waits for a processor
  Executor executor{*this};
  Processes node{executor, "n@h", 1, {}};
  std::shared_ptr<Owner> owner = std::make_shared<Owner>(std::make_shared<Account>("test"));
  std::shared_ptr<Program> program;
  std::vector<std::string> lines, errors, troubles;
  std::string why, rejected;
  bool is_ready = false;

 private:
  std::string source_;
  int64_t version_ = 1;
};

/// The chunk's assertions hold.
inline void expect_passes(const std::string& body) {
  Rig rig(body, 10s);
  EXPECT_EQ(rig.run().why, "") << testing::PrintToString(rig.errors);
  EXPECT_THAT(rig.lines, testing::ElementsAre("end"));
}

}  // namespace asterism::applications::lua
