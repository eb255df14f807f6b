// Processes written in C++, for bench/applications: spawning, their memory, and messages between two of them, on one
// node and on two, which are connected by Erlang's distribution protocol on loopback.
// Usage: processes_load PROCESSES MESSAGES. Prints one line of JSON.
#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <fstream>

#include "application/process/distribution.h"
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

/// Answers each message that is a pid.
struct Echo final : Process {
  bool run(Processes& node) override {
    while (!mailbox().empty())
      if (Term from = mailbox().take().value; from.is(Term::Kind::pid)) node.send(*this, std::move(from), pid());
    return false;
  }
};

/// Sends `window` messages, of which the last asks for an answer, and again at each answer.
struct Sender final : Process {
  Sender(Term to, uint64_t at_once, uint64_t& count) : echo(std::move(to)), window(at_once), left(count) {}
  bool run(Processes& node) override {
    if (!mailbox().empty()) {
      echo = mailbox().take().value;
      --left;
    }
    if (left == 0) return false;
    for (uint64_t i = 1; i < window; ++i) node.send(*this, echo, Term::integer(1));
    node.send(*this, echo, pid());
    return false;
  }
  Term echo;
  const uint64_t window;
  uint64_t& left;
};

constexpr uint16_t mapper_port = 4569, erlang_port = 9300;

struct Node {
  explicit Node(std::string_view name)
      : processes(core.executor(), name, 1,
                  {.forward = [this](const Signal& signal, const auto&) { distribution.forward(signal); }}) {
    processes.register_name(processes.spawn(std::make_unique<Echo>(), processes.own()), "echo");
  }

  double per_second(uint64_t done, Instant since) const { return done * 1e9 / (processes.now() - since).count(); }

  double message_rate(const Term& echo, uint64_t messages, uint64_t window) {
    const uint64_t each = std::max<uint64_t>(window, 2), rounds = messages / each;
    uint64_t left = rounds;
    const Instant began = processes.now();
    processes.spawn(std::make_unique<Sender>(echo, window, left), processes.own());
    if (!core.run_until([&] { return left == 0; }, 1min)) std::exit(1);
    return per_second(rounds * each, began);
  }

  RealCore core;
  Processes processes;
  Distribution distribution{core.executor(),
                            core.network(),
                            core.random(),
                            processes,
                            {.cookie = "bench",
                             .reach = Distribution::Reach::loopback,
                             .mapper_port = mapper_port,
                             .is_member = [](std::string_view) { return false; }},
                            {}};
};

/// Closes `ready` when it listens, and ends with its parent.
[[noreturn]] void serve_far_node(int ready) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  Node far("far@127.0.0.1");
  PortMapper mapper(far.core.executor(), far.core.network(), far.core.random(), {});
  Connections handshakes(far.core.executor(), far.core.network(), 1);
  const auto accept = [&](std::unique_ptr<Stream> stream) { return far.distribution.accept(std::move(stream)); };
  if (!mapper.listen({"127.0.0.1", mapper_port}) || !handshakes.listen({"127.0.0.1", erlang_port}, accept)) _exit(1);
  mapper.announce({"far", erlang_port});
  close(ready);
  far.core.run();
  _exit(0);
}

uint64_t resident_bytes() {
  uint64_t size = 0, pages = 0;
  std::ifstream("/proc/self/statm") >> size >> pages;
  return pages * 4096;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 3) return 2;
  const uint64_t processes = std::stoull(arguments[1]), messages = std::stoull(arguments[2]);
  int ready[2];
  if (pipe(ready) != 0) return 1;
  if (fork() == 0) serve_far_node(ready[1]);
  close(ready[1]);
  if (char none = 0; read(ready[0], &none, 1) != 0) return 1;

  Node near("near@127.0.0.1");
  const Term far = Term::tuple({Term::atom("echo"), Term::atom("far@127.0.0.1")});
  const double local = near.message_rate(Term::atom("echo"), messages * 10, 1);
  const double remote = near.message_rate(far, messages / 20, 1), one_way = near.message_rate(far, messages * 2, 1000);

  Processes& node = near.processes;
  const uint64_t before = resident_bytes();
  uint64_t started = 0;
  const Instant began = node.now();
  for (uint64_t i = 0; i < processes; ++i) node.spawn(std::make_unique<Idle>(started), node.own());
  near.core.run_until([&] { return started == processes; }, 10min);
  fmt::print(R"({{"spawn":{:.0f},"bytes":{},"local":{:.0f},"remote":{:.0f},"one-way":{:.0f}}})"
             "\n",
             near.per_second(started, began), (resident_bytes() - before) / processes, local, remote, one_way);
}
