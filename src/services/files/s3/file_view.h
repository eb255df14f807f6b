// Flat buckets as the other protocols read them: keys as files, and common prefixes as directories.
//
// An item below a bucket's directory has no stored id. Its id is a hash, and each node remembers what the ids that it
// has given out lately stand for. A node asks the other nodes about an id that it does not know.
#pragma once

#include <unordered_map>

#include "services/files/s3/store.h"

namespace asterism::s3 {

/// Used by one core.
class FileView final : public FlatFiles {
 public:
  /// The memory for recently used ids. The previous generation of ids may take as much again.
  static constexpr size_t remembered_bytes_max = 8 << 20;

  /// Registers itself and its RPC handler. The store must outlive the view.
  explicit FileView(Store& store);

  Task<Result<files::proto::Answer>> ask(FileUser user, files::proto::Question question) override;

 private:
  /// A file or a directory in a bucket.
  struct Item {
    std::string bucket{};
    std::string key{};    // without a slash at its end; empty: the bucket's directory
    uint64_t number = 0;  // of the version that a file's id stands for

    Bytes encode() const;
    static Item decode(BytesView bytes);
  };
  class Reading;

  Task<Result<Item>> resolve(std::string path);
  Task<Result<Item>> find_id(uint64_t id, std::string path);
  const Bytes* find_remembered(uint64_t id) const;
  uint64_t remember(const Item& item);
  void remember(uint64_t id, Bytes item);

  Store& store_;
  ServiceContext& context_;
  std::unordered_map<uint64_t, Bytes> recent_, earlier_;
  size_t recent_bytes_ = 0;
};

}  // namespace asterism::s3
