// A backup store in a bucket of S3.
#include <algorithm>

#include "cli/backup/backup_store.h"
#include "cli/backup/bucket_lock.h"

namespace asterism {
namespace {

bool is_file_of_backups(const std::string& name) {
  if (name.starts_with(fmt::format("{}/", backup_manifests_folder))) return name.ends_with(".json");
  return name == backup_lock_file || name.starts_with(fmt::format("{}/", backup_chunks_folder));
}

class BucketStore final : public BackupStore {
 public:
  explicit BucketStore(std::unique_ptr<S3Client> client) : client_(std::move(client)) {}

  Result<Contents> contents() override {
    // A page may have fewer keys than a full one, even none, and still not be the last.
    constexpr size_t full_page_keys = 1000;
    size_t other_files = 0;
    std::string token;
    do {
      TRY(S3Page page, client_->list("", token));
      // Consoles create a folder as an empty object with the prefix as its key.
      std::erase(page.keys, "");
      if (std::ranges::any_of(page.keys, is_file_of_backups)) return Contents::backups;
      other_files += page.keys.size();
      token = page.next;
    } while (!token.empty() && other_files < full_page_keys);
    return other_files == 0 ? Contents::nothing : Contents::other_files;
  }

  Result<std::vector<std::string>> list(const std::string& folder) override {
    std::vector<std::string> names;
    std::string token;
    do {
      TRY_STATUS(keep_lock());
      TRY(S3Page page, client_->list(folder + "/", token));
      std::ranges::move(page.keys, std::back_inserter(names));
      token = page.next;
    } while (!token.empty());
    return names;
  }

  Result<Bytes> read(const std::string& name, uint64_t bytes_max) override {
    TRY_STATUS(keep_lock());
    TRY(S3Client::Object object, client_->get(name, bytes_max));
    return std::move(object.bytes);
  }

  /// The client has one request in flight at a time.
  void prefetch(const std::string&) override {}

  Status lock() override { return lock_.acquire(); }
  Status keep_lock() override { return lock_.renew_if_due(); }

  Status write(const std::string& name, Buffer bytes) override {
    TRY_STATUS(keep_lock());
    return client_->put(name, bytes);
  }

  Status create(const std::string& name, BytesView bytes) override {
    TRY_STATUS(lock_.renew());
    TRY_STATUS(client_->put_if(name, bytes, ""));
    const Status held = lock_.renew();
    // The writer that took the lock meanwhile may have deleted chunks that this file names.
    if (!held && held.error().code == ErrorCode::closed) TRY_STATUS(client_->remove(name));
    return held;
  }

  Status remove(const std::string& name) override {
    TRY_STATUS(keep_lock());
    return client_->remove(name, lock_.held_until());
  }

  /// What the server has acknowledged is durable.
  Status sync() override { return {}; }

 private:
  const std::unique_ptr<S3Client> client_;
  BucketLock lock_{*client_};
};

}  // namespace

Result<std::unique_ptr<BackupStore>> make_bucket_store(const std::string& url, const S3Access& access) {
  TRY(std::unique_ptr<S3Client> client, S3Client::open(url, access));
  return std::make_unique<BucketStore>(std::move(client));
}

}  // namespace asterism
