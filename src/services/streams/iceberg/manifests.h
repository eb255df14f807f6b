// Manifests, which list a table's files, and the lists of a snapshot's manifests. Pure.
#pragma once

#include <map>
#include <optional>

#include "engine/base/bytes.h"
#include "services/streams/iceberg/metadata.h"

namespace asterism::streams::iceberg {

/// The most files in a snapshot, counting delete files. A manifest or manifest list has at most twice as many entries.
inline constexpr size_t table_files_max = 10'000;

struct DataFile {
  /// Iceberg's specification defines these numbers.
  enum class Content : uint8_t { rows = 0, position_deletes = 1, equality_deletes = 2 };
  /// What is known of a field's values. Bounds are in Iceberg's binary form.
  struct Range {
    std::optional<int64_t> bytes{}, values{}, nulls{}, nans{};
    std::optional<Bytes> lower{}, upper{};
    bool operator==(const Range&) const = default;
  };

  Content content = Content::rows;
  std::string location;
  std::string format = "PARQUET";
  int64_t rows = 0, bytes = 0;
  std::map<int64_t, Range> ranges{};  // by field id
  bool is_encrypted = false;          // the file's entry has key_metadata, which write_manifest() would drop
  bool operator==(const DataFile&) const = default;
};

struct ManifestEntry {
  /// Iceberg's specification defines these numbers.
  enum class State : uint8_t { existing = 0, added = 1, deleted = 2 };

  State state = State::added;
  /// A missing value is inherited from the manifest.
  std::optional<int64_t> snapshot{}, sequence{}, file_sequence{};
  DataFile file;

  bool is_live() const { return state != State::deleted; }
  bool operator==(const ManifestEntry&) const = default;
};
using ManifestEntries = std::vector<ManifestEntry>;

/// An entry of a manifest list, without the ranges of its partitions.
struct Manifest {
  std::string location;
  int64_t bytes = 0, spec = 0;
  bool is_of_deletes = false;
  int64_t snapshot = 0, sequence = 0, least_sequence = 0;
  std::array<int64_t, 3> files{}, rows{};  // indexed by ManifestEntry::State
  bool is_encrypted = false;               // the entry has key_metadata, which write_manifest_list() would drop

  int64_t live_files() const { return files[0] + files[1]; }
  bool operator==(const Manifest&) const = default;
};
using Manifests = std::vector<Manifest>;

/// A snapshot as queries read it.
struct Contents {
  struct File {
    std::string path;
    std::shared_ptr<const DataFile> data;
    std::vector<int64_t> partition_fields{};  // the ids of the fields whose values come from the file's partition
    Bytes deleted_rows{};                     // see parquet::is_deleted()
  };
  std::vector<File> files;  // the oldest first
};

/// Fails for a manifest whose files we could neither read nor list again without loss: the manifest is encrypted, or
/// the table no longer has its partition spec. Errors: feature_not_supported.
SqlStatus check_manifest(const Metadata& metadata, const Manifest& manifest);
/// Errors: feature_not_supported.
SqlStatus check_not_encrypted(const DataFile& file);

// Errors of all functions below: those of avro_file.h.
SqlResult<ManifestEntries> read_manifest(BytesView file);
SqlResult<Manifests> read_manifest_list(BytesView file);
/// Encodes a manifest. The entries must be unpartitioned data files.
SqlResult<Bytes> write_manifest(const Metadata& metadata, const ManifestEntries& entries);
SqlResult<Bytes> write_manifest_list(const json::object& snapshot, const Manifests& manifests);

}  // namespace asterism::streams::iceberg
