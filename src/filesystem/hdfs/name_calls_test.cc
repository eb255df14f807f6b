// Calls that come to one of three simulated nodes.
#include "filesystem/hdfs/name_calls.h"

#include <gtest/gtest.h>

#include "filesystem/test_cluster.h"

namespace asterism::hdfs {
namespace name_calls_test {

struct NameCallsTest : testing::Test {
  TestCluster cluster{3};
  OpenWrites writes{cluster.machine(0).executor(), cluster.machine(0).random()};
  NameCalls calls{NodeId{1}, cluster.files(0), writes, nullptr, [] { return std::map<NodeId, DataAddress>(); }};
  const Caller caller{FileUser::named("ann"), {"10.0.0.1", "one", 9866, "id-1"}};

  template <class Call>
  std::expected<typename Call::Response, RemoteException> ask(Call call) {
    std::optional<std::expected<typename Call::Response, RemoteException>> answer;
    cluster.machine(0).spawn([](NameCallsTest& on, const Call& asked, auto& out) -> Task<void> {
      out.emplace(co_await on.calls.serve(on.caller, asked));
    }(*this, call, answer));
    EXPECT_TRUE(cluster.simulation.run_until([&] { return answer.has_value(); }, 60s));
    return std::move(answer).value();
  }
  proto::FileStatusResponse locate(const std::string& path) {
    GetLocatedFileInfo call;
    call.request.set_path(path);
    return ask(call).value();
  }
  auto set_safe_mode(proto::SetSafeModeRequest::Action action) {
    SetSafeMode call;
    call.request.set_action(action);
    return ask(call);
  }
};

TEST_F(NameCallsTest, ALocatedStatusSaysWhereTheFileLies) {
  constexpr size_t bytes = 2 * Names::small_bytes_max;
  ASSERT_TRUE(cluster.run(0, [](ClusterFiles& files) -> Task<Status> {
    CO_TRY(const auto writer, co_await files.create(FileUser::named("ann"), "/d/f", {.parents = true}));
    CO_TRY_STATUS(co_await writer->write(Bytes(bytes, 'x')));
    co_return co_await writer->close();
  }(cluster.files(0))));
  const auto located = locate("/d/f");
  EXPECT_EQ(located.status().bytes(), bytes);
  EXPECT_EQ(located.status().blocks().file_bytes(), bytes);
  ASSERT_EQ(located.status().blocks().blocks_size(), 1);
  EXPECT_EQ(located.status().blocks().blocks(0).datanodes(0).id().host(), "one");
  EXPECT_TRUE(locate("/d").has_status());
  EXPECT_FALSE(locate("/d").status().has_blocks());
  EXPECT_FALSE(locate("/missing").has_status());
}

TEST_F(NameCallsTest, SafeModeIsOnWhileNamesCannotBeChanged) {
  using Request = proto::SetSafeModeRequest;
  EXPECT_FALSE(set_safe_mode(Request::GET)->result());
  EXPECT_FALSE(set_safe_mode(Request::LEAVE)->result());
  EXPECT_EQ(set_safe_mode(Request::ENTER).error().java_class, java::unsupported_operation);
  for (const size_t node : {1, 2}) cluster.machine(node).crash(sim::Crash::power);
  cluster.simulation.run_for(5s);  // until the lease of the last leader has ended
  EXPECT_TRUE(set_safe_mode(Request::GET)->result());
  for (const size_t node : {1, 2}) cluster.machine(node).start();
  cluster.wait_for_all();
  EXPECT_FALSE(set_safe_mode(Request::GET)->result());
}

}  // namespace name_calls_test
}  // namespace asterism::hdfs
