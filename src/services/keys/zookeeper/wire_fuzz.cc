// The decoders of ZooKeeper's protocol take any bytes, and the tree takes any request that they accept.
#include "engine/base/assert.h"
#include "services/keys/zookeeper/test_tree.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::keys::zookeeper;
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  (void)first_frame(bytes, 100);
  (void)Handshake::decode_request(bytes);
  (void)entries_of(bytes);
  if (bytes.empty()) return 0;
  // Random bytes would seldom name an operation.
  const Bytes frame = to_jute(int32_t{1}, int32_t{data[0] & 0x7f}) + Bytes(bytes.substr(1));
  const Result<Request> request = Request::decode(frame);
  if (!request) return 0;
  const Bytes again = request->encode();
  ASSERT(Request::decode(again).value().encode() == again);

  TestTree tree;
  TestTree::Client client = tree.open();
  (void)tree.create(client, "/a");
  (void)tree.create(client, "/a/b", CreateMode::ephemeral);
  if (class_of(request->op) == OpClass::write && request->op != Op::close_session) (void)tree.write(client, *request);
  if (class_of(request->op) == OpClass::read) (void)tree.read(client, *request);
  ASSERT(Code{tree.write(client, {.op = Op::close_session}).code()} == Code::ok);
  ASSERT(tree.state->head().ephemerals() == 0);
  return 0;
}
