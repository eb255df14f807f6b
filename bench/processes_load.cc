// Processes written in C++, for bench/applications: spawning, their memory, and messages between two of them.
// Usage: processes_load PROCESSES MESSAGES. Prints one line of JSON.
#include <fmt/format.h>

#include <fstream>

#include "application/process/processes.h"
#include "runtime/real/core.h"

using namespace asterism;
using namespace asterism::application;

namespace {

struct Idle final : Process {
  explicit Idle(uint64_t& count) : started(count) {}
  bool run(Processes&) override {
    ++started;
    return false;
  }
  uint64_t& started;
};

/// Sends each message back to the pid that it holds.
struct Player final : Process {
  explicit Player(uint64_t& count) : left(count) {}
  bool run(Processes& node) override {
    while (!mailbox().empty() && left > 0) {
      --left;
      node.send(*this, mailbox().take().value, pid());
    }
    return false;
  }
  uint64_t& left;
};

uint64_t resident_bytes() {
  uint64_t size = 0, pages = 0;
  std::ifstream("/proc/self/statm") >> size >> pages;
  return pages * 4096;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 3) return 2;
  const uint64_t processes = std::stoull(arguments[1]), messages = std::stoull(arguments[2]);
  RealCore core;
  Processes node(core.executor(), "bench@127.0.0.1", 1, {});
  const auto per_second = [&](uint64_t done, Instant since) { return done * 1e9 / (node.now() - since).count(); };

  uint64_t left = messages;
  const Process& first = node.spawn(std::make_unique<Player>(left), node.own());
  const Process& second = node.spawn(std::make_unique<Player>(left), node.own());
  Instant began = node.now();
  node.send(first, second.pid(), first.pid());
  core.run_until([&] { return left == 0; }, 10min);
  const double message_rate = per_second(messages - left, began);

  const uint64_t before = resident_bytes();
  uint64_t started = 0;
  began = node.now();
  for (uint64_t i = 0; i < processes; ++i) node.spawn(std::make_unique<Idle>(started), node.own());
  core.run_until([&] { return started == processes; }, 10min);
  fmt::print("{{\"spawn\":{:.0f},\"bytes\":{},\"local\":{:.0f}}}\n", per_second(started, began),
             (resident_bytes() - before) / processes, message_rate);
}
