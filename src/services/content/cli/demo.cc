// The demo's part of content: the catalogue has a CID and a name, and customers read it by that name.
#include "front/command/ask_nodes.h"
#include "front/command/demo_part.h"
#include "services/content/cli/commands.h"
#include "services/content/cli/ipfs_client.h"

namespace asterism {
namespace {

class ContentDemo final : public DemoPart {
 public:
  explicit ContentDemo(IpfsClient client) : client_(std::move(client)) {}

  /// The key is named after the demo's directory, which the part of files has claimed. An unchanged file makes no
  /// version.
  Task<Status> set_up() override {
    IpfsCall call{.command = "asterism/commit", .query = {{"arg", demo_catalogue_file}, {"message", demo_mark}}};
    CO_TRY(const boost::json::object committed, co_await client_.last_line(std::move(call)));
    name_ = "/ipns/" + text_member(committed, "Name");
    co_return Status();
  }

  Task<Status> serve(ShopOrders) override {
    const Status read =
        co_await client_.bytes({.command = "cat", .query = {{"arg", name_}}}, [](BytesView) { return Status(); });
    // Kubo's errors have no codes; these pass with the fault that has caused them.
    if (!read) co_return fail(ErrorCode::unavailable, "{}", read.error().message);
    co_return Status();
  }

 private:
  IpfsClient client_;
  std::string name_;
};

Result<std::unique_ptr<DemoPart>> open_content_demo(const DemoAccess& access) {
  TRY(IpfsClient client, IpfsClient::open(access.core, access.data, access.owner));
  return std::make_unique<ContentDemo>(std::move(client));
}

}  // namespace

DemoPartKind content_demo() {
  return {.service = "content",
          .needs = {"files"},
          .makes = "the catalogue as a version in IPFS, which customers read by its name",
          .look = "ipfs name ls",
          .orders_at_once = 3,
          .open = open_content_demo};
}

}  // namespace asterism
