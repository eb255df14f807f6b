// The demo's part of files: receipts, and the catalogue.
#include "front/command/demo_part.h"
#include "services/files/cli/commands.h"
#include "services/files/cli/remote_files.h"

namespace asterism {
namespace {

class FilesDemo final : public DemoPart {
 public:
  static constexpr size_t orders_in_file = 5;

  explicit FilesDemo(std::unique_ptr<RemoteFiles> files) : files_(std::move(files)) {}

  Task<Status> set_up() override {
    CO_TRY_STATUS(co_await claim_directory());
    // Writing it again would make its seeds hash it again.
    const auto catalogue = co_await read_start(demo_catalogue_file);
    if (catalogue == shop_catalogue()) co_return Status();
    if (!catalogue && catalogue.error().code != ErrorCode::not_found) co_return fail(catalogue.error());
    co_return co_await write_text(demo_catalogue_file, shop_catalogue());
  }

  Task<Status> serve(ShopOrders orders) override {
    std::string text;
    for (const ShopOrder& order : orders) text += order.csv() + "\n";
    const uint64_t slot = orders.front().number / orders_in_file % files_kept;
    co_return co_await write_text(fmt::format("{}/receipts/{:02}.csv", demo_directory, slot), std::move(text));
  }

 private:
  static constexpr uint64_t files_kept = 100;
  static constexpr size_t start_bytes = 4096;

  /// The mark is the name of a directory: that is created in one step with the demo's own.
  Task<Status> claim_directory() {
    const std::string mark = fmt::format("{}/.made-by-asterism-demo", demo_directory);
    const auto directory = co_await files_->find(demo_directory);
    if (!directory && directory.error().code != ErrorCode::not_found) co_return fail(directory.error());
    if (!directory) {
      CO_TRY_STATUS(co_await files_->call(HttpMethod::put, "MKDIRS", mark));
      co_return Status();
    }
    Result<RemoteFile> marked = fail(ErrorCode::not_found, "it is a file");
    if (directory->is_directory()) marked = co_await files_->find(mark);
    if (marked) co_return Status();
    if (marked.error().code != ErrorCode::not_found) co_return fail(marked.error());
    co_return fail(ErrorCode::already_exists, "{} is not the demo's", demo_directory);
  }

  Task<Result<Bytes>> read_start(std::string path) {
    Bytes start;
    CO_TRY_STATUS(co_await files_->read(std::move(path), 0, [&](BytesView more) {
      start += more.substr(0, start_bytes - start.size());
      return Status();
    }));
    co_return start;
  }

  Task<Status> write_text(std::string path, Bytes text) {
    const Status written =
        co_await files_->write(std::move(path), [&]() -> Task<Result<Bytes>> { co_return std::exchange(text, {}); });
    // Another run of the demo is writing the file, which does not make it a user's.
    if (!written && written.error().code == ErrorCode::already_exists)
      co_return fail(ErrorCode::unavailable, "{}", written.error().message);
    co_return written;
  }

  const std::unique_ptr<RemoteFiles> files_;
};

Result<std::unique_ptr<DemoPart>> open_files_demo(const DemoAccess& access) {
  TRY(auto files, RemoteFiles::open(access.core, access.data, access.owner));
  return std::make_unique<FilesDemo>(std::move(files));
}

}  // namespace

DemoPartKind files_demo() {
  return {.service = "files",
          .makes = "the catalogue and the latest 100 files of receipts in /asterism_demo",
          .look = "fs ls /asterism_demo/receipts",
          .orders_at_once = FilesDemo::orders_in_file,
          .open = open_files_demo};
}

}  // namespace asterism
