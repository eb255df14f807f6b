#include "services/files/hdfs/client_protocol.h"

#include <gtest/gtest.h>

namespace asterism::hdfs {
namespace client_protocol_test {

template <class... Calls>
void expect_all_named(const std::variant<Calls...>*) {
  // Every call finds its own decoder, and says what its request lacks.
  const auto check = [](auto call, std::string_view method) {
    using Call = decltype(call);
    const auto decoded = decode_call(method, "");
    if (call.request.IsInitialized()) {
      ASSERT_TRUE(decoded) << method;
      EXPECT_TRUE(std::holds_alternative<Call>(**decoded)) << method;
    } else {
      ASSERT_FALSE(decoded) << method;
      EXPECT_EQ(decoded.error().code, ErrorCode::corrupt) << method;
    }
  };
  (check(Calls{}, Calls::method), ...);
}

TEST(ClientProtocol, EveryCallIsDecodedByItsName) { expect_all_named(static_cast<const ClientCall*>(nullptr)); }

TEST(ClientProtocol, ACallKeepsItsRequest) {
  proto::Rename2Request request;
  request.set_from("/a");
  request.set_to("/b");
  request.set_overwrite(true);
  const auto call = decode_call("rename2", request.SerializeAsString());
  ASSERT_TRUE(call);
  EXPECT_EQ(std::get<Rename2>(**call).request.to(), "/b");
}

TEST(ClientProtocol, OtherMethodsAreUnsupported) {
  const auto call = decode_call("rollEdits", "");
  ASSERT_FALSE(call);
  EXPECT_EQ(call.error().code, ErrorCode::unsupported);
}

TEST(ClientProtocol, AStatusHasWhatClientsInsistOn) {
  proto::FileStatus status;
  FileEntry entry;
  entry.mode = 0755;
  entry.modified = {1'700'000'000'123'456};
  set_status(status, entry);
  EXPECT_TRUE(status.IsInitialized());
  EXPECT_EQ(status.modified_ms(), 1'700'000'000'123u);
  EXPECT_EQ(status.permission().mode(), 0755u);
}

TEST(ClientProtocol, ALocatedBlockNamesEveryCopy) {
  proto::Block block;
  block.set_pool("pool");
  block.set_id(1);
  block.set_generation(1);
  const std::vector<DataAddress> addresses{{"10.0.0.1", "one", 9866, "id-1"}, {"10.0.0.2", "two", 9866, "id-2"}};
  proto::LocatedBlock located;
  set_located_block(located, block, 100, addresses);
  EXPECT_TRUE(located.IsInitialized());
  EXPECT_EQ(located.datanodes(1).id().host(), "two");
  EXPECT_EQ(located.storage_ids_size(), 2);
  EXPECT_EQ(located.storage_types_size(), 2);
}

}  // namespace client_protocol_test
}  // namespace asterism::hdfs
