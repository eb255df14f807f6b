#include "services/applications/process/member_links.h"

#include <gtest/gtest.h>

#include "engine/cluster/test_member.h"

namespace asterism::applications {
namespace {

struct Inbox final : Process {
  bool run(Processes&) override { return false; }
  std::string texts() {
    std::string all;
    for (const Message& message : mailbox().messages()) all += to_string(message.value) + " ";
    return all;
  }
};

struct LinkedMember final : TestMember {
  explicit LinkedMember(sim::Machine& on) : TestMember(on) {
    rpc.handle(1000, [this](RpcRequest request) { return finished(links.receive(request)); });
    boot([](LinkedMember& self) -> Task<Status> {
      CO_TRY_STATUS(co_await self.open());
      co_return co_await self.start_and_join();
    }(*this));
  }
  ~LinkedMember() override { halt(); }

  Processes processes{ports.executor,
                      node_name(info(id.value - 1)),
                      static_cast<uint32_t>(machine.incarnation()),
                      {.forward = [this](const Signal& signal, const Processes::From& account) {
                        links.forward(links.member_named(node_of(signal.to)), signal, account);
                      }}};
  MemberLinks links{*this, processes, 1000};
  Inbox& inbox = static_cast<Inbox&>(processes.spawn(std::make_unique<Inbox>(), processes.own()));
};

class MemberLinksTest : public testing::Test {
 protected:
  MemberLinksTest() {
    for (int i = 0; i < 3; ++i)
      simulation_.add_machine({}).set_process([](sim::Machine& on) { return std::make_unique<LinkedMember>(on); });
    for (int i = 0; i < 3; ++i) simulation_.machine(i).start();
    EXPECT_TRUE(simulation_.run_until([&] { return at(0).ready && at(1).ready && at(2).ready; }, 30s));
  }
  LinkedMember& at(size_t index) { return static_cast<LinkedMember&>(*simulation_.machine(index).process()); }
  void send(size_t from, uint64_t epoch, std::string_view text) {
    at(from).processes.route({Signal::Kind::message, {}, at(0).inbox.pid(), Term::atom(text)},
                             at(from).links.account_of("shop", epoch));
    simulation_.run_for(1s);
  }

  sim::Simulation simulation_{1};
};

TEST_F(MemberLinksTest, RejectsMessagesOfAnInstanceOnceALaterOneIsKnown) {
  send(1, 5, "old");
  send(2, 9, "new");
  send(1, 5, "late");
  EXPECT_EQ(at(0).inbox.texts(), "old new ");
}

TEST_F(MemberLinksTest, SlowsASenderUntilItsMessagesOnAnotherMemberAreTaken) {
  for (const auto& account : {at(1).links.account_of("shop", 5), std::make_shared<Account>("", 1)}) {
    const Term large = Term::binary(Bytes(1 << 20, 'x'));
    size_t sent = 0;
    for (; at(1).processes.backlog(*account) == Backlog::none && sent < 100; ++sent) {
      at(1).processes.route({Signal::Kind::message, {}, at(0).inbox.pid(), large}, account);
      simulation_.run_for(200ms);
    }
    EXPECT_EQ(sent, 16);
    EXPECT_EQ(at(0).inbox.mailbox().messages().size(), 16);
    at(0).inbox.mailbox().clear();
    simulation_.run_for(200ms);
    EXPECT_EQ(at(1).processes.backlog(*account), Backlog::none);
  }
}

TEST_F(MemberLinksTest, BothSidesEndTheirMonitorsWhenSignalsMayBeLost) {
  at(0).processes.monitor(at(0).inbox, at(1).inbox.pid());
  at(1).processes.monitor(at(1).inbox, at(0).inbox.pid());
  simulation_.run_for(2s);
  EXPECT_EQ(at(0).inbox.texts(), "");
  simulation_.machine(1).freeze(4s);
  simulation_.run_for(8s);
  EXPECT_TRUE(at(0).inbox.texts().ends_with("noconnection} "));
  EXPECT_TRUE(at(1).inbox.texts().ends_with("noconnection} "));
}

}  // namespace
}  // namespace asterism::applications
