#include "services/applications/objects/dispatcher.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/simulation.h"

namespace asterism::applications::objects {
namespace dispatcher_test {

class ObjectDispatcher : public testing::Test {
 protected:
  /// Each call takes a second.
  Task<Result<Term>> send(const Call& call) {
    sent_.push_back(fmt::format("{}{}", call.key, call.request.number()));
    co_await sleep_for(1s);
    co_return Term();
  }
  void add(Bytes key, int64_t number, Dispatcher::Request request = {}) {
    request.call = {"app", std::move(key), Term::integer(number), request.call.expiry};
    request.done = [this](const Result<Term>& outcome) { ++(outcome ? answered_ : refused_); };
    dispatcher_.add(std::move(request));
  }

  sim::Simulation simulation_{1};
  Executor& executor_ = [this] -> Executor& {
    sim::Machine& machine = simulation_.add_machine({});
    machine.start();
    return machine.executor();
  }();
  std::vector<std::string> sent_;
  size_t answered_ = 0, refused_ = 0;
  Dispatcher dispatcher_{executor_, [this](const Call& call) { return send(call); }};
};

TEST_F(ObjectDispatcher, AnObjectGetsOneCallAtATimeInOrder) {
  for (int64_t number = 1; number <= 3; ++number) add("a", number);
  add("b", 1);
  simulation_.run_for(500ms);
  EXPECT_EQ(sent_, (std::vector<std::string>{"a1", "b1"}));
  simulation_.run_for(3s);
  EXPECT_EQ(sent_, (std::vector<std::string>{"a1", "b1", "a2", "a3"}));
  EXPECT_EQ(answered_, 4u);
}

TEST_F(ObjectDispatcher, CallsOfObjectsDoNotWaitBehindAFlood) {
  for (size_t i = 0; i < 2 * Dispatcher::in_flight_max; ++i) add(std::to_string(i), 0);
  add("nested", 1, {.is_from_object = true});
  simulation_.run_for(500ms);
  EXPECT_EQ(sent_.size(), Dispatcher::in_flight_max + 1);
  EXPECT_EQ(std::ranges::count(sent_, "nested1"), 1);
  simulation_.run_for(2s);
  EXPECT_EQ(answered_, 2 * Dispatcher::in_flight_max + 1);
}

TEST_F(ObjectDispatcher, AnExpiredCallIsNotSentAndFreesItsMemory) {
  const auto account = std::make_shared<Account>();
  add("a", 1);
  add("a", 2, {.call = {.expiry = executor_.now() + 500ms}, .charge = Charge(account, 100)});
  EXPECT_EQ(account->bytes, 100u);
  simulation_.run_for(600ms);
  EXPECT_EQ(refused_, 1u);
  EXPECT_EQ(account->bytes, 0u);
  simulation_.run_for(3s);
  EXPECT_EQ(sent_.size(), 1u);
}

}  // namespace dispatcher_test
}  // namespace asterism::applications::objects
